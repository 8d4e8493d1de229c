/*
 * keypath.h: the mapping between etcd keys and paths below /gov/etcd.
 *
 * "/app/config" is app/config, and "app/config" is %bare/app/config.  An empty component is
 * %empty, and other components are escaped as in keyspace/escape.h.
 */
#ifndef KEYSPACE_KEYPATH_H
#define KEYSPACE_KEYPATH_H

#include "base/buf.h"
#include "base/limits.h"

/* Bytes of a key.  Its path, with escapes, must also fit LIMIT_PATH. */
#define LIMIT_ETCD_KEY 4096

struct key_path {
	struct slice path;  /* points into `bytes' */
	struct slice label; /* for LABEL_NAME: the key, if the path abbreviates it */
	char bytes[LIMIT_PATH - sizeof("/etcd//%data")];
};

/* Returns false if the key is empty or too long. */
bool etcd_key_to_path(struct slice key, struct key_path *ret);
/* Replaces the content of `ret' with the key.  Returns false if no key has this path. */
bool etcd_path_to_key(struct slice path, struct slice label, struct buf *ret);
/* Finds the deepest directory that contains all keys with this prefix.  Returns false if the
 * directory may also contain other keys. */
bool etcd_prefix_to_directory(struct slice prefix, struct key_path *ret);
/* Finds a string with which the paths of all keys with this prefix start, except those of
 * key_is_cut_in_prefix(). */
void etcd_prefix_to_path_prefix(struct slice prefix, struct key_path *ret);
void etcd_lease_to_path(int64_t id, struct key_path *ret);

#endif
