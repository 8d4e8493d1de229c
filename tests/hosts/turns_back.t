#!/usr/bin/env bash
# A host gets another part beside what else happens: the operator changes his mind before it
# has come that far, and the others' logs have long been cut.  Its programs go on.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

member() { gov member "$@" --state "$(state 1)"; }
is_now() { gov status --state "$(state 4)" | grep -Eq "^ok: h4 is $1"; }
turns() { grep -c 'now eligible to vote' "$DIR/4/log"; }
has_turned() { [ "$(turns)" -gt "$1" ]; }
is_silent() { gov status --json --state "$(state 1)" | grep -Eq '"alive": ?false'; }
newest() { # the last entry in its newest checkpoint
	echo $((16#$(find "$(state 4)/checkpoints" -name '0*' -printf '%f\n' 2> /dev/null |
	    sort | tail -n 1 | grep . || echo 0)))
}
has_newer() { [ "$(newest)" -gt "$1" ]; }
goes_on() { wait_for 1 test -e "$there/w.$(($(find "$there" | wc -l) + 10))"; }

# It is demoted, and the others miss it, while its next govfsd begins.
too_late() {
	local before
	before=$(turns)
	member promote h4 && wait_for 5 has_turned "$before" || return 1
	kill -STOP "$daemon"
	member demote h4 && wait_for 1 is_silent
	kill -CONT "$daemon"
	goes_on && wait_for 10 is_now observer && goes_on
}
# It hears of that in time, while the next govfsd is tried: that reads a pipe.
just_in_time() {
	local before conf=$DIR/4/govfs.conf starts pipe
	before=$(turns) starts=$(grep -c 'is mounted' "$DIR/4/log")
	mv "$conf" "$tmp/conf" && mkfifo "$conf" && member promote h4 &&
	    wait_for 5 has_turned "$before" || return 1
	exec {pipe}> "$conf"
	gov member demote h4 --state "$(state 4)"
	mv "$tmp/conf" "$conf"
	cat "$conf" >&"$pipe"
	exec {pipe}>&-
	wait_for 10 has_started "$starts" && wait_for 10 is_now observer && goes_on
}
has_started() { [ "$(grep -c 'is mounted' "$DIR/4/log")" -gt "$1" ]; }
there_and_back() {
	member promote h4 && wait_for 10 is_now follower && member demote h4 &&
	    member promote h4 && goes_on && member demote h4 && wait_for 10 is_now observer &&
	    goes_on
}
large() { for _ in $(seq "$1"); do head -c 1000000 /dev/urandom > "$(host 1)/config/large"; done; }
# Its newest checkpoint is an observer's, and its log in memory begins before that one's end.
leads_late() {
	large 5 && member promote h4 && member drain h2 &&
	    wait_for 10 gov transfer h4 --state "$(state 1)" && large 6
}
observes_again() {
	member remove h5 && member promote h2 && wait_for 10 member demote h4 &&
	    wait_for 10 is_now observer
}
# Two checkpoints, and more between them than a log has in memory.
cut_logs() {
	local h
	for _ in 1 2 3; do
		large 10
		for h in 1 2 3; do gov checkpoint --state "$(state $h)" > /dev/null; done
	done
}

patient_up 3
is "$(cluster add observer)" 4 "one host observes"
daemon=$(cluster pid 4)
there=$(host 4)/config/of.4
mkdir "$there"
python3 "$GOV_SRC/tests/hosts/writer.py" "$there" "$tmp/end" &
writer=$!
gov lock "$(host 4)/locks/l" -- sh -c 'touch "$0"; until [ -e "$1" ]; do sleep 0.1; done' \
    "$tmp/held" "$tmp/end" &
holder=$!
wait_for 10 test -e "$tmp/held"

ok "O9: it is to vote, and hears that it isn't before it begins to" just_in_time
is "$(grep -c 'is now an observer' "$DIR/4/log")" 0 \
    "no govfsd begins as a member, to whom nobody would listen"
ok "O9: it is to vote, and isn't any more when it begins to" habit too_late
ok "O9: it is to observe, and at once to vote again" habit there_and_back

ok "it comes to lead" leads_late
is "$(cluster add)" 5 "and gives who joins no checkpoint that lacks the members"
ok "it observes again" observes_again

fetched=$(grep -c 'fetching a checkpoint' "$DIR/4/log")
cut_logs
before=$(newest)
fault 4 checkpoint_delay_ms 600000
member promote h4
wait_for 10 has_newer "$before"
cut_logs
fault 4 checkpoint_delay_ms 0
ok "the others' logs have left its checkpoint behind: its log begins all the same" \
    wait_for 10 grep -q 'log resumes at' "$DIR/4/log"
is "$(grep -c 'fetching a checkpoint' "$DIR/4/log")" "$fetched" "behind one of its own"
member demote h4
wait_for 10 is_now observer

cut_logs
before=$(newest)
fault 4 checkpoint_delay_ms 600000
member promote h4
ok "it is to vote, and makes a checkpoint" wait_for 10 has_newer "$before"
ok "O9: its programs write meanwhile" goes_on
ok "as it still observes" is_now observer
before=$(newest)
fault 4 checkpoint_delay_ms 0
ok "its log begins behind that one, where no other begins at the start" \
    wait_for 10 grep -q "log resumes at entry $((before + 1))\$" "$DIR/4/log"
ok "and its programs write" goes_on
touch "$tmp/end"
ok "O9: no write has failed" wait $writer
ok "O9: a lock was held all the time" wait $holder

cluster kill 4
cluster start 4
ok "that log outlives a crash" wait_for 20 same 1 4
ok "it can vote" member drain h2
ok "and lead" wait_for 10 gov transfer h4 --state "$(state 1)"
is "$(cluster add)" 6 "and has a checkpoint for who joins"
ok "with the same tree" wait_for 20 same 4 6
done_testing
