#!/usr/bin/env bash
# govfsd cannot tell an open through /proc from an open by a path that has just been deleted.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1

# read_deleted reopen|dup
read_deleted() {
	python3 - "$(host 1)/config/f" "$1" <<-'PY'
	import errno, os, sys
	path, how = sys.argv[1:]
	fd = os.open(path, os.O_RDWR | os.O_CREAT | os.O_TRUNC)
	os.unlink(path)
	os.write(fd, b'new')
	try:
	    other = os.dup(fd) if how == 'dup' else os.open(f'/proc/self/fd/{fd}', os.O_RDONLY)
	    print(os.pread(other, 9, 0).decode())
	except OSError as e:
	    print(errno.errorcode[e.errno])
	PY
}
known_fault 115 "$(read_deleted reopen)" ENOENT new 'a deleted new file opens through /proc'
is "$(read_deleted dup)" new 'the workaround: copy the descriptor'
done_testing
