#!/usr/bin/env bash
# L3, L8: writes under a lock during a disk stall, a partition and the loss of the session.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
CLUSTER_CONF='session_ttl_ms = 30000
write_timeout_ms = 8000' cluster_up 3
run_actors locks/locked_writes.py disk_stall hung_disk partition
done_testing
