# shellcheck shell=bash disable=SC2016
# For tests that reach host 1's govfsd in one way only.  Each function runs its arguments.
both() { "$@"; }
socket_only() {
	GOV_STATE=$(state 1) unshare -m sh -c 'umount -l "$0" && exec "$@"' "$(host 1)" "$@"
}
# As in an application's container.
mount_only() { unshare -m sh -c 'mount -t tmpfs none "$0" && exec "$@"' "$(state 1)" "$@"; }
read_only_mount() {
	mount_only sh -c 'mount -o remount,bind,ro "$0" && exec "$@"' "$(host 1)" "$@"
}
