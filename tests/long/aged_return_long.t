#!/usr/bin/env bash
# A voter, an observer, a mirror, a backup and finally the whole cluster return after 120 days.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/long/aged.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need cc flock jq openssl python3
use_shifted_clock
STORE='file'
store_up
patient_up 3
wait_for 5 uses_newest_level 1
URL=$(url return) A=$(host 1)/config
ships return 1 2 3
cluster add observer > /dev/null
echo old | tee "$A/f" "$A/deleted" > /dev/null
backup_rev=$(rev 1)
archived 1
new_host 5 --follow "$URL" || bail_out "$(cat "$tmp/init.out")"
wait_for 5 grep -qx old "$(host 5)/config/f"
echo older > "$A/kept"
kept_rev=$(rev 1)
echo newer > "$A/kept"
end_history_block
gov backup --history --state "$(state 1)" "$tmp/backup.history" > /dev/null
hold_lock

shows() { [ "$(cat "$(host "$1")/config/f")" = "$2" ] && [ ! -e "$(host "$1")/config/deleted" ]; }
is_healthy() { gov health --state "$(state "$1")" > /dev/null; }

for i in 3 4 5; do cluster kill $i; done
rm "$A/deleted"
for day in 30 60 90 120; do
	live 30
	echo "day $day" > "$A/f"
	checkpoints 1 2
	archived 1
done
ok "H4: the history of their last day has expired" wait_for 10 has_forgotten "$backup_rev"
for absent in 3:voter 4:observer 5:mirror; do
	i=${absent%:*}
	cluster start "$i"
	ok "O10: the ${absent#*:} catches up" wait_for 10 shows "$i" 'day 120'
done
ok "L1: the observer sees the lock that was held all the time" keeps_lock 4
ok "L3: and gets it" passes_lock 4
ok "O2: all have the same digest" wait_for 10 same 1 2 3 4 5
cluster kill 2
ok "the voter counts towards the quorum" wait_for 10 chmod u+w "$A"
cluster start 2

ok "a new cluster starts from the backup of 120 days ago" new_host 6 --from "$tmp/backup.history"
wait_for 10 chmod u+w "$(host 6)/config"
end_history_block 6
is "$(cat "$(host 6)"/{config/f,.gov/rev/"$kept_rev"/config/kept} | xargs)" 'old older' \
    "O8: with its files and history, because it has not run meanwhile"
ok "its revisions are above those of the old cluster" test "$(rev 6)" -gt "$(rev 1)"

moment=$(save_and_print_time "$A/f" before)
echo 'last words' > "$A/f"
end_history_block
archived 1
cluster down
shift_clock $((120 * DAY))
ok "A8: the archive of a cluster that has been off for 120 days is restored" fetched "$URL"
is "$(cat "$tmp/fetched/config/f")" 'last words' "with the last commit"
for i in 1 2 3 4; do cluster start $i; done
cluster ready 60
await_cluster_time
for _ in {1..6}; do end_history_block; done
ok "O1: the cluster itself returns with that commit" has 4 f 'last words'
ok "O8: its history has not expired" gov restore --to "$moment" "$A/f" &> /dev/null
ok "and has the earlier content" has 3 f before
ok "the archive continues" archived 1
ok "and the cluster is healthy" wait_for 10 is_healthy 1
done_testing
