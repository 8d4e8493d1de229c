/*
 * versions.c: see versions.h.
 */
#include "config.h"

#include "past/versions.h"

#include "command/command.h"
#include "past/follow.h"
#include "past/past_internal.h"
#include "tree/tree.h"

/* The newest place up to that revision. */
static bool
place_before(struct store_txn *txn, struct slice path, uint64_t at, struct past_place *ret)
{
	struct tree_name found = {0};
	struct past_name last = {0};
	struct slice rest, name = SLICE_EMPTY;

	while (past_has(txn, at)) {
		past_look(txn, at);
		*ret = (struct past_place){.ino = TREE_ROOT, .at = at};
		for (rest = path;; ret->ino = found.ino) {
			name = path_next(&rest);
			if (name.len == 0)
				return true;
			if (name.len > LIMIT_NAME ||
			    !tree_name_get(txn, ret->ino, name, &found))
				break;
			if (found.rev > ret->since)
				ret->since = found.rev;
		}
		past_look(txn, 0);
		if (name.len > LIMIT_NAME || !past_name_before(txn, ret->ino, name, at, &last))
			return false;
		at = last.until - 1;
	}
	return false;
}

static uint64_t
newest_rev(struct store_txn *txn)
{
	struct tree_meta meta = {0};

	tree_meta_get(txn, &meta);
	return meta.rev;
}

bool
past_place(struct store_txn *txn, struct slice path, struct past_place *ret)
{
	bool found = place_before(txn, path, newest_rev(txn), ret);

	past_look(txn, 0);
	return found;
}

/* ---- versions ---- */

struct version_list {
	struct past_version *at;
	unsigned n, max;
	uint64_t oldest;
};

/* One content under two names, one after the other, is one version: the older. */
static void
add_version(struct version_list *l, struct past_version v)
{
	struct past_version *last = l->n > 0 ? &l->at[l->n - 1] : NULL;

	if (last != NULL && last->ino == v.ino && last->made == v.made)
		*last = v;
	else if (l->n < l->max)
		l->at[l->n++] = v;
}

static void
add_contents(struct store_txn *txn, const struct past_place *p, struct version_list *l)
{
	struct past_version v = {.ino = p->ino};
	uint64_t at = p->at;
	struct attr a;

	do {
		past_look(txn, at);
		if (!tree_node_get(txn, p->ino, &a))
			return;
		v.made = a.rev;
		v.rev = a.rev > p->since ? a.rev : p->since;
		v.look = v.rev > l->oldest ? v.rev : l->oldest;
		add_version(l, v);
		at = a.rev - 1;
	} while (a.rev > p->since && a.rev > l->oldest && l->n < l->max);
}

unsigned
past_versions(struct store_txn *txn, struct slice path, struct past_version *ret,
    unsigned max)
{
	struct version_list l = {.at = ret, .max = max, .oldest = past_oldest(txn)};
	char earlier[LIMIT_PATH];
	struct past_place p;
	uint64_t at, ino;
	bool there = place_before(txn, path, newest_rev(txn), &p);

	while (there && l.n < max) {
		add_contents(txn, &p, &l);
		if (p.since <= l.oldest)
			break;
		at = p.since - 1;
		ino = p.ino;
		there = place_before(txn, path, at, &p);
		if (there)
			continue;
		past_look(txn, at);
		there = tree_node_path(txn, ino, earlier, sizeof(earlier), &path) &&
		    place_before(txn, path, at, &p);
	}
	past_look(txn, 0);
	return l.n;
}

/* ---- names ---- */

bool
past_name_next(struct store_txn *txn, uint64_t dir, struct slice after, struct slice *ret_name)
{
	struct slice from, key, value, name;
	struct tree_name now;
	uint64_t of, rev;
	struct key k, past;
	bool is_now;

	is_now = tree_name_next(txn, dir, after, ret_name, &now);
	/* No revision is that large: behind all that was kept of that name. */
	from = schema_key(&k, FAMILY_NAME, dir, 0, after);
	from = past_key(&past, from, after.len > 0 ? UINT64_MAX >> 8 : 0);
	if (!store_seek(txn, from, true, &key, &value) || !past_key_parse(key, &key, &rev) ||
	    !schema_parse(key, FAMILY_NAME, &of, NULL, &name) || of != dir)
		return is_now;
	if (!is_now || slice_cmp(name, *ret_name) < 0)
		*ret_name = name;
	return true;
}
