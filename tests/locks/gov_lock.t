#!/usr/bin/env bash
# L4: what runs under gov lock has the terminal and the signals that it would have
# alone, and ends with all its descendants before another host has the lock.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock less python3 setsid vim
export CLUSTER_CONF="session_ttl_ms = 3000"
cluster_up 3
run_actors locks/gov_lock.py "$@"
done_testing
