/*
 * pending.h: new files in a gateway's directory whose first content is still to come.
 *
 * O_EXCL commits a name before its content.  Until the creator commits content or closes the file,
 * the file is not a key, so clients never receive an empty value that nobody wrote (LEVEL_SAVE).
 */
#ifndef TREE_PENDING_H
#define TREE_PENDING_H

#include "store/store.h"

bool tree_is_pending(struct store_txn *, uint64_t ino);
void tree_pending_put(struct store_txn *, uint64_t ino, uint64_t session);
bool tree_pending_del(struct store_txn *, uint64_t ino); /* false: it was not pending */
/* The next pending file after `ino', and the session that created it. */
bool tree_pending_next(struct store_txn *, uint64_t ino, uint64_t *ret_ino, uint64_t *ret_session);

#endif
