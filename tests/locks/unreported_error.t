#!/usr/bin/env bash
# A commit that an unlock has started is refused.  The writer's next fsync reports that, even if a
# child has closed its copy of the descriptor meanwhile.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1

# Prints the results of two fsync calls.  The child is `gov thaw`.
sync_after_refusal() {
	python3 - "$(host 1)/config/data" <<-'PY'
	import contextlib, errno, fcntl, os, subprocess, sys
	path = sys.argv[1]
	def gov(*args):
	    subprocess.run(['gov', *args, path], check=True, stdout=subprocess.DEVNULL)
	def sync():
	    try:
	        return os.fsync(fd) or 'ok'
	    except OSError as e:
	        return errno.errorcode[e.errno]
	fd, lock = (os.open(name, os.O_RDWR | os.O_CREAT) for name in (path, path + '.lock'))
	os.write(fd, b'first')
	os.fsync(fd)
	fcntl.flock(lock, fcntl.LOCK_EX)
	os.pwrite(fd, b'F', 0)
	gov('freeze', '-m', 'test')
	with contextlib.suppress(OSError):
	    fcntl.flock(lock, fcntl.LOCK_UN)
	gov('thaw')
	os.pwrite(fd, b'I', 1)
	print(sync(), end=' ')
	os.pwrite(fd, b'G', 0)
	print(sync())
	PY
}
is "$(sync_after_refusal)" 'EROFS ok' 'the writer gets the error once'
is "$(< "$(host 1)/config/data")" GIrst 'and its next write is committed'

log=$(host 1)/config/log
echo old > "$log"
is "$(
	exec 3>> "$log" 4> "$log.lock"
	flock 4 && echo refused >&3 && gov freeze -m test "$log" > /dev/null
	exec 4>&-
	wait_for 5 flock -n "$log.lock" true
	gov thaw "$log" > /dev/null
	for line in 1 2 3; do
		env echo $line >&3
		printf %s $?
	done
)" 000 "a script's later commands succeed"
done_testing
