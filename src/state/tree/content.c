/*
 * content.c: bytes of regular files, targets of symbolic links.
 *
 * What is empty has no key.
 */
#include "config.h"

#include "tree/tree.h"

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
	struct key k;

	if (content.len == 0)
		tree_content_del(txn, ino);
	else
		store_put(txn, schema_prefix(&k, FAMILY_CONTENT, 1, ino, 0),
		    content);
}

void
tree_content_del(struct store_txn *txn, uint64_t ino)
{
	schema_del(txn, FAMILY_CONTENT, ino, 0);
}
