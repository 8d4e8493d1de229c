#!/usr/bin/env bash
# L1, L2, L8, F14: the RELEASE of a closed file does not disturb the program's next calls.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 mountpoint unshare
patient_up 2
A=$(host 1)/config B=$(host 2)/config
touch "$A"/{lock,data} && sync_host "$B"

wrong() { python3 "$GOV_SRC/tests/locks/late_release.py" "$1" "$A" "$B"; }
# with_fusectl COMMAND: the machine may not have mounted fusectl.
with_fusectl() {
	unshare -m bash -ec "mountpoint -q /sys/fs/fuse/connections ||
	    mount -t fusectl none /sys/fs/fuse/connections; $1"
}
limit_file() {
	echo "/sys/fs/fuse/connections/$(mountpoint -d "$(host "$1")" | cut -d: -f2)/max_background"
}
limit() { with_fusectl "cat $(limit_file "$1")"; }

is "$(wrong lost_increments)" 0 'L1, L8: two hosts lose no increment of a counter under a flock'
is "$(wrong refusals)" 0 'L2: a closed lock does not refuse the next non-blocking request'
is "$(wrong stale_opens)" 0 'F14: an open after many closes and an unrelated rename succeeds'

for i in 1 2; do with_fusectl "echo 12 > $(limit_file $i)"; done
is "$(wrong second_holders)" 0 "L1: a reopened flock has one holder under 0.8.0's max_background"
is "$(wrong lost_increments)" 0 'L1, L8: and the counter loses no increment'

cluster restart 1
is "$(limit 1)" 65535 'a reload raises max_background'
done_testing
