#!/usr/bin/env bash
# O12: an observer appends entries to its tail file instead of rewriting its checkpoint.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/disk/observer_tail.sh"
need_mounts
pair_up
fsck() { gov fsck "$@" "$(state 2)" > "$tmp/fsck"; }
start_and_show() { cluster start 2 && shown; }

settle
append secret-password
change clean
gov forget --yes "$(host 1)/config/policy" > /dev/null 2>&1
ok "gov forget makes a scrub due" wait_for 10 test -e "$(state 2)/scrub-due"
settle
n_checkpoints=$(metric 2 govfs_checkpoints)
append first-rule
append second-rule
wait_for 10 has_recorded "$(rev 2)"
is "$(metric 2 govfs_checkpoints)" "$n_checkpoints" "changes cause no checkpoint"
cluster kill 1
cluster kill 2
save_state
ok "the observer passes gov fsck" fsck
ok "which reads the tail file" grep -q 'tail.*entries [0-9]* to [0-9]*$' "$tmp/fsck"

distrust
is "$(start_and_show)" second-rule "O12: a power failure and a due scrub lose no change"
is "$(files_with secret-password "$(state 2)")" '' "the scrub has erased the secret"

rm "$tmp/saved/scrub-due"
restore_state
truncate -s "$(grep -abo second-rule "$tail_file" | cut -d: -f1)" "$tail_file"
ok "gov fsck accepts a torn write" fsck
is "$(start_and_show)" 'Input/output error' "O12: a file that ends too early serves no old tree"

restore_state
printf X | dd of="$tail_file" bs=1 seek=20 conv=notrunc status=none
exits 4 "gov fsck finds a damaged block" fsck
exits 4 "and keeps the only local copy of the later ones" fsck --repair
exits 1 "unless the loss is accepted" fsck --repair --accept-loss
ok "then the directory is intact" fsck
cluster up 2
ok "and the observer catches up" wait_for 10 same 1 2

change last-rule
cluster kill 2
cluster kill 1
is "$(start_and_show)" last-rule "a killed observer restarts alone with the tree that it last served"

checkpoint
cluster kill 2
save_state
checkpoints=("$(state 2)"/checkpoints/0*)
dd if=/dev/zero of="$(state 2)/store/data.mdb" bs=16k count=1 conv=notrunc status=none
exits 4 "a repair keeps a damaged database, which may have later changes" fsck --repair 2> /dev/null
restore_state
truncate -s -1 "${checkpoints[-1]}"
fsck --repair
ok "and a damaged checkpoint with the only copy of a change" test -e "${checkpoints[-1]}"
restore_state
truncate -s -1 "${checkpoints[-2]}"
exits 1 "but removes a damaged older checkpoint" fsck --repair
done_testing
