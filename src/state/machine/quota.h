/*
 * quota.h: sets and enforces the limits of the tree and of directories (LEVEL_QUOTA).
 *
 * The checks return 0 or a refusal, and are called before a handler changes anything.  A change
 * that does not increase usage always passes, even above a limit.
 */
#ifndef MACHINE_QUOTA_H
#define MACHINE_QUOTA_H

#include "machine/step.h"

int quota_set(struct machine_step *); /* the handler */

/* A quota of the tree, plus the reserve that this command may use. */
uint64_t quota_with_reserve(struct machine_step *, uint64_t quota);

/* The command creates an entry in its directory. */
int quota_may_create(struct machine_step *);
/* The command adds that many bytes to the file that it changes or creates. */
int quota_may_grow(struct machine_step *, uint64_t bytes);
/* `node` moves between directories, and takes the name of `replaced` (0: a free name). */
int quota_may_move(struct machine_step *, const struct attr *node, uint64_t from, uint64_t to,
    uint64_t replaced);

#endif
