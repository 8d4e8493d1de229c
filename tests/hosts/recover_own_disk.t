#!/usr/bin/env bash
# gov recover works when the state directory is a mount point, which cannot be renamed.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

CLUSTER_CONF="write_timeout_ms = 1000" cluster_up 3
wait_for 5 sh -c "echo kept | gov put '$(host 1)/config/file'"
cluster down
mount --bind "$(state 1)" "$(state 1)"
unmount_state() {
	local status=$?
	umount -l "$(state 1)"
	(exit "$status")
	tap_cleanup
}
trap unmount_state EXIT
cluster start 1
wait_for 5 test -e "$(host 1)/.gov/alarms/no-majority.h1"

ok "gov recover succeeds" gov recover --from-this-host --yes --state "$(state 1)" &> "$tmp/output"
like "$(cat "$tmp/output")" "*$(state 1)/old-1*" "... and says where the old state is"
ok "... which is intact" gov fsck "$(state 1)/old-1" > /dev/null
cluster start 1
ok "the host accepts writes again" cluster ready 60
is "$(cat "$(host 1)/config/file")" kept "... and has its data"
done_testing
