/*
 * ancestry.c: see ancestry.h.
 */
#include "config.h"

#include "base/ancestry.h"

#include <sys/param.h>

#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/reader.h"

/* The fields follow the list of groups.  A process with hundreds of groups counts as unreadable. */
enum { STATUS_BYTES = 8192 };

struct process_status {
	pid_t parent, group; /* 0: outside the daemon's PID namespace */
	bool controls_jobs;
};

static bool
status_field(const char *text, const char *key, int base, uint64_t *ret)
{
	const char *at = strstr(text, key);
	char *end;

	if (at == NULL)
		return false;
	*ret = strtoull(at + strlen(key), &end, base);
	return *end != '\0'; /* otherwise the number may be cut off */
}

static bool
parse_status(pid_t pid, const char *text, struct process_status *ret)
{
	/* POSIX has a shell with job control ignore these signals. */
	const uint64_t stops = 1 << (SIGTSTP - 1) | 1 << (SIGTTIN - 1) | 1 << (SIGTTOU - 1);
	uint64_t parent, group, ignored;

	if (!status_field(text, "\nPPid:", 10, &parent) ||
	    !status_field(text, "\nNSpgid:", 10, &group) ||
	    !status_field(text, "\nSigIgn:", 16, &ignored))
		return false;
	*ret = (struct process_status){(pid_t)parent, (pid_t)group,
	    .controls_jobs = (pid_t)group == pid && (ignored & stops) == stops};
	return true;
}

/* Unlike /proc/PID/stat, this file can be read while the process waits for govfs in exec(2). */
static bool
read_status(pid_t pid, struct process_status *ret)
{
	char text[STATUS_BYTES];
	ssize_t n;
	int fd;

	if (pid <= 0)
		return false;
	snprintf(text, sizeof(text), "/proc/%d/status", (int)pid);
	fd = open(text, O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		return false;
	n = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[MAX(n, 0)] = '\0';
	return parse_status(pid, text, ret);
}

void
ancestry_read(pid_t pid, const char *status, struct ancestry *ret)
{
	struct process_status s;
	pid_t group;

	*ret = (struct ancestry){.is_recorded = true};
	if ((status == NULL || !parse_status(pid, status, &s)) && !read_status(pid, &s))
		return;
	group = s.group;
	do {
		if (s.controls_jobs)
			return;
		ret->pids[ret->n++] = (uint32_t)pid;
		if (pid == group || group == 0)
			return;
		pid = s.parent;
	} while (ret->n < ANCESTRY_PIDS - 1 && read_status(pid, &s) && s.group == group);
	ret->pids[ret->n++] = (uint32_t)group;
}

void
ancestry_set_lag(struct ancestry *a, uint64_t lag_ns)
{
	a->is_recorded = true;
	a->lag_ms = (uint16_t)MIN(lag_ns / NS_PER_MS, UINT16_MAX);
}

static bool
has_pid(const uint32_t *pids, unsigned n, uint32_t pid)
{
	while (n > 0 && pids[n - 1] != pid)
		n--;
	return n > 0;
}

bool
ancestry_has(const struct ancestry *a, uint32_t pid)
{
	return has_pid(a->pids, a->n, pid);
}

void
ancestry_encode(struct buf *b, const struct ancestry *a)
{
	assert(a->is_recorded && a->n <= ANCESTRY_PIDS);
	buf_u16(b, a->lag_ms);
	buf_u8(b, a->n);
	for (unsigned i = 0; i < a->n; i++)
		buf_u32(b, a->pids[i]);
}

void
ancestry_decode(struct reader *r, struct ancestry *ret)
{
	*ret = (struct ancestry){.is_recorded = true};
	ret->lag_ms = reader_u16(r);
	ret->n = reader_u8(r);
	if (ret->n > ANCESTRY_PIDS) {
		ret->n = 0;
		reader_fail(r);
	}
	for (unsigned i = 0; i < ret->n; i++)
		ret->pids[i] = reader_u32(r);
}

void
ancestors_read(pid_t pid, struct ancestors *ret)
{
	struct process_status s;

	for (ret->n = 0; ret->n + 2 <= ANCESTORS_PIDS && read_status(pid, &s); pid = s.parent) {
		ret->pids[ret->n++] = (uint32_t)pid;
		ret->pids[ret->n++] = (uint32_t)s.group;
	}
}

bool
ancestors_has(const struct ancestors *l, uint32_t pid)
{
	return has_pid(l->pids, l->n, pid);
}
