#!/usr/bin/env bash
# [alarm] event_command reports each event once, although every host has the command.
# shellcheck source=tests/lib.sh disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
cluster add observer > /dev/null
cat > "$tmp/hook" <<END
[ ! -e $tmp/broken ] || { echo "\$GOV_EVENT" >> $tmp/failed; exit 1; }
echo "\$GOV_EVENT \$GOV_SUBJECT \$GOV_HOST \$(head -n 1)" >> $tmp/events
END
for i in 1 2 3 4; do
	printf '[alarm]\nevent_command = sh %s\n' "$tmp/hook" >> "$(cluster conf $i)"
	impatient $i
	cluster restart $i
done
cluster ready
told() { wait_for 10 grep -q "^$1" "$tmp/events"; }
A=$(host 1)/config/app
mkdir "$A"
wait_for 5 setfattr -n gov.approve -v '1 from 6000' "$A"
cd "$A" || bail_out "no mount"

touch "$tmp/broken"
gov put -m 'raise the limit' f <<< 1 &> /dev/null
wait_for 5 grep -q proposal-opened "$tmp/failed"
rm "$tmp/broken"
ok "a failed delivery is repeated" told 'proposal-opened 1 .*/config/app.*raise the limit'
SUDO_UID=5001 SUDO_USER=anna gov approve 1 > /dev/null
ok "an approval is reported" told 'proposal-approved 1 '
gov put f <<< 2 &> /dev/null
gov reject -m no 2 > /dev/null
ok "and a rejection" told 'proposal-rejected 2 '

setfattr -x gov.approve .
gov rollout f - --rings host=h1,all --wait 1s --manual <<< 3 &> "$tmp/rollout" &
ok "a rollout that waits for promotion is reported" told 'rollout-paused '
gov rollout --abort f &> /dev/null
ok "and its rollback" told 'rollout-rolled-back '
gov rollout f - --rings all --wait 1s <<< 4 &> "$tmp/rollout"
ok "and a finished rollout" told 'rollout-finished '
cd /

echo 1 > "$(state 4)/backup-attempts"
ok "an alarm that only an observer sees is reported" told 'alarm-raised backup-failed.h4 h4'
cluster kill 3
ok "and one that all see" told 'alarm-raised host-down.h3 .*unreachable'
gov transfer h2 --state "$(state 1)" &> /dev/null
cluster restart 4
rm "$(state 4)/backup-attempts"
ok "an alarm's end is reported after a restart" told 'alarm-cleared backup-failed.h4'

# The reporter of host-down.h3 leaves the alarm to the others.
reporter=$(sed -n 's/^alarm-raised host-down.h3 h\(.\).*/\1/p' "$tmp/events")
sed -i /^event_command/d "$(cluster conf "$reporter")"
cluster restart "$reporter"
cluster start 3
ok "or by another host" told 'alarm-cleared host-down.h3'
is "$(set -o pipefail; grep -E '^proposal|^rollout|backup-failed|host-down.h3' "$tmp/events" |
    repeated cut -d' ' -f1,2)" "" "nothing was reported twice"

cluster kill 1
cluster kill 2
ok "a host without a quorum reports itself" told 'alarm-raised no-majority.h3 h3'
cluster start 1
ok "and the end of that" told 'alarm-cleared no-majority.h3 h3'
ok "the hosts have one digest" wait_for 5 same 1 3 4
done_testing
