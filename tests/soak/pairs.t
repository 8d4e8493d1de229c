#!/usr/bin/env bash
# Two things at once, each of which has its own tests: the same few in each run; `make
# pairs' has all.  See pairs.py.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need bridge git inotifywait ip nft nsenter python3 setfattr vim
. "$GOV_SRC/tests/net.sh"
export STRICT_HOSTS=2
net_up 4 # one for who joins
export CLUSTER_CONF="session_ttl_ms = 3000
write_timeout_ms = 2000"
cluster_up 3
run_actors ../soak/pairs.py
done_testing
