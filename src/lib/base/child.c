/*
 * child.c: see child.h.
 */
#include "config.h"

#include "base/child.h"

#include <sys/mman.h>
#include <sys/wait.h>

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/fullio.h"
#include "base/log.h"

/* One that is killed is gone in less, unless it waits for the daemon's own mount. */
#define DYING_MS 100

static void
on_child_closed(uv_handle_t *handle)
{
	struct child *c = container_of((uv_process_t *)handle, struct child, process);

	c->runs = false;
	if (c->ended != NULL)
		c->ended(c);
}

static void
on_child_exit(uv_process_t *process, int64_t status, int sig)
{
	struct child *c = container_of(process, struct child, process);

	c->code = sig != 0 ? 128 + sig : (int)status;
	uv_close((uv_handle_t *)process, on_child_closed);
}

/* The service manager is to hear the daemon alone.  free() the list. */
static char **
child_environment(char *const *more)
{
	size_t n = 1, at = 0;
	char **all;

	for (char *const *e = environ; *e != NULL; e++)
		n++;
	for (char *const *e = more; e != NULL && *e != NULL; e++)
		n++;
	all = calloc(n, sizeof(*all));
	assert(all != NULL);
	for (char *const *e = environ; *e != NULL; e++) {
		if (!slice_begins(slice_str(*e), "NOTIFY_SOCKET="))
			all[at++] = *e;
	}
	for (char *const *e = more; e != NULL && *e != NULL; e++)
		all[at++] = *e;
	return all;
}

/* Its input is a file in memory: there is no pipe to be fed. */
void
child_start(struct child *c, uv_loop_t *loop, const struct child_how *how)
{
	int input = memfd_create("input", MFD_CLOEXEC), err;
	uv_stdio_container_t stdio[3] = {
	    {.flags = input < 0 ? UV_IGNORE : UV_INHERIT_FD, .data.fd = input},
	    {.flags = UV_INHERIT_FD, .data.fd = how->output > 0 ? how->output : STDERR_FILENO},
	    {.flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO}};
	uv_process_options_t opt = {.exit_cb = on_child_exit, .file = how->argv[0],
	    .args = (char **)(uintptr_t)how->argv, .env = child_environment(how->more),
	    .cwd = "/", .flags = UV_PROCESS_DETACHED, .stdio_count = 3, .stdio = stdio};

	assert(!c->runs);
	(void)full_pwrite(input, how->input.ptr, how->input.len, 0);
	*c = (struct child){.runs = true, .ended = how->ended, .code = 127,
	    .until_ns = how->patience_s == 0 ? UINT64_MAX :
		clock_now_ns() + how->patience_s * NS_PER_S};
	err = uv_spawn(loop, &c->process, &opt);
	uv_unref((uv_handle_t *)&c->process);
	if (err != 0) {
		log_debug("govfsd: cannot run %s: %s", how->argv[0], uv_strerror(err));
		uv_close((uv_handle_t *)&c->process, on_child_closed);
	}
	free(opt.env);
	if (input >= 0)
		close(input);
}

static bool
child_lives(struct child *c)
{
	return c->runs && !uv_is_closing((uv_handle_t *)&c->process);
}

void
child_tick(struct child *c)
{
	if (child_lives(c) && clock_now_ns() > c->until_ns)
		(void)kill(-c->process.pid, SIGKILL);
}

void
child_kill(struct child *c)
{
	c->ended = NULL;
	if (!child_lives(c))
		return;
	(void)kill(-c->process.pid, SIGKILL);
	uv_close((uv_handle_t *)&c->process, on_child_closed);
	for (int i = 0; i < DYING_MS && waitpid(c->process.pid, NULL, WNOHANG) == 0; i++)
		(void)poll(NULL, 0, 1);
}

void
child_find(const char *name, char *ret, size_t size)
{
	static const char *const places[] = {"", "../bin/", "../sbin/"};
	char self[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", self, sizeof(self));

	while (n > 0 && self[n - 1] != '/')
		n--;
	for (size_t i = 0; n > 0 && i < sizeof(places) / sizeof(*places); i++) {
		if ((size_t)snprintf(ret, size, "%.*s%s%s", (int)n, self, places[i], name) < size &&
		    access(ret, X_OK) == 0)
			return;
	}
	snprintf(ret, size, "%s", name);
}
