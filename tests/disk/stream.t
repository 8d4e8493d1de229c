#!/bin/bash
# Beside a stream of large files the log, checkpoints and write-back go other ways than usual:
# with a small writer, a restart, a crash and a store that has to be built anew.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
patient_up 3
a=$(host 1)/config

# until_told COMMAND...: again and again, with a number; ends at its first failure
until_told() {
	local i=0
	until [ -e "$tmp/enough" ]; do "$@" $((i++)) || return; done
}
# shellcheck disable=SC2317
large() { { echo "$1"; cat "$tmp/bytes"; } > "$tmp/last" && cp "$tmp/last" "$a/large"; }
# shellcheck disable=SC2317
small() { echo "$1" > "$a/small"; }
# shellcheck disable=SC2317
has_checkpoint() { [ "$(metric 2 govfs_checkpoints)" -gt 0 ]; }

head -c 900000 /dev/urandom > "$tmp/bytes"
large first
small first # by which the log says that the large one is committed
small second
sync_host "$(host 3)"
cluster kill 3
rm -r "$(state 3)/store"
ok "a store is built anew from a log with a large entry" cluster start 3

until_told large &
streams=$!
until_told small &
writes=$!
ok "a checkpoint that nobody waits for is made beside both" wait_for 60 has_checkpoint
ok "the leader has noticed small writes beside large ones" metrics_reach govfs_large_shared 1
ok "what they leave in a store goes to the disk meanwhile" \
    wait_for 30 metrics_reach govfs_store_passes 10
gov checkpoint --state "$(state 2)" > /dev/null
is $? 0 "and one that is asked for"
ok "a host is restarted meanwhile" cluster restart 2
cluster kill 3
touch "$tmp/enough"
ok "another one has crashed" cluster start 3
ok "O1: no large write has failed" wait $streams
ok "and no small one" wait $writes
ok "all hosts have the same tree" wait_for 20 same 1 2 3
sync_host "$(host 3)"
ok "with the last content" cmp "$tmp/last" "$(host 3)/config/large"
done_testing
