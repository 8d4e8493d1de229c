# held_replay.sh: stages races on a host whose replay is held.  Source it after lib.sh.
#
# is_pending and start_waiting fail the script if the race has not happened.
# shellcheck shell=bash disable=SC2034,SC2086,SC2154

# After patient_up: host $me, mounted at $here, can lag behind the leader at $there.
choose_hosts() {
	leader=$(cluster leader)
	me=$((leader % 3 + 1))
	there=$(host "$leader") here=$(host $me)
}

# Calls that wait for the replay do not time out, however slow the machine is.
hold_replay() { fault $me parking_hold 1 && fault $me replay_hold 1; }

settle() {
	fault $me replay_hold 0 && sync_host "$here" && sync_host "$there" &&
	    fault $me parking_hold 0
}

missed_race() { echo "the race has not happened: $*" >> "$tap_errors"; return 1; }

# The lagging host has applied every change, and its kernel has not got them all.
is_pending() {
	gov sync --state "$(state $me)" > /dev/null
	[ "$(metric $me govfs_replay_queue)" -gt 0 ] || missed_race "line ${BASH_LINENO[*]}"
}

is_parked() { [ "$(metric $me govfs_parked)" -gt 0 ]; }
is_parked_or_done() { is_parked || [ -e "$tmp/waiter.done" ]; }

# start COMMAND...: runs the command in the background
start() {
	rm -f "$tmp/waiter.done"
	{ "$@" || echo "exit code $?"; touch "$tmp/waiter.done"; } > "$tmp/waiter.out" 2>&1 &
}

# start_waiting COMMAND...: start, and return once the command waits for the replay
start_waiting() {
	start "$@"
	wait_for 5 is_parked_or_done
	is_parked || missed_race "$* has not waited: $(< "$tmp/waiter.out")"
}

# finish: releases the replay, and prints the command's output and any exit code other than 0
finish() {
	fault $me replay_hold 0
	wait_for 5 test -e "$tmp/waiter.done"
	settle
	cat "$tmp/waiter.out"
}

# Unlike mv(1), this makes only the one call.
rename() { python3 -c 'import os, sys; os.rename(*sys.argv[1:])' "$@"; }
