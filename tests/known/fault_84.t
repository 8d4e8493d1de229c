#!/usr/bin/env bash
# F14: openat2(2) for writing, on a file that another host has moved, while a link is switched.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
. "$GOV_SRC/tests/files/held_replay.sh"
need_mounts
need python3 getfattr
patient_up 3
choose_hosts
far=$there/config d=$here/config

append_by_openat2() {
	python3 - "$1" <<-'PY'
	import ctypes, errno, os, struct, sys
	how = struct.pack('QQQ', os.O_WRONLY | os.O_APPEND, 0, 0)
	openat2, at_fdcwd = 437, -100
	fd = ctypes.CDLL(None, use_errno=True).syscall(
	    openat2, at_fdcwd, os.fsencode(sys.argv[1]), how, ctypes.c_size_t(len(how)))
	print('ok' if fd >= 0 else errno.errorcode[ctypes.get_errno()])
	PY
}

mkdir "$far/new" && echo old > "$far/job" && ln -s v1 "$far/current"
settle && stat "$d"/{new,job,current} > /dev/null
hold_replay
echo new > "$far/job" && mv "$far/job" "$far/new/job" && is_pending
start_waiting append_by_openat2 "$d/new/job"
ln -s v2 "$far/next" && mv -T "$far/next" "$far/current" && is_pending
known_fault 84 "$(finish)" ESTALE ok 'the call opens the moved file'
is "$(append_by_openat2 "$d/new/job")" ok 'the workaround: the repeated call opens it'
done_testing
