#!/usr/bin/env bash
# A host that was demoted while it was down learns of that from the leader alone, if its other
# former voter has become an observer too.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
CLUSTER_CONF="session_ttl_ms = 4000" cluster_up 3 --no-mount

member() { gov member "$@" --state "$(state 1)"; }
is_observer() { gov status --state "$(state "$1")" | grep -q "^ok: h$1 is observer"; }
has_left_group() { grep -q "h$1 is no longer a member" "$DIR/1/log"; }

wait_for 10 gov transfer h1 --state "$(state 1)"
wait_for 10 grep -q 'peer keys are now enforced' "$DIR/3/log"
cluster kill 3
wait_for 10 member demote h3
wait_for 30 has_left_group 3
wait_for 10 member demote h2
wait_for 10 is_observer 2
cluster start 3
ok "the returning host becomes an observer" wait_for 20 is_observer 3
cluster ready # its session opens after its status is "ok"
ok "and accepts writes" gov put --state "$(state 3)" config/f <<< new
done_testing
