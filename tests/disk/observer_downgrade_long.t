#!/usr/bin/env bash
# O12 and erasure hold when an observer returns to 0.5.0, which does not know the tail file.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/disk/observer_tail.sh"
need_mounts
need_release cd94baa1
new=$GOVFSD GOVFSD=$release/govfsd
pair_up
cluster kill 2
GOVFSD=$new cluster start 2
settle
append secret-password
wait_for 10 has_recorded "$(rev 2)"
change last-rule
cluster kill 2
cluster kill 1
save_state

cluster start 2
is "$(shown)" last-rule "after a kill, the old release serves the last tree alone"
restore_state
cluster start 2
is "$(shown)" 'Input/output error' "O12: after a power failure, it does not serve its old checkpoint"
cluster start 1
ok "it catches up" wait_for 10 shows last-rule

change newer-rule
checkpoint
cluster kill 1
cluster kill 2
distrust
GOVFSD=$new cluster start 2
is "$(shown)" newer-rule "a second upgrade ignores the outdated file"
cluster kill 2
cluster up 2

ok "the file still holds a secret" grep -qa secret-password "$tail_file"
gov forget --yes "$(host 1)/config/policy" > /dev/null 2>&1
sync_host "$(host 2)" && checkpoint && cluster restart 2
is "$(files_with secret-password "$(state 2)")" '' "the old release's scrub erases it"
ok "both hosts have the same state" wait_for 10 same 1 2
done_testing
