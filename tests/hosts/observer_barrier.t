#!/usr/bin/env bash
# O6: an observer's read barrier has a time limit, even if its upstream host seems healthy.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need jq
CLUSTER_CONF='write_timeout_ms = 2000
session_ttl_ms = 60000' cluster_up 1
cluster add observer > /dev/null || bail_out 'no observer joins'
sync_host "$(host 2)"

# The observer still hears its upstream host, and gets entries, but no question arrives there.
fault 2 net_drop_out -1
timeout -s KILL 30 mkdir "$(host 2)/config/d" 2> /dev/null &
barrier=$!
write_until_it_ends() { echo $RANDOM > "$(host 1)/config/busy"; ! kill -0 $barrier 2> /dev/null; }
wait_for 12 write_until_it_ends
wait $barrier
is $? 1 'O6, O7: an unanswered barrier fails, although entries arrive'
fault 2 net_drop_out 0
ok 'the next one succeeds' wait_for 6 mkdir "$(host 2)/config/d"

# The upstream host answers only after a large command, which this host is applying too.
for i in 1 2; do fault $i apply_slices -1; done
mkdir "$(host 1)/config/large" &
has_backlog() { gov status --json --state "$(state 1)" | jq -e '.commit > .applied' > /dev/null; }
wait_for 6 has_backlog
gov sync "$(host 2)" > /dev/null &
barrier=$!
sleep 3 # longer than write_timeout_ms
for i in 1 2; do fault $i apply_slices 0; done
ok 'a barrier outlasts a large command' wait $barrier
done_testing
