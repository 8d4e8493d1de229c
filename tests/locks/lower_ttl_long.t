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
done_testing
