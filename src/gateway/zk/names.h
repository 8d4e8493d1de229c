/*
 * names.h: which file a znode is.
 *
 * Each component of a path is escaped as described in keyspace/escape.h.
 */
#ifndef ZK_NAMES_H
#define ZK_NAMES_H

#include "base/buf.h"
#include "base/limits.h"

struct znode_file {
	size_t len, parent_len;
	struct slice label; /* of its name, in what was given; empty: it needs none */
	char path[LIMIT_PATH]; /* from the space */
};

/* False: ZooKeeper refuses that path, or it is too long. */
bool znode_to_file(struct slice path, struct znode_file *ret);
/* Adds the name of the znode that a file is; false: it is none. */
bool znode_of_file(struct slice name, struct slice label, struct buf *ret);

static inline struct slice
znode_file_path(const struct znode_file *f)
{
	return slice_of(f->path, f->len);
}

#endif
