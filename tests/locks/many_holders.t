#!/usr/bin/env bash
# L3: about as many lock holders as govfsd may have descriptors get their locks, and the host keeps
# working.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need flock perl prlimit
patient_up 1
A=$(host 1) n=1000
prlimit --pid "$(cluster pid 1)" --nofile=1024:1024

# The holders end when their parent does.
# shellcheck disable=SC2016 # Perl expands these variables
perl -e 'use Fcntl ":flock";
	my ($locks, $n, $n_held) = (@ARGV, 0);
	pipe(RESULTS, RESULT) && pipe(END_OF_PARENT, PARENT) or die;
	for my $i (1 .. $n) {
		if (!fork) {
			close PARENT;
			syswrite RESULT, open(F, "+>>", "$locks/job$i") && flock(F, LOCK_EX) ? 1 : 0;
			sysread END_OF_PARENT, my $byte, 1;
			exit;
		}
		next if $i % 20;
		for (1 .. 20) { sysread RESULTS, my $result, 1; $n_held += $result }
	}
	syswrite STDOUT, $n_held;
	sleep' "$A/locks" $n > "$tmp/held" &
parent=$!
wait_for 30 test -s "$tmp/held"
is "$(< "$tmp/held")" $n "$n processes hold a lock each"
# The caches of files in /proc can grow to 768 descriptors, depending on timing.
ok 'the holders leave room for those caches and the log' \
    test "$(find "/proc/$(cluster pid 1)/fd" -lname '*pidfd*' | wc -l)" -le 160
ok 'the control socket answers' gov status --state "$(state 1)" > /dev/null
fill_segments() {
	for _ in $(seq 20); do
		dd if=/dev/urandom of="$A/config/big" bs=900k count=1 conv=fsync status=none || return
	done
}
ok 'the log opens new segments' fill_segments

# This parent never reaps its child.
python3 -c 'import os, signal, sys
if os.fork() == 0:
    fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
    os.fsync(fd)
    os.setxattr(fd, "gov.lifetime", b"process")
    os.close(fd)
    print(os.getpid(), flush=True)
signal.pause()' "$A/config/service" > "$tmp/child" &
idle_parent=$!
wait_for 3 test -s "$tmp/child"
ok 'one more process registers an ephemeral file' test -e "$A/config/service"
kill "$(< "$tmp/child")"
ok 'T5: the file ends with that process, before its parent reaps it' \
    wait_for 1 test ! -e "$A/config/service"

# The new process opens the file before govfsd has polled the old one.
n_unregistered() {
	python3 - "$A/config/restarted" <<-'PY'
	import os, sys, time
	def start():
	    registered, tell = os.pipe()
	    pid = os.fork()
	    if pid == 0:
	        fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
	        os.fsync(fd)
	        os.setxattr(fd, 'gov.lifetime', b'process')
	        os.write(fd, b'up')
	        os.close(fd)
	        os.write(tell, b'1')
	        time.sleep(900)
	    os.close(tell)
	    assert os.read(registered, 1)
	    return pid
	def stop(pid):
	    os.kill(pid, 9)
	    os.waitpid(pid, 0)
	n, service = 0, start()
	for _ in range(4):
	    stop(service)
	    service = start()
	    time.sleep(0.6)  # two polls
	    n += not os.path.exists(sys.argv[1])
	stop(service)
	print(n)
	PY
}
is "$(n_unregistered)" 0 'T5: a service that restarts at once keeps its registration'

kill $parent $idle_parent
ok 'L3: the lock of a holder without a descriptor ends with it' flock -w 100 "$A/locks/job$n" true
done_testing
