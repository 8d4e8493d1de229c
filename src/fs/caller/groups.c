/*
 * groups.c: the supplementary groups of a request's thread.
 *
 * FUSE does not send them, and only /proc/TID/status has them.  They cannot be remembered: Linux
 * reports no setgroups(2), and even a thread without capabilities can call it after entering a
 * user namespace.  So the file is read each time, but it stays open.  A read formats the thread's
 * current credentials, and fails once the thread has ended, even if its ID is reused.
 */
#include "config.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "caller/caller_internal.h"

/* A group takes up to ten digits and a space; the other lines fit into the rest. */
#define STATUS_BYTES (NGROUPS_MAX * 11 + 16384)
/* The kernel keeps a buffer of the text's size for an open file. */
#define STATUS_BYTES_KEPT 16384

static void
close_status(struct status_file *file)
{
	if (file->tid != 0)
		(void)close(file->fd);
	file->tid = 0;
}

/* Valid until the next call; empty if the thread has ended. */
static const char *
read_status(struct callers *all, pid_t tid)
{
	static char text[STATUS_BYTES];
	struct status_file *file = &all->statuses[(unsigned)tid % N_CALLERS];
	ssize_t len = file->tid == tid ? pread(file->fd, text, sizeof(text) - 1, 0) : -1;

	if (len <= 0) {
		close_status(file);
		file->fd = proc_open(tid, "status");
		if (file->fd < 0)
			return "";
		file->tid = tid;
		len = read(file->fd, text, sizeof(text) - 1);
	}
	if (len <= 0 || len > STATUS_BYTES_KEPT)
		close_status(file);
	text[len > 0 ? len : 0] = '\0';
	return text;
}

unsigned
caller_groups(struct callers *all, pid_t tid, gid_t ret[NGROUPS_MAX])
{
	static const char key[] = "\nGroups:\t";
	const char *at = tid > 0 ? strstr(read_status(all, tid), key) : NULL;
	unsigned n = 0;
	char *end;

	if (at == NULL)
		return 0;
	for (at += strlen(key); n < NGROUPS_MAX && *at >= '0' && *at <= '9'; at = end) {
		ret[n++] = (gid_t)strtoul(at, &end, 10);
		end += *end == ' ';
	}
	return n;
}

void
groups_stop(struct callers *all)
{
	for (unsigned i = 0; i < N_CALLERS; i++)
		close_status(&all->statuses[i]);
}
