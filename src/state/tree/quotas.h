/*
 * quotas.h: directory quotas and their usage (LEVEL_QUOTA).
 *
 * Each name below a directory counts as one file, plus the bytes of its content and extended
 * attributes.  A file with several hard links counts once for each.  The functions of tree.h
 * that change names, contents and attributes keep the usage current, so no command can miss it.
 * machine/quota.h enforces the limits.
 */
#ifndef TREE_QUOTAS_H
#define TREE_QUOTAS_H

#include "tree/tree.h"

struct tree_usage {
	uint64_t bytes, files;
};

struct tree_quota {
	uint64_t dir;
	struct tree_usage limit; /* 0: unlimited */
	struct tree_usage used;
};

/* The data of a quota command: one u64 for each.  A directory has only the first two. */
enum quota_field { QUOTA_BYTES, QUOTA_FILES, QUOTA_MAX_FILE, QUOTA_HISTORY, QUOTA_FIELDS };
#define QUOTA_UNCHANGED UINT64_MAX

uint64_t tree_quotas(struct store_txn *); /* how many there are */
bool tree_quota_get(struct store_txn *, uint64_t dir, struct tree_quota *ret);
/* In inode order, after `dir`. */
bool tree_quota_next(struct store_txn *, uint64_t dir, struct tree_quota *ret);
/* The innermost quota on `dir` or above it, and the next one further out. */
bool tree_quota_over(struct store_txn *, uint64_t dir, struct tree_quota *ret);
bool tree_quota_outer(struct store_txn *, struct tree_quota *);
void tree_quota_put(struct store_txn *, const struct tree_quota *);
void tree_quota_del(struct store_txn *, uint64_t dir);

/* The bytes that one name of the node counts. */
uint64_t tree_node_bytes(struct store_txn *, uint64_t ino);
/* Adds everything below `dir` to `sum`.  False: stopped at more than `max_files`. */
bool tree_usage_add(struct store_txn *, uint64_t dir, uint64_t max_files, struct tree_usage *sum);

/* Private to this module.  The node gained (n = 1) or lost (n = -1) a name in `dir`. */
void tree_quota_named(struct store_txn *, uint64_t dir, uint64_t ino, int n);
/* Call these around a change to the node's content or extended attributes. */
uint64_t tree_quota_before(struct store_txn *, uint64_t ino);
void tree_quota_after(struct store_txn *, uint64_t ino, uint64_t before);
void tree_check_quotas(struct store_txn *, struct finding *);

#endif
