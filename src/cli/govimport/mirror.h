/*
 * mirror.h: the nodes of one ZooKeeper become those of another; either may be a door.
 *
 * All of it is compared before it is written, so it can be done again and again.  Ephemeral
 * nodes are left out: their clients make them where they connect next.
 */
#ifndef GOVIMPORT_MIRROR_H
#define GOVIMPORT_MIRROR_H

#include "govimport/journal.h"
#include "govimport/remote.h"

struct mirror {
	struct remote from, to;
	bool deletes; /* what `from' doesn't have goes, also where nobody has seen it go */
	struct journal *journal;
	bool raises_stat; /* `to' knows OP_RAISE_STAT */
	/* Makes the zxids of `to' continue from that one; false if it cannot. */
	bool (*raise_zxid)(uint64_t zxid);
	bool zxids_are_lower; /* that has failed */
	bool watches; /* what is read at `from' */
	/* While more is to come, what is made lets us in, by a name that nobody else has. */
	char own_id[64];
	uint64_t n_nodes, n_ephemeral; /* that were looked at */
	uint64_t n_made, n_changed, n_removed, n_failed;
	uint64_t n_extra; /* subtrees that exist only at `to', and were kept */
};

void mirror_begin(struct mirror *); /* once both are open */
enum mirror_depth {
	MIRROR_NODE, /* and those children that are new */
	MIRROR_ALL,
	MIRROR_LAST, /* all, with their ACLs and sequences: nothing more is to come */
};
/* Of a path below the roots; "": those. */
void mirror_path(struct mirror *, const char *path, enum mirror_depth);

#endif
