#!/usr/bin/env bash
# L3, L8: writes that follow a timed-out commit are committed before the release, or never.
# shellcheck source=tests/lib.sh
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
# With this heartbeat, a lost command times out before its host would repeat it.
CLUSTER_CONF='heartbeat_ms = 600
election_ms = 1800
write_timeout_ms = 30000
session_ttl_ms = 30000' cluster_up 1
cluster add observer > /dev/null && cluster ready 60
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 2000/' "$(cluster conf 2)"
cluster restart 2 && cluster ready 60
PYTHONPATH+=:$GOV_SRC/tests/requests run_actors locks/timed_out_write.py
done_testing
