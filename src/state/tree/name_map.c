/*
 * name_map.c: see name_map.h.
 */
#include "config.h"

#include "tree/name_map.h"

#include <stdlib.h>

#include "store/digest.h"

struct name_entry {
	uint64_t number;
	struct slice name;
	void *object;
};

/* An entry whose hash is taken has the next free one.  ret_id: where a new entry belongs. */
static struct name_entry *
find_entry(const struct name_map *m, uint64_t number, struct slice name, uint64_t *ret_id)
{
	uint8_t hash[DIGEST_LEN];
	struct name_entry *e;

	digest_hash(slice_of(&number, sizeof(number)), name, hash);
	memcpy(ret_id, hash, sizeof(*ret_id));
	while ((e = idmap_find(&m->by_hash, *ret_id)) != NULL &&
	    (e->number != number || !slice_eq(e->name, name)))
		++*ret_id;
	return e;
}

void *
name_map_find(const struct name_map *m, uint64_t number, struct slice name)
{
	uint64_t id;
	const struct name_entry *e = m->by_hash.n != 0 ? find_entry(m, number, name, &id) : NULL;

	return e != NULL ? e->object : NULL;
}

void
name_map_put(struct name_map *m, uint64_t number, struct slice name, void *object)
{
	uint64_t id;
	struct name_entry *e = find_entry(m, number, name, &id);

	if (e == NULL) {
		e = malloc(sizeof(*e));
		if (e == NULL)
			abort(); /* as an outcome, a lack of memory would make hosts diverge */
		*e = (struct name_entry){.number = number, .name = name};
		idmap_add(&m->by_hash, id, e);
	}
	e->object = object;
}

void
name_map_fini(struct name_map *m)
{
	idmap_free_all(&m->by_hash);
}
