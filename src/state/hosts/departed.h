/*
 * departed.h: what happens to the open rollouts and proposals of a host that is removed.
 *
 * A removed host is barred from every path (hosts.c), which also stops its open changes.  That is
 * how an operator stops an intruder.  But a host that leaves by itself, or is removed
 * automatically, is not under suspicion.  Its open changes go on with the allowed paths that it
 * had last, so a change that it could no longer make stays stopped.
 *
 * Below LEVEL_OPEN_CHANGES, nothing is recorded and every bar applies.
 */
#ifndef HOSTS_DEPARTED_H
#define HOSTS_DEPARTED_H

#include "store/store.h"

/* Call one of these when a member's removal is decided. */
void departed_trust(struct store_txn *, uint64_t host);
void departed_distrust(struct store_txn *, uint64_t host);
/* Call it when the member is deleted, before the bar replaces its allowed paths. */
void departed_save_rights(struct store_txn *, uint64_t host);

/* A bar normally expires.  It must stay while the host has an open change. */
bool departed_needs_bar(struct store_txn *, uint64_t host);
void departed_prune(struct store_txn *); /* forgets the hosts whose bar has expired */

struct host_bar {
	uint64_t host; /* 0: no bar was lifted */
	char text[32];
	size_t len;
};
/* These enclose an attempt to carry out an open change.  For most hosts they do nothing. */
struct host_bar departed_lift_bar(struct store_txn *, uint64_t host);
void departed_restore_bar(struct store_txn *, const struct host_bar *);

#endif
