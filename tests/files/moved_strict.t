#!/usr/bin/env bash
# F6, O4: moved files on a mount with -o strict, where the lookup of a missing name asks the leader.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr
patient_up 3 -o strict
choose_hosts

# The job moves on between the two lookups of the lagging host's rename.
claim_during_move() {
	is_pending
	fault $me wal_sync_hold 1
	mv "$there/config/$1/claimed" "$there/config/$1/done"
	start_waiting rename "$here/config/$1/claimed" "$here/config/$1/done"
	fault $me wal_sync_hold 0
	wait_for 5 gov ls --state "$(state $me)" "config/$1/done" > /dev/null
	is_pending
	like "$(finish)" '*FileNotFoundError*' "F6: a $1 job that moves during a claim is claimed once"
}

mkdir "$there"/config/{new,moved} && echo job > "$there/config/moved/queued"
settle && stat "$here"/config/{new,moved/queued} > /dev/null
hold_replay
mv "$there/config/moved/queued" "$there/config/moved/claimed"
like "$(LC_ALL=C mkdir "$here/config/moved/claimed" 2>&1)" '*File exists' 'O4: a moved file is found at once'
claim_during_move moved

hold_replay
echo job > "$there/config/new/claimed"
claim_during_move new
done_testing
