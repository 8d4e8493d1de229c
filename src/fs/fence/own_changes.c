/*
 * own_changes.c: the files that this host's former holders have changed since a lock was lost.
 *
 * The tree does not say which process changed a file.  This host knows its own commands, so every
 * other change counts as a successor's, including those that arrive inside a checkpoint.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/carry.h"
#include "fence/fence_internal.h"

/* Beyond that, the least recently changed file counts as changed by another host. */
#define MAX_OWN_CHANGES 65536

struct own_change {
	uint64_t ino;
	uint64_t own_rev;     /* this host's last change */
	uint64_t foreign_rev; /* all changes after this one, up to own_rev, are this host's */
	UT_hash_handle hh;
};

static struct own_change *
own_find(const struct fence *f, uint64_t ino)
{
	struct own_change *o;

	HASH_FIND(hh, f->own, &ino, sizeof(ino), o);
	return o;
}

static void
own_remove(struct fence *f, struct own_change *o)
{
	if (o == NULL)
		return;
	HASH_DEL(f->own, o);
	assert(f->own != o);
	free(o);
}

static void
own_put(struct fence *f, uint64_t ino, uint64_t own_rev, uint64_t foreign_rev)
{
	struct own_change *o = malloc(sizeof(*o));

	assert(o != NULL);
	own_remove(f, own_find(f, ino));
	if (HASH_COUNT(f->own) >= MAX_OWN_CHANGES)
		own_remove(f, f->own);
	*o = (struct own_change){.ino = ino, .own_rev = own_rev, .foreign_rev = foreign_rev};
	HASH_ADD(hh, f->own, ino, sizeof(o->ino), o);
}

uint64_t
own_changes_foreign_rev(const struct fence *f, const struct attr *a)
{
	const struct own_change *o = own_find(f, a->ino);

	return o != NULL && o->own_rev == a->attr_rev ? o->foreign_rev : a->attr_rev;
}

/* An append to the successor's file does not make that file this host's. */
static void
note_node(struct fence *f, const struct attr *old, const struct attr *now)
{
	if (now->ino == 0)
		return;
	if (now->nlink == 0)
		own_remove(f, own_find(f, now->ino));
	else
		own_put(f, now->ino, now->attr_rev,
		    old->ino != 0 ? own_changes_foreign_rev(f, old) : 0);
}

void
own_changes_note(struct fence *f, const struct outcome *outcome)
{
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		const struct change *c = &outcome->changes[i];

		note_node(f, &c->old, &c->attr);
		note_node(f, &c->old2, &c->attr2);
	}
}

void
own_changes_clear(struct fence *f)
{
	while (f->own != NULL)
		own_remove(f, f->own);
}

void
own_changes_carry(struct fence *f, struct carry *c)
{
	const struct own_change *o = carry_reads(c) ? NULL : f->own;

	while (carry_more(c, o != NULL)) {
		struct own_change one = o != NULL ? *o : (struct own_change){0};

		carry_u64(c, &one.ino);
		carry_u64(c, &one.own_rev);
		carry_u64(c, &one.foreign_rev);
		if (carry_reads(c))
			own_put(f, one.ino, one.own_rev, one.foreign_rev);
		o = o != NULL ? o->hh.next : NULL;
	}
}
