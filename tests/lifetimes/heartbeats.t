#!/usr/bin/env bash
# T6: each style of heartbeat with a rejection, an expiry, a restart, a kill, a deletion, a reload,
# a failover and a quorum loss.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 setfattr
CLUSTER_CONF="session_ttl_ms = 30000
write_timeout_ms = 3000" cluster_up 3
wait_for 5 setfattr -n gov.deliver -v write "$(host 1)/config" # validators need a feature level
run_actors lifetimes/heartbeats.py events
ok "all hosts have the same digest" wait_for 10 same 1 2 3
done_testing
