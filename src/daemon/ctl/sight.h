/*
 * sight.h: which places a client of the control socket may look at.
 *
 * What was done to a name is for who could list its directory then, and may now: what has
 * been closed since is closed for its past, too, and what was private stays so.
 */
#ifndef CTL_SIGHT_H
#define CTL_SIGHT_H

#include "command/principal.h"
#include "tree/permission.h"

struct tree_user sight_user(const struct principal *);
/* tree_permits() and past_may_read() for this client: see past/access.h. */
bool sight_may(const struct principal *, struct store_txn *, const struct attr *, int want);
bool sight_reads(const struct principal *, struct store_txn *, uint64_t rev, uint64_t node);
/* May the caller see that one entry of a directory?  Both also enforce the caller's scope. */
bool sight_lists(const struct principal *, struct store_txn *, uint64_t rev, uint64_t dir,
    struct slice name);
/* The same in the tree that structural rollouts have staged.  `name' is empty, or in the node. */
bool sight_reads_staged(const struct principal *, struct store_txn *, uint64_t node,
    struct slice name);

#endif
