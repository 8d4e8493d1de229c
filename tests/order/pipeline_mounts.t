#!/usr/bin/env bash
# A session's commands take effect in their order, but none that is refused or lost blocks the later
# ones.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr
# With this heartbeat, a command times out before its host would repeat it on a timer.
CLUSTER_CONF='heartbeat_ms = 1500
election_ms = 4500
write_timeout_ms = 7000
session_ttl_ms = 600000
max_file = 3M' cluster_up 1
cluster add observer > /dev/null && cluster ready 60
top=$(host 1)/config

mkdir "$top"/{validated,quota}
setfattr -n gov.check -v '*: json' "$top/validated"
echo '{}' | tee "$top"/{validated/f,quota/f,large,../forbidden} > /dev/null
cluster zookeeper > /dev/null
cluster etcd > /dev/null
gov member allow --state "$(state 1)" h2 config zk etcd > /dev/null
sync_host "$(host 2)"

ZOOKEEPER=$(cluster zookeeper | tail -n 1) ETCD=$(cluster etcd | tail -n 1) no_proxy='*' \
    PYTHONPATH+=:$GOV_SRC/tests/etcd:$GOV_SRC/tests/requests run_actors order/pipeline_mounts.py
ok 'the hosts are equal' wait_for 10 same 1 2
done_testing
