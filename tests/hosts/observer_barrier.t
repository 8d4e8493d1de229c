#!/usr/bin/env bash
# O6: an observer's read barrier has a time limit, even if its upstream host seems healthy.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
CLUSTER_CONF='write_timeout_ms = 2000
session_ttl_ms = 60000' cluster_up 1
cluster add observer > /dev/null || bail_out 'no observer joins'
sync_host "$(host 2)"

# The observer still hears its upstream host, but no question arrives there.
fault 2 net_drop_out -1
nok 'O6: an unanswered barrier fails' timeout 30 mkdir "$(host 2)/config/d"
fault 2 net_drop_out 0
ok 'the next one succeeds' wait_for 6 mkdir "$(host 2)/config/d"
done_testing
