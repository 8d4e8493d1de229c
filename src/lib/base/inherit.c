/*
 * inherit.c: descriptors that a process leaves to the next.
 */
#include "config.h"

#include "base/inherit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define FIRST 3 /* sd_listen_fds(3) */

static bool has; /* inherit_take() found one */

static void
take_fd(struct inherited *to, size_t n, const char *name, size_t len, int fd)
{
	(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
	for (size_t i = 0; i < n; i++)
		if (to[i].fd < 0 && strlen(to[i].name) == len &&
		    strncmp(to[i].name, name, len) == 0) {
			to[i].fd = fd;
			has = true;
			return;
		}
	(void)close(fd);
}

void
inherit_take(struct inherited *to, size_t n)
{
	const char *pid = getenv("LISTEN_PID"), *fds = getenv("LISTEN_FDS");
	const char *name = getenv("LISTEN_FDNAMES");
	size_t len;

	for (size_t i = 0; i < n; i++)
		to[i].fd = -1;
	if (pid != NULL && fds != NULL && name != NULL && atoi(pid) == getpid())
		for (int fd = FIRST; fd < FIRST + atoi(fds); fd++) {
			len = strcspn(name, ":");
			take_fd(to, n, name, len, fd);
			name += len + (name[len] == ':');
		}
	(void)unsetenv("LISTEN_PID");
	(void)unsetenv("LISTEN_FDS");
	(void)unsetenv("LISTEN_FDNAMES");
}

bool
inherit_has(void)
{
	return has;
}

int
inherit_exec(const char *path, char **argv, const struct inherited *from,
    size_t n)
{
	char pid[16], count[24], names[256] = "";
	int high[n], n_fds = 0;

	/* Out of each other's way first. */
	for (size_t i = 0; i < n; i++) {
		high[i] = from[i].fd < 0 ? -1 :
		    fcntl(from[i].fd, F_DUPFD_CLOEXEC, FIRST + (int)n);
		if (high[i] < 0 && from[i].fd >= 0)
			return -errno;
	}
	for (size_t i = 0; i < n; i++) {
		if (high[i] < 0)
			continue;
		if (dup2(high[i], FIRST + n_fds) < 0)
			return -errno;
		snprintf(names + strlen(names), sizeof names - strlen(names),
		    "%s%s", n_fds++ == 0 ? "" : ":", from[i].name);
	}
	snprintf(pid, sizeof pid, "%d", (int)getpid());
	snprintf(count, sizeof count, "%d", n_fds);
	if (setenv("LISTEN_PID", pid, 1) != 0 ||
	    setenv("LISTEN_FDS", count, 1) != 0 ||
	    setenv("LISTEN_FDNAMES", names, 1) != 0)
		return -errno;
	(void)execv(path, argv);
	return -errno;
}

void
inherit_most_descriptors(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
		return;
	limit.rlim_cur = limit.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &limit);
}
