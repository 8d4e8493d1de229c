# reads.sh: a cluster in which the follower $b can fall behind the writes of the leader $a.
# shellcheck shell=bash disable=SC2034
need_mounts
patient_up 3
writer=$(cluster leader) || bail_out 'there is no leader'
reader=$((writer % 3 + 1))
a=$(host "$writer")/config b=$(host "$reader")/config

has_received() { [ "$(metric "$reader" govfs_received_index)" -ge "$1" ]; }
await_receipt() { wait_for 5 has_received "$(metric "$writer" govfs_received_index)"; }
# behind FAULT SCRIPT: holds the reader's disk or replay, and runs the script in $a.  On return,
# the reader has received all of those changes, and shows none.
behind() {
	local revision
	held=$1
	sync_host "$b"
	stat -c '' "$b"/* > /dev/null # only changes of files that the kernel knows need a replay
	fault "$reader" "$held" 1
	(cd "$a" && eval "$2") || bail_out "this has failed: $2"
	await_receipt
	revision=$(metric "$writer" govfs_revision)
	[ "$held" != replay_hold ] || wait_for 5 has_applied "$revision"
}
has_applied() { [ "$(metric "$reader" govfs_revision)" -ge "$1" ]; }
catch_up() { fault "$reader" "$held" 0 && sync_host "$b"; }
