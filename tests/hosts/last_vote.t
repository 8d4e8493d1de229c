#!/usr/bin/env bash
# O6: between one voter and two, a vote that is counted on and not given would stop the
# cluster for good.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

on() { # HOST COMMAND...: gov there
	local at
	at=$(state "$1")
	shift
	gov "$@" --state "$at"
}
part() { on 1 members | grep -Eq "^h$1 +$2 "; } # HOST PART, as host 1 has it
turned() { [ "$(grep -c "is now an observer" "$DIR/$1/log")" -ge "$2" ]; } # HOST TIMES
writes() { mktemp -d -p "$(host "$1")/config" > /dev/null; }
follows() { on "$1" status | grep -q "^ok: h$1 is follower"; }
two_standbys() {
	on 1 members --voters 1
	for n in 2 3; do
		on 1 member promote "h$n"
		wait_for 3 part "$n" standby && wait_for 3 follows "$n" &&
		    wait_for 3 writes "$n" || return 1
	done
}
# For what a leader does without a word.  Where it is later, the test shows nothing.
is_past() { [ "$(now_ms)" -gt "$1" ]; }
three_ticks() { tap_eager=1 wait_for 1 is_past $(($(now_ms) + 150)); }
patient_up 3

# ---- the leader dies before its disk has that it is the only voter ----

wait_for 5 on 1 member demote h3
wait_for 5 part 3 observer
wait_for 5 on 1 transfer h1
fault 1 wal_sync_delay_ms 500
while :; do writes 1; done 2> /dev/null & # so that the entry waits behind another one
writer=$!
on 1 member demote h2
tap_eager=1 wait_for 5 turned 2 1
cluster kill 1
kill $writer
cluster start 1
ok "who is killed while the last other voter goes leads again" wait_for 3 part 1 leader
ok "and takes changes" wait_for 3 writes 2

# ---- one is told to observe while it is being made a voter ----

ok "who comes back with entries that the leader has lost follows it" two_standbys
for n in 2 3; do fault $n wal_sync_delay_ms 700; done
on 1 members --voters 3
three_ticks # the leader begins with its next one
for n in 2 3; do on 1 member demote h$n; done
kill -STOP "$(cat "$DIR/1/pid")" # their answers, that they have caught up, wait for it
for n in 2 3; do tap_eager=1 wait_for 1 turned $n 2; done
kill -CONT "$(cat "$DIR/1/pid")"
for n in 2 3; do
	ok "h$n, which was about to vote, observes" wait_for 3 part $n observer
done
ok "and the cluster takes changes" wait_for 3 writes 2

# ---- one doesn't hear that it is made a voter ----

ok "both are standbys again" two_standbys
fault 1 wal_sync_delay_ms 500
on 1 members --voters 3 &
three_ticks # they have that entry, the leader's disk doesn't
fault 1 net_drop_out -1
wait $!
wait_for 1 part 1 voter
fault 1 net_drop_out 0
fault 1 wal_sync_delay_ms 0
ok "who has stepped down meanwhile is elected again" wait_for 3 writes 2
done_testing
