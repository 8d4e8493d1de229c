/*
 * overlay.h: values and deletions in memory that take precedence over those of a transaction.
 *
 * An overlay only grows, so one thread can add to it while others read without a lock.  Every
 * value has a version, and a reader sees the newest value that is not above its own version.
 */
#ifndef STORE_OVERLAY_H
#define STORE_OVERLAY_H

#include "store/store_internal.h"

struct overlay;

struct overlay_view {
	struct overlay *overlay; /* NULL: the view shows `below' */
	uint32_t version;
	struct store_txn *below;
	size_t n_skipped; /* keys that seeks have passed over so far */
};

struct overlay_size {
	size_t n_keys;	/* also deletions, and those that were rolled back */
	size_t n_bytes; /* of the keys that are present, with their newest values */
};

struct overlay *overlay_new(size_t max_bytes); /* with one reference; NULL: no memory */
struct overlay *overlay_ref(struct overlay *);
void overlay_unref(struct overlay *); /* on any thread; NULL is fine */

/* A NULL value is a deletion.  Versions must not decrease.  False: the overlay is full. */
bool overlay_set(struct overlay *, uint32_t version, struct slice key, const struct slice *value);
bool overlay_has(struct overlay *, struct slice key);
struct overlay_size overlay_size(const struct overlay *); /* for the writer */
void overlay_roll_back(struct overlay *, uint32_t version); /* discards the later versions */
/* Writes the newest values in key order, through the transaction's store_ops. */
int overlay_write(struct overlay *, struct store_txn *to);

/* As in store_ops. */
int overlay_get(struct overlay_view *, struct slice key, struct slice *ret);
int overlay_seek(struct overlay_view *, struct slice from, bool after, struct slice *ret_key,
    struct slice *ret_value);
int overlay_seek_back(struct overlay_view *, struct slice before, struct slice *ret_key,
    struct slice *ret_value);

#endif
