#!/usr/bin/env bash
# L4: gov lock asks its daemon how long the lock lasts.  An answer that comes late, as across
# a reload, counts from when it was asked: it must not undo what was known before.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
CLUSTER_CONF="session_ttl_ms = 30000" cluster_up 3
host=$(($(cluster leader) % 3 + 1))
is_fresh() { [ "$(lease_ms "$host")" -gt 24000 ]; }

# gov lock polls the lease, so it is sure to know a renewal only if it starts afterwards.
wait_for 10 is_fresh || bail_out "the session is never renewed"
# shellcheck disable=SC2016
gov lock --kill=TERM,3s,KILL "$(host "$host")/locks/l" -- sh -c \
    'touch "$0"; until [ -e "$1" ]; do sleep 0.1; done' "$tmp/held" "$tmp/end" &
holder=$!
wait_for 10 test -e "$tmp/held"
daemon=$(cluster pid "$host")
kill -STOP "$daemon"
sleep 13 # of 24 to 27 s; counted twice it would leave less than the steps take
kill -CONT "$daemon"
ok "the session is renewed" wait_for 10 is_fresh
touch "$tmp/end"
ok "the command has kept its lock" wait $holder
done_testing
