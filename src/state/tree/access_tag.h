/*
 * access_tag.h: a checksum of a node's identity, owner, group, mode and ACLs.
 *
 * A change set can require that the tag is unchanged.  No revision can serve for that: `rev' misses
 * a change of access, and a directory's `attr_rev' changes with every new entry.  Tags are stored
 * in the log and in proposals, so their computation must never change.
 */
#ifndef TREE_ACCESS_TAG_H
#define TREE_ACCESS_TAG_H

#include "command/command.h"
#include "tree/tree.h"

/* From this level on, an item's `mode' can have these flags. */
#define LEVEL_TAG_MODE LEVEL_RESTORE_CLOSE
enum {
	ACCESS_TAG_OF_ROOT = 1,	   /* the tag is the root's, which has no path */
	ACCESS_TAG_WITH_ZNODE = 2, /* the tag covers gov.acl too */
};

uint64_t access_tag_of(struct store_txn *, const struct attr *); /* never 0 */
/* An APPLY_UNCHANGED with the tag in `uid' and `gid'.  Only from LEVEL_ACCESS_TAG. */
struct apply_item access_tag_item(struct slice path, uint64_t tag);
/* The same for the node's present access, with the flags that the level allows. */
struct apply_item access_tag_condition(struct store_txn *, struct slice path, const struct attr *);
/* Does the item require a tag that the node (NULL: absent) does not have? */
bool access_tag_differs(struct store_txn *, const struct apply_item *, const struct attr *);
/* Does the item stay valid if its file is written after the change set's base revision? */
bool access_item_ignores_base(struct store_txn *, const struct apply_item *);

#endif
