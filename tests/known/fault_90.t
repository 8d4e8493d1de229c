#!/usr/bin/env bash
# W1: an open with O_CREAT of a name to which another host has moved a changed file.
# With -o local_paths, the open goes on when its wait for the held replay has timed out.  Other
# mounts reach the same state when the move is committed during the open's second path walk.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need getfattr inotifywait
patient_up 3 -o local_paths
choose_hosts
far=$there/config d=$here/config
as_nobody() { setpriv --reuid 65534 --regid 65534 --clear-groups "$@"; }

# append_during_move MODE NEW_MODE: prints the events and the content after nobody's append
append_during_move() {
	local watcher
	rm -f "$far/claimed" && echo 1 > "$far/queued" && chmod "$1" "$far/queued"
	settle && stat "$d/queued" > /dev/null
	: > "$tmp/errors"
	inotifywait -m -e create -e moved_to --format %e "$d" > "$tmp/events" 2> "$tmp/errors" &
	watcher=$!
	wait_for 5 grep -q established "$tmp/errors"
	hold_replay
	echo 2 >> "$far/queued" && chmod "$2" "$far/queued" && mv "$far/queued" "$far/claimed"
	is_pending
	fault "$me" parking_hold 0
	echo 3 | as_nobody tee -a "$d/claimed" > /dev/null
	is_pending && settle
	wait_for 5 grep -q MOVED_TO "$tmp/events"
	kill "$watcher"
	cat "$tmp/events" "$far/claimed" | xargs
}

chmod 777 "$far"
is "$(append_during_move 666 666)" 'MOVED_TO 1 2 3' 'W1: the append raises no IN_CREATE'
is "$(append_during_move 666 644 2> /dev/null)" 'MOVED_TO 1 2' 'S1: the committed mode can refuse it'
known_fault 90 "$(append_during_move 644 666)" 'CREATE MOVED_TO 1 2 3' 'MOVED_TO 1 2 3' \
    'W1: nor does it raise IN_CREATE if only the committed mode admits it'
is "$(find "$d" -name claimed -printf %f -o -name queued -printf %f)" claimed \
    'the workaround: a listing has the file once'

# The old name still shows the overwritten content, which the new name has never had.
rm -f "$far/claimed" && echo secret > "$far/queued" && chmod 666 "$far/queued"
settle && cat "$d/queued" > /dev/null
exec {log}>> "$d/queued"
hold_replay
echo public > "$far/queued" && mv "$far/queued" "$far/claimed" && is_pending
fault "$me" parking_hold 0
like "$(LC_ALL=C as_nobody sh -c "exec 3<> $d/claimed && cat - /dev/fd/3 <&3" 2>&1 | xargs)" \
    'public *Input/output error' 'S1: a writer of the new name cannot reopen the old content'
is "$(cat "$d/queued")" secret 'O3: an earlier writer does not change what the old name shows'
exec {log}>&-
is_pending && settle
done_testing
