/*
 * rebase.h: adapts an encoded change set to later changes of the same files.
 */
#ifndef CHANGES_REBASE_H
#define CHANGES_REBASE_H

#include "changes/items.h"

#define REBASE_PRECONDITION_TEXT \
	"a change with preconditions cannot be merged; repeat the command that proposed it"

struct rebase {
	struct items_origin then, now; /* the tree that the change set was made for, and today's */
	bool merges;		       /* false: every file that has changed is a conflict */
	/* has_markers: the item's content now has conflict markers; otherwise it is unchanged. */
	void (*on_conflict)(void *arg, const char *path, const char *text, bool has_markers);
	void *arg;
};

/*
 * Appends all items to `ret', which the caller checks for overflow.  Returns the number of
 * conflicts, or -ENOTSUP if the change set has a precondition, which would be lost.
 */
int rebase_items(const struct rebase *, struct slice items, struct buf *ret);

#endif
