/*
 * busy_poll.c: polls for a reader's next request, because waking an idle core takes longer than
 * answering it.  An idle handle keeps the loop from sleeping, so timers and sockets are served.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <ctype.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/fullio.h"
#include "base/metric.h"
#include "mount/mount_internal.h"

enum { POLL_NS = 50000, MAX_PENALTY = 1000, POLLS_PER_CHECK = 4096 };

/* For each kind of request.  After a poll that finds nothing, `penalty' replies get none. */
static struct backoff { unsigned penalty, n_skips; } lookups, opens, reads, *answered, *polled;
static uv_idle_t idle;
static uint64_t end_ns;

/* In a cgroup of this process, or above it.  Without a quota, the file says "max" or "-1". */
static bool
has_cpu_quota(void)
{
	char text[8192] = "", path[LIMIT_PATH], first = 0, *rest = text;

	(void)full_load(AT_FDCWD, "/proc/self/cgroup", text, sizeof text - 1);
	for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
		const bool is_v1 = strstr(line, ":cpu:") != NULL || strstr(line, ":cpu,") != NULL;
		const char *group = is_v1 || line[0] == '0' ? strchr(line, '/') : NULL;

		for (int len = group != NULL ? (int)strlen(group) : -1; len >= 0; len--) {
			snprintf(path, sizeof path, "/sys/fs/cgroup%s%.*s/%s", is_v1 ? "/cpu" : "",
			    len, group, is_v1 ? "cpu.cfs_quota_us" : "cpu.max");
			if (strchr("/", group[len]) && full_load(AT_FDCWD, path, &first, 1) == 1 &&
			    isdigit((unsigned char)first))
				return true;
		}
	}
	return false;
}

/* A miss costs more than a hit earns, so polls that miss every other time stop too. */
static void
on_idle(uv_idle_t *handle)
{
	assert(polled != NULL && polled->n_skips == 0);
	if (clock_now_ns() < end_ns)
		return;
	polled->n_skips = polled->penalty = MIN(4 * polled->penalty + 1, MAX_PENALTY);
	uv_idle_stop(handle);
}

void
busy_poll_note(struct mount *m, const struct fuse_in_header *in)
{
	const uint32_t op = in->opcode;
	const bool is_reader = op == FUSE_LOOKUP || op == FUSE_OPEN || op == FUSE_READ;

	if (!m->conf.busy_polls || !is_reader || (pid_t)in->pid == replay_pid(m->replay))
		return;
	if (idle.loop != NULL && uv_is_active((uv_handle_t *)&idle) && uv_idle_stop(&idle) == 0)
		polled->penalty /= 2;
	answered = op == FUSE_LOOKUP ? &lookups : op == FUSE_OPEN ? &opens : &reads;
}

void
busy_poll_begin(struct mount *m)
{
	static unsigned n_tries;
	static bool has_quota;

	if (answered == NULL)
		return;
	polled = answered;
	answered = NULL;
	if (m->early != NULL || m->rq->pending != NULL || m->rq->n_parked > 0)
		return; /* a request waits for the network or the replay */
	if (polled->n_skips > 0) {
		polled->n_skips--;
		return;
	}
	if (n_tries++ % POLLS_PER_CHECK == 0) /* a quota can be set at any time */
		has_quota = has_cpu_quota();
	if (has_quota || (idle.loop == NULL && uv_idle_init(m->conf.loop, &idle) != 0))
		return;
	metric_add(METRIC_busy_polls, 1);
	end_ns = clock_now_ns() + POLL_NS;
	uv_idle_start(&idle, on_idle);
}
