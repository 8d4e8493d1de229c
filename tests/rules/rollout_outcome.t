#!/usr/bin/env bash
# What gov rollout says at the end about hosts and services, and the input of its health check.
# shellcheck source=tests/lib.sh disable=SC2016,SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
# shellcheck source=tests/operating/reloaders.sh
. "$GOV_SRC/tests/operating/reloaders.sh"
need_mounts
need jq setpriv
reloaders_up 3
f=$(on 1 f)
echo one > "$f"
gov sync --all "$(host 1)" > /dev/null
roll() { echo "$1" > "$tmp/new"; quiet gov rollout "$f" "$tmp/new" --wait 1s "${@:2}"; }

roll_and_read() { roll two --rings all --health-check 'cat > /dev/null' && cat; }
is "$(roll_and_read <<< 'next line')" 'next line' 'the health check does not read standard input'
said '*all hosts have the new version*' 'with all hosts up, the message says so'

spawn gov reload --name app "$(on 2 f)" -- \
    sh -c "! grep bad $(on 2 f) || { test -e $tmp/fragile && touch $tmp/broken; exit 1; }
    ! ls $tmp/broken"
reloader=$!
loaded f
exits 1 'a version that the service rejects is rolled back' roll bad --rings host=h2,all
omits 'not loaded' 0 'a rollback that is loaded needs no comment' cat "$tmp/out"
is "$(states f)" h2:loaded 'the command has waited for that'
touch "$tmp/fragile"
roll bad --rings host=h2,all
said '*not loaded the old version: reloader app*on h2*broken*' 'one that is not loaded is reported'
rm "$tmp/broken"
loaded f
roll three --rings host=h2 --manual --detach
touch "$tmp/broken"
quiet gov rollout --abort "$f"
said '*not loaded the old version: reloader app*on h2*' 'also after --abort'
stop $reloader

cluster kill 3
cluster ready 60
is_down() { gov sync --all --json "$(host 1)" --within 1s | jq -e '.down == ["h3"]' > /dev/null; }
wait_for 10 is_down
for case in 'a rollout' 'a rollout that changes nothing'; do
	ok "$case succeeds without a host" roll four --rings host=h2,all
	said '*h3 is unreachable, and may serve the old*all reachable hosts have the new*' \
	    'S2: and names that host'
done
reloaders_done
