/*
 * mvcc.h: all keys in byte order, with their versions since the last compaction.
 *
 * A version is immutable.  It is encoded once, as a KeyValue message that lacks only the bytes of
 * the value, which it shares with the copy.  The journal lists the versions in revision order.  A
 * version is valid until the index is pruned or cleared, unless the caller holds it.
 */
#ifndef ETCD_MVCC_H
#define ETCD_MVCC_H

#include "base/idmap.h"
#include "copy/versions.h"
#include "etcd/span.h"

struct kv {
	struct kv *older;	   /* the version that this one replaced, or NULL */
	struct copy_version *data; /* held; NULL: the key was deleted */
	int64_t since;		   /* revision from which it is current; 0: before the journal */
	uint32_t n_holders;	   /* including the index */
	uint16_t key_len;
	uint16_t head_len;
	uint8_t head[]; /* the KeyValue message, up to the length of the value */
};

struct mvcc {
	struct mvcc_node *root;
	struct kv **journal;	     /* valid from `first' to before `end' */
	size_t first, end, capacity; /* indexes into the journal */
	int64_t pruned;		     /* older revisions are incomplete */
	size_t n_bytes;		     /* of all versions */
	struct idmap leases;	     /* the current keys of each lease that has any */
};

void kv_hold(struct kv *);
void kv_release(struct kv *);
struct slice kv_head(const struct kv *, bool with_value);
/* Returns the version of the same key that was current at `rev', or NULL if there was none. */
struct kv *kv_at(struct kv *, int64_t rev);

static inline struct slice
kv_key(const struct kv *kv)
{
	return slice_of(kv->head + (kv->key_len < 0x80 ? 2 : 3), kv->key_len);
}

static inline struct slice
kv_value(const struct kv *kv)
{
	return kv->data != NULL ? kv->data->value : SLICE_EMPTY;
}

/* An index starts zeroed. */
void mvcc_clear(struct mvcc *);
/* Adds a key's newest version; NULL deletes it.  `rev' must not decrease; 0 loads a snapshot. */
void mvcc_add(struct mvcc *, struct slice key, struct copy_version *, int64_t rev);
/* Frees up to `max' versions that were replaced before `rev'.  Returns true if more remain. */
bool mvcc_prune(struct mvcc *, int64_t rev, size_t max);

struct kv *mvcc_get(const struct mvcc *, struct slice key, int64_t rev); /* NULL: absent */
/* Takes logarithmic time for each key of the span that changed after `rev', and once more. */
size_t mvcc_count(const struct mvcc *, struct key_span, int64_t rev);
/* Returns the journal index of the first change at or after `rev'. */
size_t mvcc_seek(const struct mvcc *, int64_t rev);

/* Returns the first revision from `rev' on that changed the span, or INT64_MAX if none did.  Gives
 * up and returns `rev' after examining `max' keys and versions. */
int64_t mvcc_next_change(const struct mvcc *, struct key_span, int64_t rev, size_t max);

typedef void mvcc_visit_fn(void *arg, const struct kv *);
/* Visits the keys that are attached to a lease now, in key order. */
void mvcc_visit_leased(const struct mvcc *, int64_t lease, mvcc_visit_fn *, void *arg);

enum { MVCC_HEIGHT_MAX = 48 }; /* of an AVL tree with 2^32 nodes */

struct mvcc_scan {
	struct key_span span;
	int64_t rev;
	bool descending;
	unsigned depth;					/* of the stack */
	const struct mvcc_node *stack[MVCC_HEIGHT_MAX]; /* nodes still to visit */
};

void mvcc_scan(const struct mvcc *, struct key_span, int64_t rev, bool descending,
    struct mvcc_scan *ret);
/* Returns the next key as it was at the scan's revision, or NULL. */
struct kv *mvcc_next(struct mvcc_scan *);
/* Returns the newest version of the next key that may exist at that revision or later. */
struct kv *mvcc_next_newest(struct mvcc_scan *);

#endif
