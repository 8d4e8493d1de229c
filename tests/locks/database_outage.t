#!/usr/bin/env bash
# L4, L9: SQLite and LMDB stay open while their host loses its session.  They lose no acknowledged
# commit, and work afterwards unless their locks have passed on.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock /usr/bin/python3
/usr/bin/python3 -c 'import lmdb' 2> /dev/null || skip_all 'needs py-lmdb'
CLUSTER_CONF=$'session_ttl_ms = 6000\nwrite_timeout_ms = 3000' cluster_up 1
kinds=(journal exclusive)
kernel_lacks fuse-shared-mmap || kinds+=(wal lmdb)
for _ in 2 3 4; do cluster add observer > /dev/null; done
# A commit of host 2 outlasts the outage, and would be sent again in the next session.
sed -i 's/^write_timeout_ms.*/write_timeout_ms = 300000/' "$(cluster conf 1)" "$(cluster conf 2)"
cluster restart 1 && cluster restart 2 && cluster ready 60
PATH=/usr/bin:$PATH run_actors locks/database_outage.py "${kinds[@]}"
done_testing
