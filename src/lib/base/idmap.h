/*
 * idmap.h: objects by their numbers, where there are more than a processor's cache holds.
 *
 * uthash finds an object by way of a bucket and of the others in it, and each of those is a
 * miss of that cache.  Here numbers and addresses lie side by side in one array: it takes one
 * miss, and those of a loop overlap.  Zeroed, a map is empty.  The objects are the caller's.
 */
#ifndef BASE_IDMAP_H
#define BASE_IDMAP_H

#include <stddef.h>
#include <stdint.h>

struct idmap {
	struct idmap_slot *slots;
	size_t n_slots; /* a power of two, or 0 */
	size_t n;	/* of objects */
};

void *idmap_find(const struct idmap *, uint64_t id);	   /* or NULL */
void idmap_add(struct idmap *, uint64_t id, void *object); /* it has none of that number */
void idmap_remove(struct idmap *, uint64_t id);		   /* it has one */
/* All objects in no order, and NULL: a copy, so the map may change.  To be freed. */
void **idmap_list(const struct idmap *);
void idmap_fini(struct idmap *);
void idmap_free_all(struct idmap *); /* free(3) for each object, and then idmap_fini() */

#endif
