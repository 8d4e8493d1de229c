#!/usr/bin/env bash
# An observer has current statistics of all hosts, whichever end of its link runs 0.7.0, which
# knows no deltas.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
need_release fecb7618
old=$release/govfsd
restart_voters() { for i in 1 2; do cluster kill $i && GOVFSD=$1 cluster start $i; done; }
# Host 3 is down, and keeps the feature level of 0.7.0.
GOVFSD=$old patient_up 3
cluster kill 3
restart_voters "$GOVFSD" && cluster ready 60
cluster add observer > /dev/null
GOVFSD=$old cluster add observer > /dev/null

# Only a report tells one observer the revision of another.
sees_all() {
	jq -e --argjson rev "$2" '[.hosts[] | select(has("p50_us") and .rev >= $rev)] | length == 4' \
	    "$(host "$1")/.gov/snapshot" > /dev/null
}
# Host 3 makes the exit code 1.
has_status() { gov status --json "$(host "$1")" | jq -e .leader > /dev/null; }
follows_changes() {
	for _ in 1 2 3; do
		echo $RANDOM > "$(host 1)/config/f"
		wait_for 5 sees_all 4 "$(rev 1)" && wait_for 5 sees_all 5 "$(rev 1)" || return
	done
	wait_for 5 has_status 4 && wait_for 5 has_status 5
}
ok 'a new and an old observer follow a new voter' follows_changes

has_sent() { [ "$(metric 1 govfs_net_frames_out)" -ge "$1" ]; }
fault 4 net_drop_in -1
wait_for 5 has_sent $(($(metric 1 govfs_net_frames_out) + 40))
fault 4 net_drop_in 0
ok 'also after lost frames' follows_changes
cluster restart 1 && cluster restart 2
ok 'and after a reload of the voter' follows_changes
restart_voters "$old" && cluster ready 60
ok 'both follow an old voter' follows_changes
done_testing
