/*
 * readers.h: the audience (command/audience.h) of the tree's nodes, as the transaction shows them.
 *
 * The ACLs are borrowed from the transaction.  A directory whose attributes are unknown, as in a
 * partly evicted history, admits everybody.
 */
#ifndef TREE_READERS_H
#define TREE_READERS_H

#include "command/audience.h"
#include "tree/tree.h"

struct audience_node tree_audience_node(struct store_txn *, uint64_t ino);

/* These replace the nodes of *ret: by those from the root down to the directory, ... */
void tree_audience_of_dir(struct store_txn *, uint64_t dir, struct audience *ret);
/* ... or by the root and those of the path, as far as it exists. */
void tree_audience_of_path(struct store_txn *, struct slice path, struct audience *ret);

/* Is there a name of the file by which everybody in that audience can read it? */
bool tree_audience_covers(struct store_txn *, uint64_t file, const struct audience *);

#endif
