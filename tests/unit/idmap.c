/*
 * idmap.c: a map beside an array that has the same, under random calls.
 */
#include "config.h"

#include <stdlib.h>

#include "base/idmap.h"
#include "tests/random.h"
#include "tests/tap.h"

enum { IDS = 5000, CALLS = 400000, PHASE = 50000 };

static bool has[IDS]; /* each is the object of its number, too */

/* As those of nodes: ranges that begin far from each other. */
static uint64_t
id_of(const bool *object)
{
	uint64_t i = (uint64_t)(object - has);

	return i % 7 << 32 | i / 7;
}

static bool
lists_all(const struct idmap *m, size_t n)
{
	void **all = idmap_list(m);
	struct idmap copy = {0};
	bool right = true;

	for (size_t i = 0; right && all[i] != NULL; i++) {
		right = *(bool *)all[i] && idmap_find(&copy, id_of(all[i])) == NULL;
		if (right)
			idmap_add(&copy, id_of(all[i]), all[i]);
	}
	right = right && copy.n == n;
	idmap_fini(&copy);
	free((void *)all);
	return right;
}

int
main(void)
{
	struct random r;
	struct idmap m = {0};
	size_t n = 0, n_wrong = 0, most_slots = 0;

	random_init(&r, 1);
	ok(idmap_find(&m, 0) == NULL && lists_all(&m, 0), "zeroed, it is empty");
	for (unsigned i = 0; i < CALLS; i++) {
		bool *object = &has[random_below(&r, IDS)];
		/* It fills and drains in turns, and ends nearly empty. */
		bool is_wanted = (random_below(&r, 100) > 0) == (i / PHASE % 2 == 0);

		n_wrong += idmap_find(&m, id_of(object)) != (*object ? object : NULL);
		if (is_wanted && !*object)
			idmap_add(&m, id_of(object), object);
		else if (!is_wanted && *object)
			idmap_remove(&m, id_of(object));
		n = n + is_wanted - *object;
		*object = is_wanted;
		n_wrong += m.n != n || (i % 5000 == 0 && !lists_all(&m, n));
		most_slots = m.n_slots > most_slots ? m.n_slots : most_slots;
	}
	is_int((long long)n_wrong, 0, "it finds and lists what it has, and nothing else");
	ok(most_slots < (size_t)3 * IDS, "in less than three slots for each");
	ok(m.n_slots < most_slots / 8, "which it gives back");
	idmap_fini(&m);
	return done_testing();
}
