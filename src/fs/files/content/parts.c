/*
 * parts.c: which parts of a file a draft replaces.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "files/content/content.h"
#include "files/open/open.h"

/* Parts that are not counted: each draft has room for some. */
enum { PARTS_FREE = 4 };

static size_t
counted_bytes(const struct parts *p)
{
	return p->cap <= PARTS_FREE
	    ? 0
	    : (p->cap - PARTS_FREE) * sizeof *p->at;
}

/* Room for one more; -ENOSPC: too much is held. */
static int
grow_parts(struct files *fs, struct account *account, struct parts *p)
{
	unsigned cap = p->cap == 0 ? PARTS_FREE : 2 * p->cap;
	size_t before = counted_bytes(p);

	if (p->n < p->cap)
		return 0;
	if (!account_may_hold(fs, account, cap * sizeof *p->at))
		return -ENOSPC;
	p->at = realloc(p->at, cap * sizeof *p->at);
	assert(p->at != NULL);
	p->cap = cap;
	account_hold(fs, account, counted_bytes(p) - before);
	return 0;
}

int
parts_add(struct files *fs, struct account *account, struct parts *p,
    uint64_t begin, uint64_t end)
{
	uint32_t from = (uint32_t)begin, to = (uint32_t)end;
	unsigned i = p->n, last;
	int err;

	if (p->all || from == to)
		return 0;
	while (i > 0 && p->at[i - 1].to >= from)
		i--; /* most writes go on at the end */
	for (last = i; last < p->n && p->at[last].from <= to; last++) {
		if (p->at[last].from < from)
			from = p->at[last].from;
		if (p->at[last].to > to)
			to = p->at[last].to;
	}
	if (last == i) {
		if (p->n == LIMIT_PATCH_PIECES) {
			p->all = true;
			return 0;
		}
		err = grow_parts(fs, account, p);
		if (err != 0)
			return err;
	}
	memmove(&p->at[i + 1], &p->at[last], (p->n - last) * sizeof *p->at);
	p->at[i] = (struct part){from, to};
	p->n = p->n - last + i + 1;
	return 0;
}

void
parts_join(struct files *fs, struct account *account, struct parts *p,
    struct parts *more)
{
	p->all |= more->all;
	p->added |= more->added;
	if (p->size < more->size)
		p->size = more->size;
	for (unsigned i = 0; i < more->n; i++)
		if (parts_add(fs, account, p, more->at[i].from, more->at[i].to) != 0)
			p->all = true;
	parts_free(fs, account, more);
}

void
parts_free(struct files *fs, struct account *account, struct parts *p)
{
	account_let_go(fs, account, counted_bytes(p));
	free(p->at);
	*p = (struct parts){0};
}

void
parts_carry(struct files *fs, struct carry *c, struct account *account,
    struct parts *p)
{
	struct part part;
	unsigned i = 0;

	carry_bool(c, &p->copy);
	carry_u32(c, &p->size);
	while (carry_more(c, i < p->n)) {
		part = i < p->n ? p->at[i] : (struct part){0};
		carry_u32(c, &part.from);
		carry_u32(c, &part.to);
		if (carry_reads(c) &&
		    parts_add(fs, account, p, part.from, part.to) != 0)
			p->all = true;
		i++;
	}
	carry_bool(c, &p->all);
	carry_bool(c, &p->added);
}
