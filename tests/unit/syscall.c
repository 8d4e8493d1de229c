/*
 * syscall.c: caller_syscall() on real threads, which sleep in a call, run, or work for io_uring.
 */
#include "config.h"

#include <dirent.h>
#include <fcntl.h>
#include <liburing.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "caller/caller.h"
#include "tests/tap.h"

static char fifo[4096];

static void
open_fifo(void)
{
	(void)open(fifo, O_RDONLY);
}

static void
sleep_in_pause(void)
{
	pause();
}

static void
spin(void)
{
	for (volatile bool always = true; always;)
		continue;
}

static pid_t
start(void (*run)(void))
{
	const pid_t child = fork();

	if (child == 0) {
		run();
		_exit(0);
	}
	return child;
}

static void
await_sleep(pid_t tid)
{
	while (caller_runnable(tid))
		usleep(1000);
}

static void
stop(pid_t child)
{
	kill(child, SIGKILL);
	waitpid(child, NULL, 0);
}

/* A new process can sleep in a page fault before it reaches its call. */
static bool
reaches(void (*run)(void), enum caller_syscall wanted)
{
	const pid_t child = start(run);
	bool found = false;

	for (unsigned i = 0; i < 30000 && !found; i++, usleep(1000))
		found = caller_syscall(child) == wanted;
	stop(child);
	return found;
}

/* This process has no other thread. */
static pid_t
find_worker(void)
{
	DIR *tasks = opendir("/proc/self/task");
	pid_t worker = 0;

	for (const struct dirent *e; tasks != NULL && (e = readdir(tasks)) != NULL;) {
		const pid_t tid = (pid_t)strtol(e->d_name, NULL, 10);

		if (tid != 0 && tid != getpid())
			worker = tid;
	}
	if (tasks != NULL)
		closedir(tasks);
	return worker;
}

static void
check_uring_worker(void)
{
	struct io_uring_sqe *sqe;
	struct io_uring ring;
	pid_t worker;

	if (io_uring_queue_init(2, &ring, 0) != 0) {
		pass("# SKIP this kernel has no io_uring");
		return;
	}
	sqe = io_uring_get_sqe(&ring);
	io_uring_prep_openat(sqe, AT_FDCWD, fifo, O_RDONLY, 0);
	sqe->flags |= IOSQE_ASYNC;
	io_uring_submit(&ring);
	worker = find_worker();
	if (worker == 0) {
		pass("# SKIP io_uring's workers are not threads on this kernel");
	} else {
		await_sleep(worker);
		is_int(caller_syscall(worker), SYSCALL_UNKNOWN, "a worker of io_uring is unknown");
	}
	io_uring_queue_exit(&ring);
}

int
main(void)
{
	const char *tmp = getenv("TMPDIR");
	pid_t child;

	snprintf(fifo, sizeof fifo, "%s/govtest.syscall.%d", tmp != NULL ? tmp : "/tmp", getpid());
	if (mkfifo(fifo, 0600) != 0)
		return 1;
	ok(reaches(open_fifo, SYSCALL_OPEN), "a thread in open(2) is recognized");
	ok(reaches(sleep_in_pause, SYSCALL_OTHER), "so is a thread in another call");
	ok(reaches(spin, SYSCALL_UNKNOWN), "the wait for a thread that never sleeps ends");
	child = start(sleep_in_pause);
	stop(child);
	is_int(caller_syscall(child), SYSCALL_UNKNOWN, "a thread that has ended is unknown");
	is_int(caller_syscall(0), SYSCALL_UNKNOWN, "so is one in another PID namespace");
	check_uring_worker();
	unlink(fifo);
	return done_testing();
}
