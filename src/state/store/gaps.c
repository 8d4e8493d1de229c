/*
 * gaps.c: see gaps.h.
 */
#include "config.h"

#include "store/gaps.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "store/key.h"
#include "store/store_internal.h"

/* Finding a gap takes two seeks.  Where gaps are of little use, they are sought less often. */
enum { MISSES_MIN = 2, MISSES_MAX = 128, USEFUL_HITS = 16 };

struct gap {
	bool is_known;
	struct slice low, high; /* both excluded; empty: up to that end of the family */
	uint64_t n_hits;	/* since the gap was found */
	unsigned n_misses;	/* likewise */
	unsigned max_misses;	/* before the next gap is sought */
	uint8_t low_bytes[STORE_KEY_MAX], high_bytes[STORE_KEY_MAX];
};

static bool
gap_contains(const struct gap *g, struct slice key)
{
	if (g == NULL || !g->is_known)
		return false;
	if (g->low.len != 0 && store_key_cmp(key, g->low) <= 0)
		return false;
	return g->high.len == 0 || store_key_cmp(key, g->high) < 0;
}

/* Copies the nearest key of the same family on that side.  False: the seek failed. */
static bool
find_bound(struct store_txn *t, struct slice key, bool above, uint8_t *bytes, struct slice *ret)
{
	struct slice bound, value;
	const int err = above ? t->ops->seek(t, key, false, &bound, &value) :
	    t->ops->seek_back(t, key, &bound, &value);

	*ret = SLICE_EMPTY;
	if (err != 0)
		return err == -ENOENT;
	if (bound.len == 0 || bound.len > STORE_KEY_MAX)
		return false;
	if (store_key_family(bound) == store_key_family(key))
		*ret = slice_copy(bytes, bound);
	return true;
}

void
gaps_clear(struct gaps *all)
{
	for (unsigned family = 0; family <= UINT8_MAX; family++)
		free(all->of_family[family]);
	*all = (struct gaps){0};
}

bool
gaps_contain(struct gaps *all, struct slice key)
{
	struct gap *g = all->of_family[store_key_family(key)];

	if (!gap_contains(g, key))
		return false;
	g->n_hits++;
	return true;
}

void
gaps_note_miss(struct gaps *all, struct store_txn *t, struct slice key)
{
	struct gap *g = all->of_family[store_key_family(key)];

	assert(t->mode == STORE_WRITE && t->error == 0);
	if (g == NULL)
		g = all->of_family[store_key_family(key)] = calloc(1, sizeof(*g));
	if (g == NULL || ++g->n_misses < g->max_misses)
		return;
	g->max_misses = !g->is_known || g->n_hits >= USEFUL_HITS ? MISSES_MIN :
	    MIN(2 * g->max_misses, MISSES_MAX);
	g->n_hits = g->n_misses = 0;
	g->is_known = find_bound(t, key, false, g->low_bytes, &g->low) &&
	    find_bound(t, key, true, g->high_bytes, &g->high);
}

/* The key splits its gap.  Numbers ascend, so the upper part is the one to keep. */
void
gaps_note_added(struct gaps *all, struct slice key)
{
	struct gap *g = all->of_family[store_key_family(key)];

	assert(key.len <= STORE_KEY_MAX);
	if (gap_contains(g, key))
		g->low = slice_copy(g->low_bytes, key);
}
