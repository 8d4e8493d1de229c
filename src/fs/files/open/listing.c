/*
 * listing.c: the names of a directory as they were when reading it began.
 */
#include "config.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "files/open/open.h"

struct listing *
listing_begin(struct files *fs, struct handle *h)
{
	listing_free(fs, h);
	h->listing = calloc(1, sizeof *h->listing);
	assert(h->listing != NULL);
	buf_init(&h->listing->names, UINT32_MAX);
	return h->listing;
}

void
listing_add(void *listing, const char *name, uint64_t ino, uint32_t mode)
{
	struct listing *l = listing;

	if (l->n == l->cap) {
		l->cap = l->cap == 0 ? 64 : 2 * l->cap;
		l->entries = realloc(l->entries, l->cap * sizeof *l->entries);
		assert(l->entries != NULL);
	}
	l->entries[l->n++] = (struct listed){ino, mode,
	    (uint32_t)l->names.len};
	buf_raw(&l->names, name, strlen(name) + 1);
}

bool
listing_hold(struct files *fs, struct handle *h)
{
	struct listing *l = h->listing;
	size_t bytes = l->cap * sizeof *l->entries + l->names.cap;

	if (!account_may_hold(fs, h->account, bytes - l->bytes)) {
		listing_free(fs, h);
		return false;
	}
	account_hold(fs, h->account, bytes - l->bytes);
	l->bytes = bytes;
	return true;
}

void
listing_free(struct files *fs, struct handle *h)
{
	struct listing *l = h->listing;

	h->listing = NULL;
	if (l == NULL)
		return;
	account_let_go(fs, h->account, l->bytes);
	free(l->entries);
	buf_fini(&l->names);
	free(l);
}

/* Its reader goes on where he was. */
void
listing_carry(struct files *fs, struct carry *c, struct handle *h)
{
	struct listing *l = h->listing;
	struct listed *e;
	uint64_t ino;
	uint32_t mode;
	char name[LIMIT_NAME + 1];

	if (!carry_more(c, l != NULL))
		return;
	if (l == NULL)
		l = listing_begin(fs, h);
	e = carry_reads(c) ? NULL : l->entries;
	while (carry_more(c, e != NULL && e < l->entries + l->n)) {
		if (e != NULL) {
			ino = e->ino;
			mode = e->mode;
			snprintf(name, sizeof name, "%s",
			    (char *)l->names.ptr + e->name);
			e++;
		}
		carry_u64(c, &ino);
		carry_u32(c, &mode);
		carry_text(c, name, sizeof name);
		if (carry_reads(c))
			listing_add(l, name, ino, mode);
	}
	if (carry_reads(c)) {
		l->bytes = l->cap * sizeof *l->entries + l->names.cap;
		account_hold(fs, h->account, l->bytes);
	}
}
