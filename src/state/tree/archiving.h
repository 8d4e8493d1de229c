/*
 * archiving.h: the replicated archive settings and the replicated fence (LEVEL_ARCHIVE).
 *
 * Each Raft member declares the [archive] settings it runs with.  The cluster adopts a set of
 * settings once all members that have an archive declare the same.  The adopted settings outlive
 * those members, so every host can tell that archiving has stopped.
 */
#ifndef TREE_ARCHIVING_H
#define TREE_ARCHIVING_H

#include "base/limits.h"
#include "store/store.h"

/* In place of a member id: the settings that the cluster has adopted. */
enum { ARCHIVING_CLUSTER = 0 };

struct archiving {
	/* Without options.  Empty for a member: it has no [archive].  Empty for the cluster: it
	 * was created from an archived cluster and has no archive of its own yet. */
	char url[LIMIT_PATH];
	uint64_t keep_s;
	uint64_t key; /* fingerprint; 0: no usable key */
};

/* False: there is no record, and *ret is zeroed. */
bool archiving_get(struct store_txn *, uint64_t host, struct archiving *ret);
void archiving_put(struct store_txn *, uint64_t host, const struct archiving *); /* NULL deletes */
bool archiving_equal(const struct archiving *, const struct archiving *);
/* Only Raft members have a log to upload, so only their declarations count. */
bool archiving_counts(struct store_txn *, uint64_t host);

struct archiving_poll {
	unsigned n_configured;	   /* members that declare a URL */
	bool unanimous;		   /* there are some, and all declare `settings' */
	struct archiving settings;
	uint64_t longest_keep_s;
};
void archiving_poll(struct store_txn *, struct archiving_poll *ret);
/* Deletes the declarations that no longer count. */
void archiving_prune(struct store_txn *);

struct archiving_fence {
	char promoted[64]; /* name of the mirror that replaced this cluster */
	uint64_t time_s;   /* by the mirror's clock */
};
bool archiving_fence_get(struct store_txn *, struct archiving_fence *ret);
void archiving_fence_put(struct store_txn *, const struct archiving_fence *); /* NULL lifts it */

/* For a new cluster made from this tree: keeps only the fact that it was archived. */
void archiving_inherit(struct store_txn *);

#endif
