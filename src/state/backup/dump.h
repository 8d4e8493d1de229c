/*
 * dump.h: the tree at one revision, as a tar file.
 *
 * format.h says what is in it, and pending.h where it differs from the tree.
 * A thread may make the next part while the loop goes
 * on; it is one thread at a time.
 */
#ifndef BACKUP_DUMP_H
#define BACKUP_DUMP_H

#include "base/buf.h"
#include "store/store.h"

struct dump_conf {
	uint8_t cluster[16];
	uint64_t now_ns; /* since the epoch */
};

struct dump;

/* Of the store's present state, on the thread that owns the store.  -ENOENT: there is no tree
 * yet; -ENOMEM. */
int dump_open(struct store *, const struct dump_conf *, struct dump **ret);
void dump_close(struct dump *); /* NULL is fine */
uint64_t dump_rev(const struct dump *);
uint64_t dump_nodes(const struct dump *); /* about as many will come */
/* Appends whole files until there are at least `enough` bytes, or all: then 0, else
 * 1.  A negative errno is final. */
int dump_more(struct dump *, struct buf *out, size_t enough);

#endif
