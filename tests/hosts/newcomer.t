#!/usr/bin/env bash
# A host comes into the group while another one is away, and hears nothing of it.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts

member() { gov member "$@" --state "$(state 1)"; }
is_now() { gov status --state "$(state "$1")" | grep -Eq "^[a-z]+: h$1 is $2"; }
says_removed() { gov status --json --state "$(state "$1")" | grep -q '"removed"'; }
stays() { ! says_removed 4 && mktemp -d -p "$(host 4)/config" > /dev/null; }

patient_up 3
wait_for 10 gov transfer h1 --state "$(state 1)"
wait_for 10 grep -q 'peer keys are now enforced' "$DIR/3/log"
fault 3 net_drop_in -1
mkdir -p "$DIR/4/gov"
gov join "$(gov invite --state "$(state 1)" 2> /dev/null)" -c "$DIR/4/govfs.conf" \
    --state "$(state 4)" --name h4 --listen "127.0.0.1:$(free_port)" > /dev/null
cluster start 4
ok "one host refuses the new one" wait_for 10 grep -q 'h4 .*refused' "$DIR/3/log"
HABIT_SECONDS=1 ok "which doesn't take itself for removed" habit stays
fault 3 net_drop_in 0

# ---- as many as may vote ----

for _ in 5 6 7 8 9 10; do cluster add > /dev/null; done
ok "the tenth observes" wait_for 10 is_now 10 observer
cluster kill 9
member demote h9
member promote h10
ok "it takes the place of one that is demoted and silent" wait_for 2 is_now 10 follower
is "$(grep -o 'h[0-9]* is no longer' "$DIR/1/log")" 'h9 is no longer' "and of no other"
nok "its own list had room for all" grep 'No space' "$DIR/10/log"
done_testing
