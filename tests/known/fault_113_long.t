#!/usr/bin/env bash
# The kernel repeats a path lookup only once, so a name that changes twice can fail the call.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr
patient_up 3
choose_hosts
far=$there/config d=$here/config

exchange() {
	python3 - "$@" <<-'PY'
	import ctypes, errno, os, sys
	libc, (a, b) = ctypes.CDLL(None, use_errno=True), map(os.fsencode, sys.argv[1:])
	AT_FDCWD, RENAME_EXCHANGE = -100, 2
	failed = libc.renameat2(AT_FDCWD, a, AT_FDCWD, b, RENAME_EXCHANGE)
	print(errno.errorcode[ctypes.get_errno()] if failed else 'ok')
	PY
}
has_proposed() { [ "$(metric "$me" govfs_commands_proposed)" -gt "$1" ]; }
contents() { cat "$1"/{mine,shared,theirs} | xargs; }

for name in mine shared theirs; do echo "$name" > "$far/$name"; done
settle && contents "$d" > /dev/null

# The first attempt meets the first change, and the second lookup waits for its replay.
hold_replay
exchange "$far/theirs" "$far/shared" > /dev/null && is_pending
start_waiting exchange "$d/mine" "$d/shared"

# This host applies the second change only after it has sent the second attempt.
fault "$me" apply_slices -1
exchange "$far/theirs" "$far/shared" > /dev/null
proposed=$(metric "$me" govfs_commands_proposed)
fault "$me" replay_hold 0
wait_for 5 has_proposed "$proposed" || missed_race 'there is no second attempt'
fault "$me" apply_slices 0

known_fault 113 "$(finish)" ENOTEMPTY ok 'the exchange of two files succeeds'
is "$(contents "$far")" 'mine shared theirs' 'the failed call has changed nothing'
is "$(exchange "$d/mine" "$d/shared")" ok 'the workaround: repeat the call'
settle
is "$(contents "$far")" 'shared mine theirs' 'no file is lost'
done_testing
