/*
 * names.h: which file a znode is.
 *
 * Ordinary names are what they are.  %XX stands for a percent sign, and for what would make
 * a name none of a key (key_name_valid).  One that is too long for a file is its beginning,
 * "%+" and a hash of it, and has all of it in its label LABEL_NAME; ten digits at its end
 * stay as they are, so that the machine can number it.  A file whose name these rules would not
 * have written is no znode.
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
