/*
 * access.h: read access to history.
 *
 * Every interface that returns old content, extended attributes or directory entries asks
 * past_may_read(): .gov/rev, .gov/at and .gov/of, the control socket (and so gov and the web
 * UI), and restores.  The answer depends only on the store, so the state machine may ask too.
 */
#ifndef PAST_ACCESS_H
#define PAST_ACCESS_H

#include "store/store.h"

struct attr;

/* The user who wants to read. */
struct past_reader {
	bool privileged; /* bypasses all permission checks */
	uint32_t uid, gid;
	const uint32_t *groups; /* supplementary groups; borrowed */
	unsigned n_groups;
};

/* Does the node's mode grant all of these permissions (S_IROTH, S_IXOTH) to the reader? */
bool past_mode_grants(const struct past_reader *, const struct attr *, uint32_t bits);

/*
 * May the reader read that file, or list that directory, as it was after that revision
 * (0: now)?  Restricting a file also restricts its history, so all of these must be readable,
 * each through searchable directories:
 *
 *  - the node at that revision;
 *  - the node today, wherever it has moved;
 *  - whatever has the node's old path today.
 *
 * Anything that has been removed counts with its last mode.  Leaves the transaction at the
 * present.
 */
bool past_may_read(const struct past_reader *, struct store_txn *, uint64_t rev, uint64_t node);

#endif
