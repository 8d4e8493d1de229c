/*
 * account_ids.h: chooses the user and group IDs of accounts, and finds those that collide.
 */
#ifndef OPERATIONS_ACCOUNT_IDS_H
#define OPERATIONS_ACCOUNT_IDS_H

#include "operations/handlers.h"

/* The primary group for an account that is given none; see command/private_group.h. */
uint32_t account_private_group(struct store_txn *, uint32_t uid);
/* A user ID that no account and no local user has.  0: there is none to suggest. */
uint32_t account_free_uid(struct store_txn *);
/* Health notices for the accounts whose primary group was not given to them, but is in use. */
json_t *account_group_notices(const struct query *);

#endif
