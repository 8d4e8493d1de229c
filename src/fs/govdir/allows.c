/*
 * allows.c: who may read the past.
 *
 * The kernel asks for owners and modes as they were.  That is not enough: who closes a
 * file that was open to all means what is in it, and so what was.  So the way to it must
 * be open to the caller today as well: by the names that it had, and for what has become
 * of the file itself and of the directories above it.  What was removed keeps the mode
 * that it had last.  root may read all.
 *
 * That is asked when something is opened.  What stat(2) says of a name, and where a link
 * leads, the kernel tells by itself.
 */
#include "config.h"

#include <sys/stat.h>

#include "govdir/govdir_internal.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/tree.h"

enum { READ = 4, SEARCH = 1 };

static bool
mode_grants(const struct attr *a, const struct credentials *who, uint32_t what)
{
	if (a->uid == who->uid)
		return (a->mode >> 6 & what) == what;
	if (credentials_in_group(who, a->gid))
		return (a->mode >> 3 & what) == what;
	return (a->mode & what) == what;
}

/* The node as it is, or was before it went. */
static bool
newest_grants(struct store_txn *t, uint64_t node, const struct credentials *who,
    uint32_t what)
{
	struct attr a;
	uint64_t gone;

	past_look(t, 0);
	if (tree_node_get(t, node, &a))
		return mode_grants(&a, who, what);
	gone = record_before(t, node, UINT64_MAX);
	if (gone == 0 || !past_has(t, gone - 1))
		return false;
	past_look(t, gone - 1);
	return tree_node_get(t, node, &a) && mode_grants(&a, who, what);
}

/* Of now: is the way open to all that is there of these names, the last one first? */
static bool
names_grant(struct store_txn *t, const struct slice *names, unsigned n,
    const struct credentials *who)
{
	struct tree_name at = {.ino = TREE_ROOT};
	struct attr a;

	past_look(t, 0);
	for (;; n--) {
		if (!tree_node_get(t, at.ino, &a))
			return true;
		if (n == 0)
			return mode_grants(&a, who, READ);
		if (!S_ISDIR(a.mode))
			return true;
		if (!mode_grants(&a, who, SEARCH))
			return false;
		if (!tree_name_get(t, at.ino, names[n - 1], &at))
			return true;
	}
}

/* Of now: the directories above it, wherever it is. */
static bool
way_grants(struct store_txn *t, uint64_t node, const struct credentials *who)
{
	struct slice name;
	struct attr a;

	past_look(t, 0);
	for (unsigned depth = 0; depth <= LIMIT_DEPTH && node != TREE_ROOT; depth++) {
		if (!tree_backlink_next(t, node, 0, SLICE_EMPTY, &node, &name))
			return true;
		if (!tree_node_get(t, node, &a) || !mode_grants(&a, who, SEARCH))
			return false;
	}
	return true;
}

bool
gov_old_allows(struct store_txn *t, const struct gov_old *o, fuse_req_t req)
{
	struct slice names[LIMIT_DEPTH + 1];
	uint64_t node = o->node;
	struct credentials who;
	uint32_t what = READ;
	bool allowed = true;
	unsigned n = 0;

	credentials_of(req, &who);
	if (who.uid == 0)
		return true;
	while (allowed && node != TREE_ROOT && n <= LIMIT_DEPTH) {
		allowed = newest_grants(t, node, &who, what);
		what = SEARCH;
		past_look(t, o->rev);
		if (!tree_backlink_next(t, node, 0, SLICE_EMPTY, &node, &names[n++]))
			allowed = false;
	}
	allowed = allowed && node == TREE_ROOT && names_grant(t, names, n, &who) &&
	    way_grants(t, o->node, &who);
	past_look(t, o->rev);
	return allowed;
}
