#!/usr/bin/env bash
# O6: one voter's disk hangs, and the leader pauses until another voter stands for election.  The
# former leader then votes, and asks for a pre-vote.  The election must not wait for the hung voter.
# The order of two election timers decides whether that happens, so the test has several rounds.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
CLUSTER_CONF=$'session_ttl_ms = 600000\nwrite_timeout_ms = 600000' cluster_up 3

term() { sed -n 's/^term=//p' "$(host "$candidate")/.gov/health"; }
has_stood() { [ "$(term)" -gt "$old_term" ]; }
put() { timeout "$2" gov put --state "$(state "$1")" "$(host "$1")/config/$3" <<< "$round" &> /dev/null; }

commits_beside_hung_voter() {
	local leader pid candidate hung old_term name status=0
	cluster ready 60 && leader=$(cluster leader) && pid=$(cluster pid "$leader") || return
	candidate=$((leader % 3 + 1)) hung=$(((leader + 1) % 3 + 1))
	fault "$hung" wal_sync_hold 1
	fault "$hung" wal_vote_hold 1
	# The hung voter gets the shortest log, and the leader the longest.
	fault "$hung" net_drop_in -1
	put "$leader" 30 first
	fault "$candidate" net_drop_in -1
	put "$leader" 0.2 second
	old_term=$(term)
	kill -STOP "$pid"
	for name in "$candidate" "$hung"; do fault "$name" net_drop_in 0; done
	poll_for 1 has_stood
	sleep 0.5 # the former leader's election timer must have expired when it continues
	kill -CONT "$pid"
	poll_for 3 put "$candidate" 30 after || status=1
	for name in wal_vote_hold wal_sync_hold; do fault "$hung" $name 0; done
	return $status
}

for ((round = 0; round < 15; round++)); do commits_beside_hung_voter || break; done
is "$round" 15 'O6: the two healthy voters commit in every round'
done_testing
