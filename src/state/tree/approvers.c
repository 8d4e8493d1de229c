/*
 * approvers.c: see approvers.h.
 */
#include "config.h"

#include "tree/approvers.h"

#include <sys/stat.h>

#include "tree/name_map.h"
#include "tree/rules.h"

static bool
may_write_dir(struct store_txn *txn, uint64_t dir, const struct tree_user *user)
{
	struct attr a;

	return tree_node_get(txn, dir, &a) && tree_permits(txn, &a, user, W_OK);
}

bool
tree_may_approve(struct store_txn *txn, uint64_t dir, const struct tree_user *user)
{
	struct slice value;
	uint32_t gid;

	if (user->privileged)
		return true;
	if (tree_rule(txn, dir, RULE_APPROVE, &value) && rule_approver_group(value, &gid))
		return tree_user_in_group(user, gid);
	return may_write_dir(txn, dir, user);
}

bool
tree_may_review(struct store_txn *txn, uint64_t dir, const struct tree_user *user)
{
	return tree_may_approve(txn, dir, user) || may_write_dir(txn, dir, user);
}

/* A new node has no group or ACL yet, so it counts as private if only its owner has access. */
static bool
may_read_proposed(struct store_txn *txn, const struct apply_item *item,
    const struct name_map *private_dirs, const struct tree_user *user)
{
	struct slice rest = item->path;
	struct attr a;
	bool exists = tree_node_get(txn, TREE_ROOT, &a);

	while (rest.len != 0) {
		struct slice name = path_next(&rest);
		size_t len = (size_t)((const char *)name.ptr - (const char *)item->path.ptr) +
		    name.len;

		if (exists && S_ISDIR(a.mode) && !tree_permits(txn, &a, user, X_OK))
			return false;
		exists = exists && S_ISDIR(a.mode) && tree_lookup(txn, a.ino, name, &a);
		if (!exists &&
		    name_map_find(private_dirs, 0, slice_of(item->path.ptr, len)) != NULL)
			return false;
	}
	return exists && S_ISREG(a.mode) ? tree_permits(txn, &a, user, R_OK) :
	    user->privileged || (item->mode & 0044) != 0;
}

void
tree_proposal_redact(struct store_txn *txn, struct slice items, const struct tree_user *user,
    struct buf *ret, struct buf *ret_hidden)
{
	struct name_map private_dirs = {0};
	struct apply_item item;
	struct reader r;

	for (reader_init(&r, items); apply_next(&r, &item) > 0;) {
		if (item.what == APPLY_DIR && (item.mode & 0011) == 0 && !user->privileged)
			name_map_put(&private_dirs, 0, item.path, &private_dirs);
		if (item.what != APPLY_FILE || may_read_proposed(txn, &item, &private_dirs, user)) {
			apply_add(ret, &item);
			continue;
		}
		item.content = SLICE_EMPTY;
		apply_add(ret_hidden, &item);
	}
	name_map_fini(&private_dirs);
}

struct tree_person
tree_person_of(const struct command *c)
{
	const struct stamp *st = &c->stamp;

	if (st->is_account)
		return (struct tree_person){st->uid, true, st->author.user};
	return (struct tree_person){st->privileged ? c->uid : st->uid, false, c->name};
}

bool
tree_same_person(struct tree_person a, struct tree_person b)
{
	return a.is_account && b.is_account ? slice_eq(a.name, b.name) : a.uid == b.uid;
}
