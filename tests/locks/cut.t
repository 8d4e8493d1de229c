#!/usr/bin/env bash
# L1, L4, T8, O6 on a real network: each host has a network namespace and
# an address of its own, and a port of a switch, which can be cut.
#
# `cut.t [TEST...]`: some of cut.py's; "all of them" as `make soak-all` does, whose
# TTL_MS is longer.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need bridge ip nsenter python3 setfattr
has_deadlines || : "${TTL_MS:=8000}" # a busy machine must not end sessions by itself
export TTL_MS=${TTL_MS:-3000}
export CLUSTER_CONF="session_ttl_ms = $TTL_MS"
has_deadlines || CLUSTER_CONF+=$'\nelection_ms = 1000' # nor change the leader
. "$GOV_SRC/tests/net.sh"
net_up 3

case "$*" in
'') set -- follower leader nobody ;;
'all of them') set -- ;;
esac
cluster_up 3
run_actors locks/cut.py "$@"
ok "the hosts agree at the end" wait_for 20 same 1 2 3
done_testing
