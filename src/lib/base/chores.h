/*
 * chores.h: what users ask for and takes a while is done by threads, in turns.
 *
 * There are a few threads, and each user has one of them at a time: who asks for much
 * waits for himself, and the next one for no more than a chore or two.  So none may take
 * longer than some milliseconds: what does comes as several, one after the other.
 */
#ifndef BASE_CHORES_H
#define BASE_CHORES_H

#include <stdint.h>

#include "base/limits.h"
#include "base/worker.h"

/* Embedded by who has it to do; his again when done() is called, which is once. */
struct chore {
	uint32_t uid; /* who has asked for it */
	/* On the loop, when its turn has come: what it needs for work(), which is on a
	 * thread.  done() is on the loop. */
	void (*begin)(struct chore *);
	void (*work)(struct chore *);
	void (*done)(struct chore *);
	/* The rest is chores.c's. */
	struct chore *next;
};

struct chore_hand {
	struct worker worker;
	struct chore *chore; /* under way; NULL: nothing is */
	struct chores *chores;
};

struct chores {
	struct chore *waiting; /* a user's in the order in which they came */
	struct chore_hand hands[LIMIT_CHORES];
	unsigned n_hands; /* there are */
	void (*closed)(void *);
	void *closed_arg;
};

int chores_open(struct chores *, uv_loop_t *); /* -errno: there is nothing to close */
void chores_add(struct chores *, struct chore *);
/* Nothing is added any more.  closed() when all is done. */
void chores_close(struct chores *, void (*closed)(void *), void *arg);

#endif
