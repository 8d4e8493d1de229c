/*
 * pending.c: see pending.h.
 */
#include "config.h"

#include "tree/pending.h"

#include <assert.h>

#include "tree/schema.h"

bool
tree_is_pending(struct store_txn *txn, uint64_t ino)
{
	return schema_get_number(txn, FAMILY_PENDING, ino, 0) != 0;
}

void
tree_pending_put(struct store_txn *txn, uint64_t ino, uint64_t session)
{
	assert(ino != 0 && session != 0);
	schema_put_number(txn, FAMILY_PENDING, ino, 0, session);
}

bool
tree_pending_del(struct store_txn *txn, uint64_t ino)
{
	if (!tree_is_pending(txn, ino))
		return false;
	schema_del(txn, FAMILY_PENDING, ino, 0);
	return true;
}

bool
tree_pending_next(struct store_txn *txn, uint64_t ino, uint64_t *ret_ino, uint64_t *ret_session)
{
	struct reader value;

	if (!schema_next(txn, FAMILY_PENDING, ino, ret_ino, &value))
		return false;
	*ret_session = reader_u64(&value);
	return true;
}
