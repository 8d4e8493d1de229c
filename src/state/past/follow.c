/*
 * follow.c: see follow.h.
 */
#include "config.h"

#include "past/follow.h"

#include "command/command.h"
#include "past/past_internal.h"
#include "tree/tree.h"

/* Old values of a name are in the order of revisions; some say that nobody had it. */
static bool
taken_name(struct store_txn *txn, uint64_t dir, struct slice name, uint64_t rev, bool after,
    struct past_name *ret)
{
	struct slice key, from, found, of, value;
	struct key k, past;
	struct reader r;

	key = schema_key(&k, FAMILY_NAME, dir, 0, name);
	do {
		from = past_key(&past, key, rev + 1);
		if (!(after ? store_seek(txn, from, false, &found, &value) :
		    store_seek_back(txn, from, &found, &value)) ||
		    !past_key_parse(found, &of, &ret->until) || !slice_eq(of, key))
			return false;
		rev = after ? ret->until : ret->until - 1;
		reader_init(&r, value);
		ret->ino = reader_u64(&r);
		ret->since = reader_u64(&r);
	} while (ret->since == PAST_NOBODY);
	return reader_ok(&r);
}

bool
past_name_before(struct store_txn *txn, uint64_t dir, struct slice name, uint64_t rev,
    struct past_name *ret)
{
	return taken_name(txn, dir, name, rev, false, ret);
}

bool
past_name_after(struct store_txn *txn, uint64_t dir, struct slice name, uint64_t rev,
    struct past_name *ret)
{
	return taken_name(txn, dir, name, rev, true, ret);
}

uint64_t
past_node_next(struct store_txn *txn, uint64_t ino, uint64_t rev)
{
	struct slice value;
	uint64_t next;

	return index_node_after(txn, ino, rev, false, &value, &next) ? next : 0;
}

/* ---- where it begins ---- */

static void
go_to_name(struct follow *f, uint64_t node, uint64_t dir, struct slice name, uint64_t since)
{
	f->node = node;
	f->dir = dir;
	f->since = since;
	f->name_len = name.len;
	memcpy(f->name, name.ptr, name.len);
}

/* A name in f->node, as it is at that revision (0: now), or was last before. */
static bool
enter_name(struct store_txn *txn, struct slice name, uint64_t *at, struct follow *f)
{
	uint64_t dir = f->node;
	struct tree_name entry;
	struct past_name last = {0};

	if (past_name_get(txn, *at, dir, name, &entry)) {
		go_to_name(f, entry.ino, dir, name, entry.rev);
		return true;
	}
	if (!past_name_before(txn, dir, name, *at == 0 ? UINT64_MAX >> 8 : *at, &last))
		return false;
	go_to_name(f, last.ino, dir, name, last.since);
	*at = last.until - 1;
	return true;
}

bool
follow_path(struct store_txn *txn, struct slice path, struct follow *ret)
{
	struct slice name;
	uint64_t at = 0;

	*ret = (struct follow){.node = TREE_ROOT, .before = UINT64_MAX};
	while ((name = path_next(&path)).len > 0) {
		if (name.len > LIMIT_NAME || !enter_name(txn, name, &at, ret))
			return false;
	}
	/* That it went is the last thing that has happened to it. */
	ret->before = at == 0 ? UINT64_MAX : at + 2;
	return true;
}

void
follow_until(struct follow *f, uint64_t rev)
{
	if (rev < f->before)
		f->before = rev;
}

/* ---- what was before ---- */

/* The name that the node had until it got this one. */
static bool
earlier_name(struct store_txn *txn, struct follow *f)
{
	struct tree_name entry;
	struct slice name;
	uint64_t dir;
	bool had;

	if (!past_has(txn, f->since - 1))
		return false;
	past_look(txn, f->since - 1);
	had = tree_backlink_next(txn, f->node, 0, SLICE_EMPTY, &dir, &name) &&
	    tree_name_get(txn, dir, name, &entry) && entry.rev < f->since;
	if (had)
		go_to_name(f, f->node, dir, name, entry.rev);
	past_look(txn, 0);
	return had;
}

static bool
go_back(struct store_txn *txn, struct follow *f)
{
	struct slice name = slice_of(f->name, f->name_len);
	struct past_name last = {0};
	bool had;

	if (f->dir == 0)
		return false;
	had = past_name_before(txn, f->dir, name, f->since, &last);
	follow_until(f, f->since);
	if (had && last.until == f->since) {
		f->node = last.ino;
		f->since = last.since;
		return true;
	}
	if (earlier_name(txn, f))
		return true;
	if (!had)
		return false;
	f->node = last.ino;
	f->since = last.since;
	follow_until(f, last.until + 1);
	return true;
}

uint64_t
follow_next(struct store_txn *txn, struct follow *f)
{
	uint64_t rev;

	do {
		rev = f->node == TREE_ROOT ? record_last(txn, f->before) :
		    record_before(txn, f->node, f->before);
		if (rev != 0 && rev >= f->since) {
			f->before = rev;
			return rev;
		}
	} while (go_back(txn, f));
	return 0;
}

bool
follow_name(struct store_txn *txn, uint64_t rev, uint64_t dir, struct slice name,
    struct follow *ret)
{
	struct tree_name entry;

	*ret = (struct follow){.before = rev + 1};
	if (!past_name_get(txn, rev, dir, name, &entry))
		return false;
	go_to_name(ret, entry.ino, dir, name, entry.rev);
	return true;
}

bool
follow_back_to(struct store_txn *txn, uint64_t rev, struct follow *f)
{
	struct tree_name entry;

	while (f->since > rev) {
		if (!go_back(txn, f))
			return false;
	}
	return past_name_get(txn, rev, f->dir, slice_of(f->name, f->name_len), &entry) &&
	    entry.ino == f->node;
}
