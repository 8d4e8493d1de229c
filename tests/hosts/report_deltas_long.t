#!/usr/bin/env bash
# An observer has current statistics of all hosts, whichever end of its link runs 0.7.0, which
# knows no deltas.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
need_release fecb7618
old=$release/govfsd
patient_up 1
cluster add observer > /dev/null
GOVFSD=$old cluster add observer > /dev/null

# Only a report tells one observer the revision of another.
sees_all() {
	jq -e --argjson rev "$2" '[.hosts[] | select(has("p50_us") and .rev >= $rev)] | length == 3' \
	    "$(host "$1")/.gov/snapshot" > /dev/null
}
follows_changes() {
	for _ in 1 2 3; do
		echo $RANDOM > "$(host 1)/config/f"
		wait_for 5 sees_all 2 "$(rev 1)" && wait_for 5 sees_all 3 "$(rev 1)" || return
	done
	wait_for 5 gov status "$(host 2)" > /dev/null && wait_for 5 gov status "$(host 3)" > /dev/null
}
ok 'a new and an old observer follow a new voter' follows_changes

has_sent() { [ "$(metric 1 govfs_net_frames_out)" -ge "$1" ]; }
fault 2 net_drop_in -1
wait_for 5 has_sent $(($(metric 1 govfs_net_frames_out) + 10))
fault 2 net_drop_in 0
ok 'also after lost frames' follows_changes
cluster restart 1
ok 'and after a reload of the voter' follows_changes
cluster kill 1 && GOVFSD=$old cluster start 1 && cluster ready
ok 'both follow an old voter' follows_changes
done_testing
