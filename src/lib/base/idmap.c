/*
 * idmap.c: open addressing with linear probing (Knuth, volume 3, 6.4, algorithms L and R).
 */
#include "config.h"

#include "base/idmap.h"

#include <assert.h>
#include <stdlib.h>

#define SLOTS_MIN 16

struct idmap_slot {
	uint64_t id;
	void *object; /* NULL: the slot is free */
};

static size_t home_of(const struct idmap *, uint64_t id);
static struct idmap_slot *slot_of(const struct idmap *, uint64_t id);
static void resize(struct idmap *, size_t n_slots);

void *
idmap_find(const struct idmap *m, uint64_t id)
{
	return m->n == 0 ? NULL : slot_of(m, id)->object;
}

void
idmap_add(struct idmap *m, uint64_t id, void *object)
{
	struct idmap_slot *s;

	if (m->n >= m->n_slots / 4 * 3)
		resize(m, m->n_slots == 0 ? SLOTS_MIN : 2 * m->n_slots);
	s = slot_of(m, id);
	assert(object != NULL && s->object == NULL);
	*s = (struct idmap_slot){id, object};
	m->n++;
}

void
idmap_remove(struct idmap *m, uint64_t id)
{
	size_t mask = m->n_slots - 1, hole;

	assert(idmap_find(m, id) != NULL);
	hole = (size_t)(slot_of(m, id) - m->slots);
	/* Those whose search leads over the hole would not be found any more. */
	for (size_t i = (hole + 1) & mask; m->slots[i].object != NULL; i = (i + 1) & mask) {
		if (((i - home_of(m, m->slots[i].id)) & mask) < ((i - hole) & mask))
			continue;
		m->slots[hole] = m->slots[i];
		hole = i;
	}
	m->slots[hole].object = NULL;
	if (--m->n < m->n_slots / 8 && m->n_slots > SLOTS_MIN)
		resize(m, m->n_slots / 2);
}

void **
idmap_list(const struct idmap *m)
{
	void **all = (void **)calloc(m->n + 1, sizeof *all), **next = all;

	assert(all != NULL);
	for (size_t i = 0; i < m->n_slots; i++)
		if (m->slots[i].object != NULL)
			*next++ = m->slots[i].object;
	return all;
}

void
idmap_free_all(struct idmap *m)
{
	for (size_t i = 0; i < m->n_slots; i++)
		free(m->slots[i].object);
	idmap_fini(m);
}

void
idmap_fini(struct idmap *m)
{
	free(m->slots);
	*m = (struct idmap){0};
}

/* SplitMix64's mixer.  Each size has an order of its own: else what is listed by one map, and
 * added to another one that grows, would all want the same few slots. */
static size_t
home_of(const struct idmap *m, uint64_t id)
{
	id += m->n_slots * UINT64_C(0x9e3779b97f4a7c15);
	id = (id ^ (id >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
	id = (id ^ (id >> 27)) * UINT64_C(0x94d049bb133111eb);
	return (size_t)(id ^ (id >> 31)) & (m->n_slots - 1);
}

/* Where it is, or is to be. */
static struct idmap_slot *
slot_of(const struct idmap *m, uint64_t id)
{
	size_t i = home_of(m, id);

	while (m->slots[i].object != NULL && m->slots[i].id != id)
		i = (i + 1) & (m->n_slots - 1);
	return &m->slots[i];
}

static void
resize(struct idmap *m, size_t n_slots)
{
	struct idmap old = *m;

	m->slots = calloc(n_slots, sizeof *m->slots);
	assert(m->slots != NULL);
	m->n_slots = n_slots;
	for (size_t i = 0; i < old.n_slots; i++)
		if (old.slots[i].object != NULL)
			*slot_of(m, old.slots[i].id) = old.slots[i];
	free(old.slots);
}
