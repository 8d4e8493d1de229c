/*
 * interrupted.c: a program that signals hit all the time, as the runtimes of
 * some languages do to their own threads, and timers, children and windows to
 * any.
 *
 *	interrupted DIR N [restart]
 *
 * Changes files in DIR N times by each call there is, under 1,000 signals a
 * second, with or without SA_RESTART.  No disk says EINTR to these, and programs
 * don't try again.  Prints what failed; exits with 1 if anything did, be it that
 * a file of its own was in its way, or not there after a success.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/xattr.h>
#include <unistd.h>

static volatile sig_atomic_t n_signals;
static unsigned n_failed;

static void
on_alarm(int number)
{
	n_signals++;
}

static int
must(const char *call, int ret)
{
	if (ret < 0 && n_failed++ < 20)
		printf("%s: %s\n", call, strerror(errno));
	return ret;
}
#define MUST(call) must(#call, (int)(call))

static void
change_names(const char *a, const char *b)
{
	struct stat st;

	MUST(mkdir(a, 0700));
	MUST(rename(a, b));
	MUST(rmdir(b));
	MUST(symlink("x", a));
	MUST(lstat(a, &st));
	MUST(unlink(a));
	MUST(mknod(a, S_IFREG | 0600, 0));
	MUST(link(a, b));
	MUST(unlink(a));
	MUST(rename(b, a));
	MUST(unlink(a));
}

static void
change_file(const char *dir, const char *a)
{
	char value[32];
	int fd = MUST(open(a, O_CREAT | O_EXCL | O_RDWR, 0600));

	MUST(flock(fd, LOCK_EX | LOCK_NB));
	MUST(write(fd, "one", 3));
	MUST(fsync(fd));
	MUST(flock(fd, LOCK_UN));
	MUST(write(fd, "two", 3));
	MUST(close(fd));
	fd = MUST(open(a, O_WRONLY | O_SYNC));
	MUST(write(fd, "three", 5));
	MUST(close(fd));
	MUST(chmod(a, 0640));
	MUST(chown(a, 1, 1));
	MUST(utimensat(AT_FDCWD, a, NULL, 0));
	MUST(truncate(a, 2));
	MUST(setxattr(a, "user.x", "y", 1, 0));
	MUST(removexattr(a, "user.x"));
	MUST(getxattr(dir, "gov.sync", value, sizeof value));
	fd = MUST(open(dir, O_RDONLY | O_DIRECTORY));
	MUST(close(fd));
	fd = MUST(open(a, O_RDONLY));
	MUST(read(fd, value, sizeof value));
	MUST(close(fd));
	MUST(unlink(a));
}

int
main(int argc, char **argv)
{
	struct sigaction action = {.sa_handler = on_alarm,
	    .sa_flags = argc > 3 ? SA_RESTART : 0};
	struct itimerval every = {{0, 1000}, {0, 1000}};
	unsigned n = argc > 2 ? (unsigned)atoi(argv[2]) : 0;
	char a[4096], b[4096];

	if (n == 0)
		return 2;
	snprintf(a, sizeof a, "%s/%d.a", argv[1], getpid());
	snprintf(b, sizeof b, "%s/%d.b", argv[1], getpid());
	sigaction(SIGALRM, &action, NULL);
	setitimer(ITIMER_REAL, &every, NULL);
	for (unsigned i = 0; i < n; i++) {
		change_names(a, b);
		change_file(argv[1], a);
	}
	printf("%u rounds, %d signals, %u calls failed\n", n, (int)n_signals,
	    n_failed);
	return n_failed > 0;
}
