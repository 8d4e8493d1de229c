#!/usr/bin/env bash
# Ten programs keep timing out on a flock, so a cancellation is always pending.  A request that
# must be sent again, because another one on its open file was interrupted, does not wait for them.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1
touch "$(host 1)"/config/{blocking,nonblocking}
fault 1 wal_sync_delay_ms 200
for kind in blocking nonblocking; do
	is "$(python3 "${0%.t}.py" "$(host 1)/config/$kind" $kind)" '0 0 0' "$kind requests return"
done
fault 1 wal_sync_delay_ms 0
done_testing
