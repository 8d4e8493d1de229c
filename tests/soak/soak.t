#!/usr/bin/env bash
# F1 to F6, O1 to O9, L1, W1 to W3: what clients on several hosts are told, while all
# kinds of faults come together, has one order that explains it; see soak.py.
#
#   soak.t [SEED...]    repeats the rounds of those seeds
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need bridge ip nft nsenter python3
. "$GOV_SRC/tests/net.sh"
hosts=${SOAK_HOSTS:-3}
export STRICT_HOSTS="2 4"
net_up $((hosts + 1)) # one for who joins
export CLUSTER_CONF="session_ttl_ms = 3000
write_timeout_ms = 2000"
cluster_up "$hosts"
# What takes seconds of a round, and leaves nothing for the rest of it, is for long runs.
[ "${SOAK_SECONDS:-0}" -gt 180 ] || export SOAK_FAULTS="${SOAK_FAULTS:-kill,crash,lose \
store,behind,stop,replace,checkpoint,cut,deaf,mute,apart,loss,delay,clock,disk full,disk \
slow}"
run_actors soak/soak.py "$@"
done_testing
