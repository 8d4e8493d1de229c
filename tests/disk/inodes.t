#!/usr/bin/env bash
# A state disk that runs out of inodes raises disk-low, although it has free space.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/disks.sh"
need_mounts
need jq
need_disks
make_disk() { truncate -s 256M "$tmp/disk.$1" && mkfs.ext4 -q -N 512 "$tmp/disk.$1"; }
patient_up 2
states_on_disks 2

alarm() { # HOST
	gov health --json --state "$(state "$1")" |
	    jq -r '.findings[] | select(.code == "disk-low") | .text'
}
# shellcheck disable=SC2053
alarm_is() { [[ $(alarm "$1") == $2 ]]; }

is "$(alarm 2)" '' 'a small file system with most of its inodes free raises no alarm'
mkdir "$(state 2)/filler"
(cd "$(state 2)/filler" && seq $(($(stat -f -c %d .) - 20)) | xargs touch)
ok 'the warning names inodes' wait_for 3 alarm_is 2 'h2 has * inodes left on its disk'
ok 'also on another host' wait_for 3 alarm_is 1 'h2 is low on *inodes'
rm -r "$(state 2)/filler"
ok 'and ends when files are deleted' wait_for 3 alarm_is 1 ''
done_testing
