#!/usr/bin/env bash
# L1: the cancellation of an interrupted request does not free the lock of its owner's next request.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
cluster add observer > /dev/null && cluster ready 60
touch "$(host 1)"/config/{again,shared}{,.other} && sync_host "$(host 2)"

# Prints whether another host can take a flock that the observer's program was granted.
rival_after() {
	python3 "$GOV_SRC/tests/locks/late_cancel.py" "$1" "$(host 2)" "$(host 1)" "$(state 2)"
}
is "$(rival_after again)" refused 'L1: a request that overtakes the cancellation keeps its lock'
is "$(rival_after shared)" refused "L1: and so does another process's request on that open file"
done_testing
