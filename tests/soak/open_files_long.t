#!/usr/bin/env bash
# L4, L8, T8: databases, logs, mappings and heartbeats that stay open work again after each fault,
# and lose nothing that was acknowledged; see open_files.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
python3 -c 'import lmdb' 2> /dev/null || skip_all 'needs python3-lmdb'
CLUSTER_CONF='session_ttl_ms = 8000
write_timeout_ms = 6000' cluster_up 3
run_actors soak/open_files.py
done_testing
