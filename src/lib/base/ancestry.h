/*
 * ancestry.h: which processes made a commit, so that an undo can tell one job from the next.
 *
 * Commits of one host whose ancestries share a process ID belong to one job.  The IDs are those
 * of the daemon's PID namespace, and mean nothing on another host.
 */
#ifndef BASE_ANCESTRY_H
#define BASE_ANCESTRY_H

#include <sys/types.h>

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct reader;

enum { ANCESTRY_PIDS = 5, ANCESTORS_PIDS = 128 };

/* Zeroed: not recorded, as before LEVEL_ANCESTRY, and for gateways. */
struct ancestry {
	bool is_recorded;
	uint8_t n;	 /* 0: an interactive shell, a remote client, or hidden in /proc */
	uint16_t lag_ms; /* how long the host's previous commit took */
	uint32_t pids[ANCESTRY_PIDS];
};

/* All ancestors of a process, the process itself, and their process groups. */
struct ancestors {
	unsigned n;
	uint32_t pids[ANCESTORS_PIDS];
};

/* The process, its nearest ancestors in its process group, and that group.  An interactive shell
 * is left out, because it outlasts the commands that it runs.  `status' is the text of
 * /proc/PID/status, or NULL if the caller has not read it.  Never waits for a process. */
void ancestry_read(pid_t, const char *status, struct ancestry *ret);
/* A longer lag than the field can hold is recorded as the maximum. */
void ancestry_set_lag(struct ancestry *, uint64_t lag_ns);
bool ancestry_has(const struct ancestry *, uint32_t pid);

/* Only for a recorded ancestry.  Invalid bytes make the reader fail. */
void ancestry_encode(struct buf *, const struct ancestry *);
void ancestry_decode(struct reader *, struct ancestry *ret);

void ancestors_read(pid_t, struct ancestors *ret); /* empty for process ID 0 */
bool ancestors_has(const struct ancestors *, uint32_t pid);

#endif
