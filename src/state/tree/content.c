/*
 * content.c: bytes of regular files, targets of symbolic links.
 *
 * What is empty has no key.
 */
#include "config.h"

#include "tree/tree.h"

#include "tree/quotas.h"
#include "tree/schema.h"

struct slice
tree_content(struct store_txn *txn, uint64_t ino)
{
	struct reader r;

	return schema_get(txn, FAMILY_CONTENT, ino, 0, &r) ? reader_rest(&r) : SLICE_EMPTY;
}

void
tree_content_put(struct store_txn *txn, uint64_t ino, struct slice content)
{
	uint64_t before = tree_quota_before(txn, ino);
	struct key k;

	if (content.len == 0)
		schema_del(txn, FAMILY_CONTENT, ino, 0);
	else
		store_put(txn, schema_prefix(&k, FAMILY_CONTENT, 1, ino, 0),
		    content);
	tree_quota_after(txn, ino, before);
}

void
tree_content_del(struct store_txn *txn, uint64_t ino)
{
	tree_content_put(txn, ino, SLICE_EMPTY);
}
