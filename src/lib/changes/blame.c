/*
 * blame.c: see blame.h.
 */
#include "config.h"

#include "changes/blame.h"

#include <assert.h>
#include <stdlib.h>

/* The place of a line that a later change removed. */
#define GONE SIZE_MAX

bool
blame_init(struct blame *b, struct slice text)
{
	lines_of(text, &b->lines);
	b->n_left = b->n_places = b->lines.n;
	b->by = calloc(b->lines.n + 1, sizeof(json_t *));
	b->places = calloc(b->lines.n + 1, sizeof(size_t));
	if (b->by == NULL || b->places == NULL)
		return false;
	for (size_t i = 0; i < b->lines.n; i++)
		b->places[i] = i;
	return true;
}

/* That change has brought these lines of the version. */
static void
blame_lines(struct blame *b, json_t *change, size_t at, size_t n)
{
	for (; n > 0; n--, at++) {
		if (b->places[at] == GONE)
			continue;
		b->by[b->places[at]] = json_incref(change);
		b->n_left--;
	}
}

bool
blame_step(struct blame *b, json_t *change, struct slice old, struct slice new)
{
	struct lines was, is;
	struct hunks hunks = {0};
	size_t *places, at = 0, i = 0;
	bool ok;

	assert(b->n_left <= b->lines.n);
	lines_of(old, &was);
	lines_of(new, &is);
	places = calloc(was.n + 1, sizeof(*places));
	ok = places != NULL && is.n == b->n_places && lines_compare(&was, &is, &hunks) == 0;
	for (size_t h = 0; ok && h <= hunks.n; h++) {
		size_t stop = h < hunks.n ? hunks.at[h].from : was.n;

		for (; i < stop; i++, at++)
			places[i] = b->places[at];
		if (h == hunks.n)
			break;
		blame_lines(b, change, at, hunks.at[h].m);
		at += hunks.at[h].m;
		for (size_t j = 0; j < hunks.at[h].n; j++)
			places[i++] = GONE;
	}
	if (ok) {
		free(b->places);
		b->places = places;
		b->n_places = was.n;
	} else {
		free(places);
	}
	hunks_fini(&hunks);
	lines_fini(&was);
	lines_fini(&is);
	return ok;
}

void
blame_fini(struct blame *b)
{
	for (size_t i = 0; b->by != NULL && i < b->lines.n; i++)
		json_decref(b->by[i]);
	free(b->by);
	free(b->places);
	lines_fini(&b->lines);
}
