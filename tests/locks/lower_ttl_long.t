#!/usr/bin/env bash
# A reload that lowers session_ttl_ms does not terminate the command of a running gov lock.
# shellcheck disable=SC2016 # other shells expand the quoted commands
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
CLUSTER_CONF='session_ttl_ms = 24000' cluster_up 1

# This kill sequence would begin with 9 s left, which is more than the new lease.
gov lock --kill TERM,9s,KILL "$(host 1)/locks/job" -- \
    sh -c 'touch "$0/runs"; until [ -e "$0/end" ]; do sleep 0.1; done' "$tmp" &
holder=$!
wait_for 10 test -e "$tmp/runs"
sed -i 's/^session_ttl_ms = .*/session_ttl_ms = 8000/' "$(cluster conf 1)"
cluster restart 1
ok 'the new TTL applies' wait_for 10 grep -q 'session_ttl_ms is now 8000' "$DIR/1/log"
touch "$tmp/end"
ok 'the command runs to its end' wait $holder

# Late in a follower's renewal cycle, a slightly shorter lease still ends after the previous one.
cluster down && rm -rf "$DIR" "$tmp/end"
CLUSTER_CONF='session_ttl_ms = 24000' cluster_up 3
me=$(($(cluster leader) % 3 + 1))
tap_eager=1 # each phase of the cycle lasts about a second
has_lease() { test "$(lease_ms $me)" "$@"; }
wait_for 3 has_lease -lt 19000 && wait_for 3 has_lease -gt 20000
gov lock --kill TERM,30s,KILL "$(host $me)/locks/job" -- \
    sh -c 'until [ -e "$0/end" ]; do sleep 0.1; done' "$tmp" &
holder=$!
sed -i 's/^session_ttl_ms = .*/session_ttl_ms = 17000/' "$(cluster conf $me)"
wait_for 3 has_lease -lt 15000
cluster restart $me
wait_for 6 grep -q 'session_ttl_ms is now 17000' "$DIR/$me/log"
wait_for 6 has_lease -lt 10300 && wait_for 3 has_lease -gt 13000
touch "$tmp/end"
ok 'so does a command with a long kill sequence, after a small change' wait $holder
done_testing
