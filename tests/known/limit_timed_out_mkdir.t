#!/usr/bin/env bash
# A mkdir lock is committed, but its caller gets ETIMEDOUT and never removes it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/order/checkpoints.sh"
need_mounts
CLUSTER_CONF=$'session_ttl_ms = 300000\nwrite_timeout_ms = 3000' cluster_up 2
observer=$(cluster add observer)
leader=$(cluster leader)
follower=$((3 - leader)) lock=locks/nightly-backup

fault $follower wal_sync_hold 1
LC_ALL=C mkdir "$(host "$observer")/$lock" 2> "$tmp/error" &
locker=$!
wait_for 5 grep -qr nightly-backup "$(state "$leader")/wal"
partition "$observer"
fault $follower wal_sync_hold 0
wait $locker
like "$(< "$tmp/error")" '*timed out' 'the mkdir times out'
reconnect "$observer"
wait_for 10 touch "$(host "$observer")/config/back"
sync_host "$(host 1)"
ok 'O5: the lock exists nevertheless' test -e "$(host 1)/$lock"
ok 'the workaround: the lock can be removed' rmdir "$(host 1)/$lock"
done_testing
