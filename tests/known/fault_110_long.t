#!/usr/bin/env bash
# F2: root gives a file to a group while it overwrites it, and its child reads it as a member.
#
# The child is shown the new group, and an unrelated process the old one.  The kernel has one copy
# of the attributes, and of two concurrent answers it keeps the one that it handles first.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need chrt python3 setfattr
chrt -f 1 true || skip_all 'nobody may have SCHED_FIFO here'
patient_up 1
mkdir "$(host 1)/config/d"
wait_for 5 setfattr -n gov.check -v json "$(host 1)/config/d"

# childs_open before|during [fsync]: prints the content or the error; the first word says when an
# unrelated process calls stat(2)
childs_open() {
	python3 - "$(host 1)/config/d" "$(cluster pid 1)" "$@" <<-'PY'
	import errno, os, signal, sys, time
	from pathlib import Path
	top, daemon, when, *syncs = sys.argv[1:]
	path = 'f'
	USER, GROUP = 47002, 47009

	def await_text(pid, file, text):
	    deadline = time.monotonic() + 100
	    while text not in Path(f'/proc/{pid}/{file}').read_text():
	        assert time.monotonic() < deadline, f'no {text} in {file}'
	        time.sleep(0.01)

	def fork(function):
	    if pid := os.fork():
	        return pid
	    function()
	    os._exit(0)

	def pause():
	    os.kill(os.getpid(), signal.SIGSTOP)

	def stat():
	    os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))  # its answer is handled first
	    pause()
	    os.stat(path)

	def read_as_member():
	    os.setgroups([GROUP])
	    os.setgid(USER)
	    os.setuid(USER)
	    os.stat('.')  # caches the directory's ACL, so that the open first asks about the file
	    os.write(report, b'%d' % os.getpid())
	    pause()
	    try:
	        print(Path(path).read_text(), flush=True)
	    except OSError as e:
	        print(errno.errorcode[e.errno], flush=True)

	def overwrite():
	    fd = os.open(path, os.O_WRONLY | os.O_TRUNC)
	    os.write(fd, b'11')
	    os.fchown(fd, -1, GROUP)
	    if syncs:
	        os.fsync(fd)
	    os.waitpid(fork(read_as_member), 0)
	    os.close(fd)

	os.chdir(top)
	Path(path).write_text('99')
	os.chown(path, 0, 0)
	os.chmod(path, 0o640)
	os.getxattr(path, 'gov.sync')
	os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])
	reports, report = os.pipe()
	outsider, writer = fork(stat), fork(overwrite)
	os.close(report)
	child = int(os.read(reports, 99))
	for pid in outsider, child:
	    await_text(pid, 'status', 'stopped')
	if when == 'before':
	    os.kill(outsider, signal.SIGCONT)
	    await_text(outsider, 'status', 'zombie')
	    os.kill(child, signal.SIGCONT)
	else:
	    os.kill(int(daemon), signal.SIGSTOP)
	    try:
	        await_text(daemon, 'status', 'stopped')
	        for pid in outsider, child:
	            os.kill(pid, signal.SIGCONT)
	            await_text(pid, 'wchan', 'request_wait_answer')
	    finally:
	        os.kill(int(daemon), signal.SIGCONT)
	for pid in outsider, writer:
	    os.waitpid(pid, 0)
	PY
}

is "$(childs_open before)" 11 'the new group may read the file after the stat of another process'
known_fault 110 "$(childs_open during)" EACCES 11 'and during that stat'
is "$(childs_open during fsync)" 11 'the workaround: after an fsync, it may'
done_testing
