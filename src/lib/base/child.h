/*
 * child.h: a program that the daemon runs, and never waits for.
 *
 * It has a process group of its own, which ends with it when it is killed; its standard
 * error is the daemon's log.  It doesn't keep the loop running.
 */
#ifndef BASE_CHILD_H
#define BASE_CHILD_H

#include <uv.h>

#include "base/slice.h"

/* Zeroed before its first run. */
struct child {
	uv_process_t process;
	bool runs;	/* or its end hasn't been told */
	int code;	/* of its last run: as a shell's $? */
	uint64_t until_ns;
	void (*ended)(struct child *);
};

struct child_how {
	const char *const *argv; /* the first is looked for in PATH */
	char *const *more;	 /* NAME=value beside the daemon's environment; or NULL */
	struct slice input;
	int output;		 /* for its standard output; 0 or less: the log */
	unsigned patience_s;	 /* then it is killed; 0: never */
	void (*ended)(struct child *); /* once, later; also where it couldn't begin: 127 */
};

void child_start(struct child *, uv_loop_t *, const struct child_how *);
void child_tick(struct child *); /* now and then */
/* For good, as before exec(3), which would leave it to nobody: ended() isn't called. */
void child_kill(struct child *);

/* A program of govfs: beside the one that runs, or in bin or sbin next to that, or else its
 * name alone, for PATH. */
void child_find(const char *name, char *ret, size_t size);

#endif
