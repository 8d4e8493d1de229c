/*
 * readers.c: see readers.h.
 */
#include "config.h"

#include "tree/readers.h"

#include <sys/stat.h>

#include "base/posix_acl.h"
#include "command/command.h"

struct audience_node
tree_audience_node(struct store_txn *txn, uint64_t ino)
{
	struct slice acl;
	struct attr a;

	if (!tree_node_get(txn, ino, &a))
		return (struct audience_node){.ino = ino, .mode = S_IFDIR | 0555};
	/* Without a mask, an ACL has no effect. */
	if (!(a.mode & S_IRWXG) || !tree_xattr_get(txn, ino, slice_str(POSIX_ACL_ACCESS), &acl))
		acl = SLICE_EMPTY;
	return audience_node_of(&a, acl);
}

void
tree_audience_of_dir(struct store_txn *txn, uint64_t dir, struct audience *ret)
{
	ret->n = 0;
	while (dir != 0 && ret->n <= LIMIT_DEPTH) {
		audience_add(ret, tree_audience_node(txn, dir));
		dir = dir == TREE_ROOT ? 0 : tree_parent(txn, dir);
	}
	for (unsigned i = 0; i < ret->n / 2; i++) {
		const struct audience_node lower = ret->nodes[i];

		ret->nodes[i] = ret->nodes[ret->n - 1 - i];
		ret->nodes[ret->n - 1 - i] = lower;
	}
}

void
tree_audience_of_path(struct store_txn *txn, struct slice path, struct audience *ret)
{
	ret->n = 0;
	for (uint64_t ino = TREE_ROOT; ino != 0;) {
		audience_add(ret, tree_audience_node(txn, ino));
		ino = path.len != 0 ? tree_name_ino(txn, ino, path_next(&path)) : 0;
	}
}

bool
tree_audience_covers(struct store_txn *txn, uint64_t file, const struct audience *other)
{
	struct slice name = SLICE_EMPTY;
	struct audience own = {0};
	bool covers = false;
	struct attr a;

	if (!tree_node_get(txn, file, &a))
		return false;
	for (uint64_t dir = 0; !covers && tree_backlink_next(txn, file, dir, name, &dir, &name);) {
		tree_audience_of_dir(txn, dir, &own);
		audience_add(&own, tree_audience_node(txn, file));
		covers = !audience_grows(&own, other, NULL, NULL);
	}
	audience_fini(&own);
	return covers;
}
