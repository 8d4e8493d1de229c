/*
 * capacity.h: the conditions and texts of the alarms about quotas and history retention.
 *
 * Every user can read alarms, so a path stops at the first directory that not everyone may list.
 */
#ifndef STATUS_CAPACITY_H
#define STATUS_CAPACITY_H

#include "store/store.h"

enum { CAPACITY_TEXT = 512 };

/* Each returns true, and a text, if its alarm applies. */
bool capacity_tree(struct store_txn *, bool *ret_full, char ret[CAPACITY_TEXT]);
bool capacity_directories(struct store_txn *, char ret[CAPACITY_TEXT]);
bool capacity_history(struct store_txn *, uint64_t now_ns, char ret[CAPACITY_TEXT]);

/* Writes start to fail as soon as a file of the maximum size does not fit. */
struct tree_meta;
bool capacity_is_full(const struct tree_meta *);

#endif
