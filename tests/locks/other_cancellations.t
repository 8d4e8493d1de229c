#!/usr/bin/env bash
# Other programs keep giving up on a flock, so a cancellation is always pending.  A request that
# must be sent again, because another one on its open file was interrupted, does not wait for them.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
race() { # blocking|nonblocking
	result=$(python3 "${0%.t}.py" "$(mktemp -p "$(host 1)/config")" "$1" "$(state 1)")
	[ "$result" != stalled ]
}
for kind in blocking nonblocking; do
	wait_for 10 race $kind
	is "$result" '0 0' "$kind requests return"
done
done_testing
