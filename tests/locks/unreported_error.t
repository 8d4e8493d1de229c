#!/usr/bin/env bash
# A commit that an unlock has started is refused.  The writer's next fsync or close reports that,
# even if a child has closed its copy of the descriptor meanwhile.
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
# A reload by the script itself would close copies of its descriptor.
mkfifo "$tmp/reload" "$tmp/reloaded"
{ read -r < "$tmp/reload" && cluster restart 1 > /dev/null; echo > "$tmp/reloaded"; } &
is "$(
	exec 3>> "$log" 4> "$log.lock"
	flock 4 && echo refused >&3 && gov freeze -m test "$log" > /dev/null
	exec 4>&-
	wait_for 5 flock -n "$log.lock" true
	gov thaw "$log" > /dev/null
	for line in 1 2 3; do
		env echo $line >&3
		printf %s $?
		[ $line != 2 ] || { echo > "$tmp/reload" && read -r < "$tmp/reloaded"; }
	done
)" 000 "a script's later commands succeed, also after a reload"

# close_inherited NAME COMMAND...: prints the result of a close by a writer that did not open the
# file.  It runs the command after the refusal.
close_inherited() (
	exec 3>> "$(host 1)/config/$1"
	python3 - "$(host 1)/config/$1" "${@:2}" <<-'PY' || exit
	import errno, fcntl, os, subprocess, sys
	path = sys.argv[1]
	def run(*args):
	    subprocess.run(args, check=True, stdout=subprocess.DEVNULL)
	lock = os.open(path + '.lock', os.O_RDWR | os.O_CREAT)
	fcntl.flock(lock, fcntl.LOCK_EX)
	os.write(3, b'refused')
	run('gov', 'freeze', '-m', 'test', path)
	os.close(lock)
	run('flock', path + '.lock', 'true')
	run('gov', 'thaw', path)
	run(*sys.argv[2:])
	try:
	    print(os.close(3) or 'ok')
	except OSError as e:
	    print(errno.errorcode[e.errno])
	PY
	exec 3>&- # so bash does not replace itself with python3
)
for name in child reload; do echo old > "$(host 1)/config/$name"; done
is "$(close_inherited child true)" EROFS 'a writer that inherited the descriptor gets the error'
is "$(close_inherited reload "$GOV_SRC/examples/cluster" "$DIR" restart 1)" EROFS \
    'also after a reload'
done_testing
