/*
 * sight.h: which places a client of the control socket may look at.
 *
 * What was done to a name is for who could list its directory then, and may now: what has
 * been closed since is closed for its past, too, and what was private stays so.
 */
#ifndef CTL_SIGHT_H
#define CTL_SIGHT_H

#include <sys/types.h>

#include "store/store.h"

struct sight {
	bool all; /* root, and our own user */
	uid_t uid;
	gid_t gid, *groups; /* owned */
	unsigned n_groups;
};

/* Of who is at the other end of a unix socket; -errno. */
int sight_of_peer(int fd, struct sight *ret);
void sight_fini(struct sight *); /* harmless when zeroed */

struct attr;
/* past_mode_grants() and past_may_read() for this client: see past/access.h. */
bool sight_may(const struct sight *, const struct attr *, uint32_t bits);
bool sight_reads(const struct sight *, struct store_txn *, uint64_t rev, uint64_t node);

#endif
