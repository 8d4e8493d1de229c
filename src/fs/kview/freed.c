/*
 * freed.c: names that this host has changed itself, a moment ago.
 *
 * A name is made only where this host knows of its last change (the stale-name
 * check, govfs-consistency(7) O3), else a lock that is a name could be taken before
 * what it guards is seen.  A name that was freed here counts as known though the
 * replay lags: who took it last was of this host, and fresh then.  Without that
 * `ln -sf`, which makes and moves one temporary name again and again, would be told
 * EEXIST.  The same holds for a name that is moved to a free one, as a token is.
 */
#include "config.h"

#include <string.h>

#include "base/carry.h"
#include "kview/kview_internal.h"
#include "tree/tree.h"

static void
note_own_name(struct own_names *names, uint64_t dir, const char *name, uint64_t rev)
{
	struct own_name *n = &names->at[names->n++ % OWN_NAMES];

	n->dir = dir;
	n->rev = rev;
	memcpy(n->name, name, sizeof n->name);
}

void
kview_changed_here(struct kview *kv, const struct change *c, uint64_t cursor)
{
	if (cursor >= c->rev)
		return; /* nothing lags */
	if (c->kind == CHANGE_UNLINK || c->kind == CHANGE_RMDIR ||
	    c->kind == CHANGE_RENAME)
		note_own_name(&kv->freed, c->dir, c->name, c->rev);
	if (c->kind == CHANGE_RENAME)
		note_own_name(&kv->made, c->dir2, c->name2, c->rev);
	else if (c->kind <= CHANGE_LINK)
		note_own_name(&kv->made, c->dir, c->name, c->rev);
}

/* The newest revision at which this host has changed the name; or the cursor. */
static uint64_t
known_rev(const struct own_names *names, uint64_t dir, struct slice name,
    uint64_t cursor)
{
	const struct own_name *n = names->at;
	uint64_t rev = cursor;

	if (n[(names->n - 1) % OWN_NAMES].rev <= cursor)
		return cursor; /* the newest, so all: nothing lags */
	for (unsigned i = 0; i < OWN_NAMES; i++)
		if (n[i].rev > rev && n[i].dir == dir &&
		    slice_eq(slice_str(n[i].name), name))
			rev = n[i].rev;
	return rev;
}

uint64_t
kview_seen(const struct kview *kv, const struct command *c, uint64_t cursor)
{
	bool renames = c->kind == COMMAND_rename;

	return known_rev(&kv->freed, renames ? c->dir2 : c->dir,
	    renames ? c->name2 : c->name, cursor);
}

uint64_t
kview_seen_both(const struct kview *kv, struct store_txn *t,
    const struct command *c, uint64_t cursor, uint64_t committed)
{
	uint64_t from = known_rev(&kv->made, c->dir, c->name, cursor);
	uint64_t to = known_rev(&kv->freed, c->dir2, c->name2, cursor);

	return tree_name_rev(t, c->dir, c->name) <= from &&
	    tree_name_rev(t, c->dir2, c->name2) <= to ? committed : cursor;
}

void
freed_carry(struct kview *kv, struct carry *c)
{
	carry_u32(c, &kv->freed.n);
	for (unsigned i = 0; i < OWN_NAMES; i++) {
		carry_u64(c, &kv->freed.at[i].dir);
		carry_u64(c, &kv->freed.at[i].rev);
		carry_text(c, kv->freed.at[i].name, sizeof kv->freed.at[i].name);
	}
}
