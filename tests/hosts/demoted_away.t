#!/usr/bin/env bash
# A host is demoted while nobody reaches it: what its programs have begun has to be answered,
# and only the group can.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need ip nsenter ss
. "$GOV_SRC/tests/net.sh"

member() { gov member "$@" --state "$(state 1)"; }
is_now() { gov status --state "$(state "$1")" | grep -Eq "^ok: h$1 is $2"; }
listed() { gov members --state "$(state 1)" | grep -Eq "^h$1 +$2"; }
has_no_link() { [ -z "$(ip netns exec "$NET-1" ss -Htn state established dst "10.7.7.$1")" ]; }
is_out() { [ "$(grep -c 'h3 is no longer a member' "$DIR/1/log")" = "$1" ]; } # TIMES

net_up 3
patient_up 3
wait_for 10 gov transfer h1 --state "$(state 1)"
wait_for 10 member allow h3 config locks # it may say that it observes all the same
gov lock "$(host 3)/locks/l" -- sh -c 'touch "$0"; until [ -e "$1" ]; do sleep 0.1; done' \
    "$tmp/held" "$tmp/end" &
holder=$!
wait_for 10 test -e "$tmp/held"

ip -n "$NET-sw" link set p3 down
mkdir "$(host 3)/config/begun" &
writer=$!
echo missed > "$(host 1)/config/missed"
wait_for 10 has_no_link 3
member demote h3
ok "who is cut off loses its vote" wait_for 5 listed 3 observer
ok "and gov members says that it doesn't know" listed 3 ".*has not yet acknowledged"
ip -n "$NET-sw" link set p3 up
ok "O9: what it had begun to write is done when it is back" wait $writer
ok "it observes" wait_for 10 is_now 3 observer
ok "and the group goes on without it" wait_for 10 is_out 1
touch "$tmp/end"
ok "O9: its lock was held all the time" wait $holder

kill "$(cluster pid 3)"
wait_for 10 grep -q left "$(host 1)/nodes/h3/state"
member promote h3
wait_for 5 listed 3 standby
member demote h3
ok "one that has no session isn't waited for" wait_for 2 is_out 2
done_testing
