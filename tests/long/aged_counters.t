#!/usr/bin/env bash
# O2, O5, L1, L5: the revision, fencing tokens, the Raft index and term, and request numbers cross
# 2^32 while a lock is held.  Inode numbers are above 2^53, and the uptime is above 2^32 ms.
if [ -z "${AGED_UPTIME:-}" ] && unshare --time true 2> /dev/null; then
	AGED_UPTIME=1 exec unshare --time --boottime 4294967 --monotonic 4294967 "$0"
fi
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/long/aged.sh"
. "$GOV_SRC/tests/upgrades.sh"
need_mounts
need flock getfattr jq python3
wrap=$((1 << 32))
[ -n "${AGED_UPTIME:-}" ] || skip 'a long uptime needs a time namespace'

patient_up 1
wait_for 5 uses_newest_level 1
echo young > "$(host 1)/config/old"
gov backup --history --state "$(state 1)" "$tmp/young.history" > /dev/null
cluster down
rm -r "$DIR/1"
"$GOV_BUILD/tests/long/age_backup" $((wrap - 200)) $((wrap - 8)) $((1 << 21)) $((wrap - 4)) \
    < "$tmp/young.history" > "$tmp/aged.history" || bail_out 'cannot age the backup'
GOVFSD=$GOV_BUILD/tests/long/govfsd
new_host 1 --from "$tmp/aged.history" || bail_out "$(cat "$tmp/init.out")"
printf '[cluster]\nsession_ttl_ms = 30000\nwrite_timeout_ms = 30000\n' >> "$DIR/1/govfs.conf"
# This file is left by a restore from a tar file.  The revision becomes its number plus 10^9.
echo "$((wrap - 100 - 10 ** 9)) $((1 << 62))" > "$(state 1)/leap"
cluster restart 1
wait_for 5 test ! -e "$(state 1)/leap"
for role in '' '' observer; do
	cluster add $role > /dev/null || bail_out 'a host does not join'
done
wait_for 5 reports 1 '.voters == 3' || bail_out 'the new hosts do not vote'
A=$(host 1)/config B=$(host 2)/config

token() { # HOST
	local lock=$DIR/$1/gov/locks/turn
	flock "$lock" getfattr --absolute-names --only-values -n gov.token "$lock"
}
# append FIRST LAST: the hosts take turns, and each appends those numbers
append() {
	for ((n = $1; n <= $2; n++)); do
		for i in 1 2 4; do echo "$n.$i" >> "$(host $i)/config/log" || return; done
	done
}
counters() { status 1 "[.rev, .applied, .term] | map(. >= $wrap) | @text"; }

hold_lock
echo before > "$A/f"
early_rev=$(rev 1)
is "$(counters)" '[false,false,false]' "the revision, the index and the term start below 2^32"
ok "F7: inode numbers are above 2^53" test "$(stat -c %i "$A/f")" -gt $((1 << 53))

ok "three hosts each commit 200 appends" append 1 200
for i in 2 3 1 2 3 1 2 3; do wait_for 5 gov transfer --state "$(state $i)" > /dev/null; done
is "$(counters)" '[true,true,true]' "and the leader changes, so all three have crossed 2^32"
ok "O5: the observer has each append once, in order" has 4 log "$(printf '%s\n' {1..200}.{1,2,4})"
ok "L1, T3: the lock and the ephemeral file remain" keeps_lock 2
is "$(for i in 1 2 3 4; do echo $(($(token $i) - wrap)); done | xargs)" '-2 -1 0 1' \
    "L5: fencing tokens go on rising"

echo after > "$B/f"
late_rev=$(rev 2)
sync_host "$A"
is "$(cat "$(host 1)"/.gov/rev/{"$early_rev","$late_rev"}/config/f | xargs)" 'before after' \
    "H1: history has revisions on both sides"
ok "H3: a restore crosses 2^32" gov restore --to "$early_rev" "$A/f" &> /dev/null
ok "and reaches the other voter" has 2 f before

checkpoints 1 2 3
cluster restart 1
cluster kill 2
cluster start 2
cluster ready 60
ok "O1, O9: writes continue after a reload and a crash" append 201 201
ok "and the lock remains" keeps_lock 4
ok "L3: until its holder ends" passes_lock 4
ok "the first file is intact" has 4 old young
ok "O2: all hosts have the same digest" wait_for 10 same 1 2 3 4
done_testing
