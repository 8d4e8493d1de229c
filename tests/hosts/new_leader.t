#!/usr/bin/env bash
# A member that was down while another host joined follows that host when it leads.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

follows_new_host() { gov status --state "$(state 3)" | grep -q '^ok.*leader h4'; }

cluster_up 3
wait_for 10 grep -q 'peer keys are now enforced' "$DIR/3/log"
cluster kill 3
cluster add > /dev/null
gov member drain h3 --state "$(state 1)" > /dev/null
ok "the new host leads" wait_for 20 gov transfer h4 --state "$(state 1)" > /dev/null 2>&1
echo missed > "$(host 1)/config/f"
cluster start 3 2> /dev/null &
ok "the member that was down learns of it from the others" wait_for 20 follows_new_host
ok "O2: and catches up" wait_for 10 same 1 3 4
done_testing
