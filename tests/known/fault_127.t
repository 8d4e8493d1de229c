#!/usr/bin/env bash
# The state machine can undo only the latest grant of a lock's owner.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 2
A=$(host 1)/config B=$(host 2)/config
has_parked() { [ "$(metric 1 govfs_parked)" = "$1" ]; }
# Replaces this subshell with a request for ten bytes through the standard input's open file.
exec_lock() { # F_OFD_SETLK|F_OFD_SETLKW START
	exec python3 -c 'import fcntl, struct, sys
fcntl.fcntl(0, getattr(fcntl, sys.argv[1]), struct.pack("hhqqi4x", fcntl.F_WRLCK, 0,
            int(sys.argv[2]), 10, 0))' "$@" 2> /dev/null
}
can_lock() { (exec_lock F_OFD_SETLK 0) <> "$1"; }

# The first process asks through descriptor 7, and is killed while both grants wait for the replay.
range_state() ( # NAME SECOND_DESCRIPTOR
	: > "$B/$1" && sync_host "$A"
	exec 7<> "$A/$1" 8<> "$A/$1"
	lag 1 && mkdir "$B/$1.change"
	exec_lock F_OFD_SETLKW 0 <&7 & first=$!
	wait_for 10 has_parked 1
	exec_lock F_OFD_SETLKW 20 <&"$2" & second=$!
	wait_for 10 has_parked 2
	{ kill -KILL $first && wait $first; } 2> /dev/null
	wait_for 10 has_parked 1
	end_lag 1
	wait $second && mkdir "$A/$1.after" || exit
	can_lock "$B/$1" && echo free || echo held
)
known_fault 127 "$(range_state shared 7)" held free 'an interrupted request leaves no lock'
ok 'the close frees the range' wait_for 10 can_lock "$B/shared"
is "$(range_state separate 8)" free 'a request through another open file does no harm'
done_testing
