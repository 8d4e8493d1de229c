/*
 * sight.c: see sight.h.
 */
#include "config.h"

#include "ctl/sight.h"

#include <sys/stat.h>

#include <unistd.h>

#include "past/access.h"
#include "past/past.h"
#include "tree/rollouts.h"
#include "tree/shadow.h"

struct tree_user
sight_user(const struct principal *s)
{
	return (struct tree_user){.privileged = s->privileged, .uid = s->uid, .gid = s->gid,
	    .groups = s->groups, .n_groups = s->n_groups};
}

bool
sight_may(const struct principal *s, struct store_txn *txn, const struct attr *a, int want)
{
	const struct tree_user reader = sight_user(s);

	return tree_permits(txn, a, &reader, want);
}

static bool
covers_current_path(const struct scope *scope, struct store_txn *txn, uint64_t node,
    struct slice name)
{
	char bytes[LIMIT_PATH];
	struct slice path;
	const bool found = name.len == 0 ? tree_node_path(txn, node, bytes, sizeof(bytes), &path) :
	    tree_name_path(txn, node, name, bytes, sizeof(bytes), &path);

	return found && scope_covers(scope, path);
}

/* By the path at that revision: of the node itself, or of a name in it. */
static bool
in_scope(const struct scope *scope, struct store_txn *txn, uint64_t rev, uint64_t node,
    struct slice name)
{
	bool found;

	if (scope->paths_len == 0)
		return true;
	past_look(txn, rev);
	found = covers_current_path(scope, txn, node, name);
	past_look(txn, 0);
	return found;
}

bool
sight_reads(const struct principal *s, struct store_txn *txn, uint64_t rev, uint64_t node)
{
	const struct tree_user reader = sight_user(s);

	return in_scope(&s->scope, txn, rev, node, SLICE_EMPTY) &&
	    past_may_read(&reader, txn, rev, node);
}

bool
sight_lists(const struct principal *s, struct store_txn *txn, uint64_t rev, uint64_t dir,
    struct slice name)
{
	const struct tree_user reader = sight_user(s);
	struct attr committed;

	if (rev == 0 && !tree_node_get(txn, dir, &committed) && shadow_holder(txn, dir) != 0)
		return sight_reads_staged(s, txn, dir, name);
	return in_scope(&s->scope, txn, rev, dir, name) && past_may_read(&reader, txn, rev, dir);
}

bool
sight_reads_staged(const struct principal *s, struct store_txn *txn, uint64_t node,
    struct slice name)
{
	struct attr a;
	bool may;

	tree_view_as(txn, SHADOW_ANY_HOST);
	may = covers_current_path(&s->scope, txn, node, name) && tree_node_get(txn, node, &a) &&
	    sight_may(s, txn, &a, S_ISDIR(a.mode) ? R_OK | X_OK : R_OK);
	while (may && a.ino != TREE_ROOT)
		may = tree_node_get(txn, tree_parent(txn, a.ino), &a) &&
		    sight_may(s, txn, &a, X_OK);
	past_look(txn, 0);
	return may;
}
