/*
 * name_map.h: objects by a number and a string, for the deterministic modules.
 *
 * Users choose the strings, and those modules may not use a random seed against collisions.  So
 * the hash is the digest's, which is cryptographic.  The map has no order.  Zeroed, it is empty.
 */
#ifndef TREE_NAME_MAP_H
#define TREE_NAME_MAP_H

#include "base/idmap.h"
#include "base/slice.h"

struct name_map {
	struct idmap by_hash;
};

void *name_map_find(const struct name_map *, uint64_t number, struct slice name); /* or NULL */
/* Adds or replaces.  The name and the object are borrowed until name_map_fini(). */
void name_map_put(struct name_map *, uint64_t number, struct slice name, void *object);
void name_map_fini(struct name_map *);

#endif
