/*
 * pending.h: what the pending timed rollbacks would change in the tree.
 *
 * A default backup stores no timers, so it stores the tree as those rollbacks would leave it.
 * Otherwise, a restore would make a temporary or unconfirmed change permanent.
 */
#ifndef BACKUP_PENDING_H
#define BACKUP_PENDING_H

#include "tree/trials.h"

/* One path that a rollback changes.  tree_trial_path_get() has its old content. */
struct pending_path {
	uint64_t rev; /* of the timed change */
	uint32_t idx;
	struct trial_node was;
	struct slice name; /* the last component of `path' */
	/* Of the paths that return: the next one in the same directory, and the first one below. */
	struct pending_path *next, *children;
	struct pending_path *older; /* the list of all, for pending_free() */
	char path[];
};

struct pending;

/* The transaction must be able to read history.  NULL: out of memory. */
struct pending *pending_read(struct store_txn *);
void pending_free(struct pending *); /* NULL is fine */
/* Does a rollback take this name from its node? */
bool pending_removes(const struct pending *, uint64_t dir, struct slice name);
/* NULL unless a rollback changes this node in place. */
const struct pending_path *pending_change(const struct pending *, uint64_t ino);
/* The paths that return to an existing directory, or, if `dir' is 0, to the returning directory
 * `parent'.  They are sorted by name.  Call it once for each directory. */
struct pending_path *pending_returning(const struct pending *, uint64_t dir,
    const struct pending_path *parent);

#endif
