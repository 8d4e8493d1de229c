/*
 * catalog.c: see catalog.h.
 */
#include "config.h"

#include "vault/catalog.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/limits.h"

#define OUT "%016" PRIx64
#define IN "%16" SCNx64

void
object_name(const struct object *o, char ret[BUCKET_NAME_BYTES])
{
	if (o->kind == OBJECT_TREE)
		snprintf(ret, BUCKET_NAME_BYTES, "tree/" OUT "-" OUT "-" OUT "-" OUT, o->index,
		    o->rev, o->time_s, o->lived_s);
	else
		snprintf(ret, BUCKET_NAME_BYTES, "log/" OUT "-" OUT "%s", o->index, o->after,
		    o->kind == OBJECT_GAP ? ".gap" : "");
}

bool
object_parse(const char *name, struct object *ret)
{
	char again[BUCKET_NAME_BYTES];
	struct object o = {.kind = OBJECT_TREE};

	if (sscanf(name, "log/" IN "-" IN, &o.index, &o.after) == 2)
		o.kind = strchr(name, '.') != NULL ? OBJECT_GAP : OBJECT_SEGMENT;
	else if (sscanf(name, "tree/" IN "-" IN "-" IN "-" IN, &o.index, &o.rev, &o.time_s,
	    &o.lived_s) != 4)
		return false;
	object_name(&o, again);
	if (strcmp(name, again) != 0 || o.after >= o.index)
		return false;
	*ret = o;
	return true;
}

void
catalog_fini(struct catalog *c)
{
	free(c->all);
	*c = (struct catalog){0};
}

int
catalog_add(struct catalog *c, const struct object *o)
{
	if (c->n == LIMIT_VAULT_OBJECTS)
		return -E2BIG;
	if (c->n == c->cap) {
		struct object *more = reallocarray(c->all, 2 * c->cap + 256, sizeof(*more));

		if (more == NULL)
			return -ENOMEM;
		c->all = more;
		c->cap = 2 * c->cap + 256;
	}
	c->all[c->n++] = *o;
	return 0;
}

/* Of those that end together the longest comes last. */
static int
object_cmp(const void *x, const void *y)
{
	const struct object *a = x, *b = y;
	const uint64_t pairs[][2] = {{a->index, b->index}, {b->after, a->after},
	    {a->kind, b->kind}, {a->lived_s, b->lived_s}, {a->rev, b->rev},
	    {a->time_s, b->time_s}};

	for (size_t i = 0; i < sizeof(pairs) / sizeof(*pairs); i++) {
		if (pairs[i][0] != pairs[i][1])
			return pairs[i][0] < pairs[i][1] ? -1 : 1;
	}
	return 0;
}

void
catalog_sort(struct catalog *c)
{
	size_t n = 0;

	if (c->n > 0)
		qsort(c->all, c->n, sizeof(*c->all), object_cmp);
	for (size_t i = 0; i < c->n; i++) {
		if (n > 0 && object_cmp(&c->all[n - 1], &c->all[i]) == 0)
			c->all[n - 1].bad |= c->all[i].bad;
		else
			c->all[n++] = c->all[i];
	}
	c->n = n;
}

struct object *
catalog_tree(const struct catalog *c, uint64_t rev, uint64_t time_s)
{
	for (size_t i = c->n; i-- > 0;) {
		struct object *o = &c->all[i];

		if (o->kind == OBJECT_TREE && !o->bad && o->rev <= rev && o->time_s <= time_s)
			return o;
	}
	return NULL;
}

/* The first that ends behind that entry. */
static size_t
first_behind(const struct catalog *c, uint64_t index)
{
	size_t low = 0, high = c->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (c->all[middle].index <= index)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

const struct object *
catalog_tree_behind(const struct catalog *c, uint64_t index)
{
	for (size_t i = first_behind(c, index); i < c->n; i++) {
		if (c->all[i].kind == OBJECT_TREE && !c->all[i].bad)
			return &c->all[i];
	}
	return NULL;
}

/* A long one ends behind the short ones that it has.  So what fits comes early, and the
 * search ends when many in a row didn't. */
struct object *
catalog_next(const struct catalog *c, enum object_kind kind, uint64_t have)
{
	struct object *best = NULL;
	size_t n_vain = 0;

	for (size_t i = first_behind(c, have); i < c->n; i++) {
		struct object *o = &c->all[i];

		if (o->kind == kind && !o->bad && o->after <= have) {
			best = o;
			n_vain = 0;
		} else if (best != NULL && ++n_vain > (size_t)4 * LIMIT_SEGMENTS_SHORT) {
			break;
		}
	}
	return best;
}

uint64_t
catalog_reach(const struct catalog *c, uint64_t have, size_t *ret_n)
{
	const struct object *o;

	for (*ret_n = 0; (o = catalog_next(c, OBJECT_SEGMENT, have)) != NULL; ++*ret_n)
		have = o->index;
	return have;
}

const struct object *
catalog_base(const struct catalog *c, uint64_t lived_s)
{
	const struct object *base = NULL;

	/* Up to the first younger one: whatever later names say of their age. */
	for (const struct object *o = c->all; o < c->all + c->n; o++) {
		if (o->kind == OBJECT_TREE && o->lived_s > lived_s)
			break;
		if (o->kind == OBJECT_TREE && !o->bad)
			base = o;
	}
	return base;
}

int
catalog_useless(const struct catalog *c, uint64_t lived_s, uint64_t settled,
    int (*fn)(void *, const struct object *), void *ctx)
{
	const struct object *tree = catalog_base(c, lived_s);
	uint64_t base = tree != NULL ? tree->index : 0;
	uint64_t covered = UINT64_MAX; /* a later segment has all behind that */
	int err = 0;

	for (size_t i = 0; err == 0 && i < c->n && c->all[i].index < base; i++) {
		if (c->all[i].kind == OBJECT_TREE)
			err = fn(ctx, &c->all[i]);
	}
	for (size_t i = c->n; err == 0 && i-- > 0;) {
		const struct object *o = &c->all[i];

		if (o->kind == OBJECT_TREE)
			continue;
		if (o->index <= base || (o->after >= covered && o->index <= settled))
			err = fn(ctx, o);
		else if (o->kind == OBJECT_SEGMENT && !o->bad && o->after < covered)
			covered = o->after;
	}
	return err;
}
