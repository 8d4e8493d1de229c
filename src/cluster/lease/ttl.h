/*
 * ttl.h: the ttl files of the tree: when they were refreshed, when they expire.
 *
 * Every host keeps the first for who asks after a file's age; the second only
 * the leader, who watches them.
 */
#ifndef LEASE_TTL_H
#define LEASE_TTL_H

#include <sys/queue.h>

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/idmap.h"

struct ttl_file {
	SLIST_ENTRY(ttl_file) link; /* of the table's refreshed ones */
	uint64_t node;
	uint64_t wall_ns;   /* last refresh, as entries say the time; 0: none */
	uint64_t ttl_ns;    /* 0: not watched (we don't lead) */
	uint64_t expiry_ns; /* by the lease clock */
	uint64_t due_ns;    /* its order in the heap; never after expiry */
	size_t heap_idx;    /* TTL_NO_HEAP: not in it */
	unsigned n_revoking; /* committed commands that delete it, and are not published */
	bool is_refreshed;  /* and the others not notified yet */
	bool proposed;	    /* its removal is in our log */
};
#define TTL_NO_HEAP SIZE_MAX

struct ttl_table {
	struct idmap files;	/* struct ttl_file, by node */
	struct ttl_file **heap; /* earliest due first */
	size_t n_heap, cap_heap;
	SLIST_HEAD(, ttl_file) refreshed; /* since the others were notified */
};

struct ttl_file *ttl_find(struct ttl_table *, uint64_t node);
struct ttl_file *ttl_add(struct ttl_table *, uint64_t node); /* or finds */
void ttl_remove(struct ttl_table *, struct ttl_file *);
void ttl_unwatch(struct ttl_table *); /* only wall_ns is kept */
void ttl_fini(struct ttl_table *);

/* The others are to be notified of it; of all that were ever refreshed. */
void ttl_refreshed(struct ttl_table *, struct ttl_file *);
void ttl_refreshed_all(struct ttl_table *);

/* Into the heap, or to its new place there, by expiry_ns. */
void ttl_arm(struct ttl_table *, struct ttl_file *);
void ttl_disarm(struct ttl_table *, struct ttl_file *);
/* The one that expires first, if that is not after `until`; or NULL. */
struct ttl_file *ttl_first(struct ttl_table *, uint64_t until);

#endif
