/*
 * guard.h: run a command for as long as a lock surely lasts.
 *
 * Three processes.  The front is the one that was started: it passes on what is
 * sent to it, stops when the command is stopped, and exits as it does.  The guard
 * ends the command and all that it has started before somebody else can have the
 * lock.  It is a process of its own, since a shell may stop the front while the
 * lock runs out.  The command is its child.
 *
 * At a terminal the command belongs to the front's job, as under flock(1): so it
 * reads, is stopped and is interrupted as if it had been typed alone.
 */
#ifndef GOV_GUARD_H
#define GOV_GUARD_H

#include <stdint.h>

#define GUARD_STEPS_MAX 8

/* What ends the command: signals, each after so long a wait. */
struct guard_steps {
	unsigned n;
	int total_ms; /* of all waits */
	struct {
		int signal;
		uint64_t after_ms; /* since the first */
	} step[GUARD_STEPS_MAX];
};

/* lock_fd holds the lock of path; the command has it, too.  Returns what to exit
 * with. */
int guard_run(const char *path, int lock_fd, char **command,
    const struct guard_steps *);

#endif
