#!/usr/bin/env bash
# A commit that an unlock has started is refused.  The writer's next write in place, fsync or close
# reports that, even if a child has closed its copy of the descriptor meanwhile.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3
patient_up 1

# Prints the results of a write and of a later fsync.  The child is `gov thaw`.
sync_after_refusal() {
	python3 - "$(host 1)/config/data" <<-'PY'
	import contextlib, errno, fcntl, os, subprocess, sys
	path = sys.argv[1]
	def gov(*args):
	    subprocess.run(['gov', *args, path], check=True, stdout=subprocess.DEVNULL)
	def result(call, *args):
	    try:
	        call(fd, *args)
	        return 'ok'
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
	print(result(os.pwrite, b'I', 1), end=' ')
	os.pwrite(fd, b'G', 0)
	print(result(os.fsync))
	PY
}
is "$(sync_after_refusal)" 'EROFS ok' 'the writer gets the error once'
is "$(< "$(host 1)/config/data")" Girst 'and its next write is committed'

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

# inherited NAME COMMAND...: a writer that did not open the file runs the command after the
# refusal, and prints the result of its own close.  The thread that wrote has exited by then.
# With OPENER=closes, the opener keeps no copy of the descriptor.
cat > "$tmp/writer.py" <<'PY'
import errno, fcntl, os, subprocess, sys, threading
path = sys.argv[1]
def run(*args):
    subprocess.run(args, check=True, pass_fds=[3])
sys.stdin.read()
lock = os.open(path + '.lock', os.O_RDWR | os.O_CREAT)
fcntl.flock(lock, fcntl.LOCK_EX)
thread = threading.Thread(target=os.write, args=(3, b'refused\n'))
thread.start()
thread.join()
run('sh', '-c', 'gov freeze -m test "$0" > /dev/null', path)
os.close(lock)
run('flock', path + '.lock', 'true')
run('sh', '-c', 'gov thaw "$0" > /dev/null', path)
run(*sys.argv[2:])
try:
    print(os.close(3) or 'ok')
except OSError as e:
    print(errno.errorcode[e.errno])
PY
inherited() (
	file=$(host 1)/config/$1
	echo old > "$file"
	exec 3>> "$file"
	exec 4> >(exec python3 "$tmp/writer.py" "$file" "${@:2}")
	[ "${OPENER:-}" != closes ] || exec 3>&-
	exec 4>&-
	wait $!
)
is "$(inherited child true)" EROFS 'a writer that inherited the descriptor gets the error'
is "$(inherited reload "$GOV_SRC/examples/cluster" "$DIR" restart 1 | tail -n 1)" EROFS \
    'also after a reload'
is "$(OPENER=closes inherited closed sh -c 'env echo later >&3')" EROFS \
    "a child's last close succeeds, and leaves the error to the writer"
done_testing
