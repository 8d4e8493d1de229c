#!/usr/bin/env bash
# Two processes have one lock owner through CLONE_FILES.  The first one's death frees no range.
. "${GOV_SRC:-$(dirname "$0")/../..}/tests/lib.sh"
need_mounts
need python3 cc
make_tmp
patient_up 1

cc -o "$tmp/holder" -x c - <<'C' || bail_out 'cc has failed'
#define _GNU_SOURCE
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <unistd.h>
static int fd, locked[2];
static char byte, stack[65536] __attribute__((aligned(16)));
static int lock(void) { return fcntl(fd, F_SETLK, &(struct flock){.l_type = F_RDLCK}); }
static int survive(void *unused)
{
	byte = lock() != 0 || read(fd, &byte, 1) != 1;
	return write(locked[1], &byte, 1) != 1 || read(0, &byte, 1) != 0;
}
int main(int argc, char **argv)
{
	fd = open(argv[1], argv[2][1] == 'w' ? O_RDWR : O_RDONLY);
	if (lock() != 0 || pipe(locked) != 0)
		return 1;
	clone(survive, stack + sizeof stack, CLONE_FILES | SIGCHLD, NULL);
	return read(locked[0], &byte, 1) != 1 || byte != 0;
}
C

# range_state ro|rw: after the first process has exited, while the second lives
range_state() {
	echo text > "$(host 1)/config/$1"
	python3 - "$tmp/holder" "$(host 1)/config/$1" "$1" <<-'PY'
	import fcntl, os, subprocess, sys
	holder = subprocess.Popen(sys.argv[1:], stdin=subprocess.PIPE)
	assert holder.wait() == 0
	os.mkdir(sys.argv[2] + '.after')  # govfsd has heard of the death by then
	try:
	    fcntl.lockf(os.open(sys.argv[2], os.O_WRONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
	    print('free')
	except BlockingIOError:
	    print('held')
	PY
}
is "$(range_state ro)" held 'L1: a live process keeps its range'
is "$(range_state rw)" held 'L1: also if the file is open for writing'
done_testing
