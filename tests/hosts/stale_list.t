#!/usr/bin/env bash
# A member that missed a removal does not bring the removed host back while there is no leader.
# shellcheck disable=SC2317
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

lists() { grep -q " h$2 " "$(state "$1")/members"; } # HOST MEMBER
has_dropped() { ! lists "$@"; }
list_time() { grep '^As of' "$(state "$1")/members"; }
has_time_of() { [ "$(list_time "$1")" = "$(list_time "$2")" ]; }
has_no_leader() { ! gov status --state "$(state "$1")" > /dev/null 2>&1; }

cluster_up 3
wait_for 10 grep -q 'peer keys are now enforced' "$DIR/3/log"
cluster add no-mount > /dev/null
cluster add no-mount > /dev/null
wait_for 10 lists 5 4
cluster kill 4
cluster kill 5
wait_for 10 gov member remove --state "$(state 1)" h4 > /dev/null
wait_for 10 has_dropped 1 4
cluster kill 2
cluster kill 3
wait_for 10 has_no_leader 1

cluster start 5 2> /dev/null &
ok "the outdated member takes the keys of a current one" wait_for 10 has_time_of 5 1
ok "but cannot learn of the removal" lists 5 4
# Members send their lists every two seconds.  Nothing shows that a list was ignored.
two_lists_sent=$((SECONDS + 6))
is_decided() { lists 1 4 || [ $SECONDS -ge $two_lists_sent ]; }
wait_for 10 is_decided
ok "the current member still refuses the removed host" has_dropped 1 4

cluster start 2 2> /dev/null
ok "the outdated member drops it once there is a leader" wait_for 20 has_dropped 5 4
done_testing
