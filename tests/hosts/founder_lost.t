#!/usr/bin/env bash
# O1: a host loses its disk that once was the only voter, and the checkpoint that it gets is
# of that time.  It must not lead by that: the others have gone on.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

members() { gov members --state "$(state 2)"; }
all_vote() { [ "$(members | grep -Ec '^h[1-3] +(leader|voter) ')" = 3 ]; }
one_votes() { [ "$(members | grep -c ' standby ')" = 2 ]; }
accept() {
	gov member accept h1 "$(sed -n 's/^public = //p' "$(state 1)/key")" --state "$(state 2)"
}

patient_up 3
wait_for 10 gov transfer h1 --state "$(state 1)" > /dev/null
wait_for 10 gov members --voters 1 --state "$(state 1)" > /dev/null
wait_for 10 one_votes || bail_out "all still vote"
for _ in 1 2 3; do # more than a log keeps
	for _ in $(seq 10); do head -c 1000000 /dev/urandom > "$(host 1)/config/large"; done
	sync_host "$(host 2)"
	gov checkpoint --state "$(state 2)" > /dev/null
done
gov members --voters 3 --state "$(state 1)" > /dev/null
ok "one has voted alone, and three do now" wait_for 10 all_vote
wait_for 10 gov transfer h2 --state "$(state 1)" > /dev/null
echo kept > "$(host 2)/config/later"

cluster kill 1
rm -rf "$(state 1)"
"$GOV" init -c "$DIR/1/govfs.conf" --state "$(state 1)" > /dev/null 2>&1
: > "$DIR/1/log"
wait_for 10 accept
cluster start 1
ok "it has lost its disk, and begins behind a checkpoint" \
    wait_for 20 grep -q 'log resumes at' "$DIR/1/log"
ok "O1: it gets what was written since" wait_for 3 test -s "$(host 1)/config/later"
nok "and has not led meanwhile" grep -q 'h1 is the leader' "$DIR/1/log"
ok "it has its vote again" wait_for 3 test ! -e "$(state 1)/no-vote"
ok "O2: all are equal" wait_for 3 same 1 2 3
done_testing
