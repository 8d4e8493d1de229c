/*
 * aside.c: what was this host before makes room.
 */
#include "config.h"

#include "govhosts/govhosts.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

/* Who listens there. */
pid_t
host_pid(const char *control)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	struct ucred peer = { 0 };
	socklen_t len = sizeof(peer);
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	snprintf(sun.sun_path, sizeof(sun.sun_path), "%s", control);
	if (fd == -1 || connect(fd, (struct sockaddr *)&sun, sizeof(sun)) != 0 ||
	    getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0)
		(void)gov_fail("%s: %s", control, strerror(errno));
	if (fd != -1)
		close(fd);
	return peer.pid;
}

int
host_end(const char *state, pid_t pid)
{
	if (pid <= 0) /* where we run it has no number */
		return gov_fail("the govfsd of %s runs outside of this container: "
		    "say it there", state);
	if (!gov_stop_host(state))
		(void)kill(pid, SIGTERM);
	for (int i = 0; i < 600; i++) {
		if (kill(pid, 0) != 0)
			return EXIT_OK;
		usleep(50000);
	}
	return gov_fail("govfsd, process %d, doesn't end", (int)pid);
}

int
host_wait(const struct gov_place *place, int seconds,
    bool (*is_so)(const json_t *status, const char *host), const char *host, const char *late)
{
	for (int i = 0; i < 20 * seconds; i++) {
		json_t *st = gov_request(place, json_pack("{s:s}", "request", "status"));
		bool done = st != NULL && is_so(st, host);

		json_decref(st);
		if (st == NULL || done)
			return done ? EXIT_OK : EXIT_FAILED;
		usleep(50000);
	}
	return gov_fail("%s %s", host, late);
}

int
host_put_aside(const char *path, char ret[PATH_MAX])
{
	for (int i = 1; i < 100; i++) {
		snprintf(ret, PATH_MAX, "%s.old-%d", path, i);
		if (access(ret, F_OK) == 0)
			continue;
		return rename(path, ret) == 0 ? EXIT_OK :
		    gov_fail("%s: %s", path, strerror(errno));
	}
	return gov_fail("%s.old-1 to 99 are there: remove some", path);
}
