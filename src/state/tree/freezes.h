/*
 * freezes.h: files and directories that nobody may change for now, nor what is below them.
 *
 * Kept beside the nodes, and not as attributes: neither a copy nor a restore of them brings
 * a freeze along.  From LEVEL_STEER on.
 */
#ifndef TREE_FREEZES_H
#define TREE_FREEZES_H

#include "tree/tree.h"

/* From this feature level on, an operator account may freeze a path and break a lock. */
#define LEVEL_OPERATOR LEVEL_PERSON

struct tree_freeze {
	uint64_t node;
	uint64_t since_ns, until_ns; /* the tree's time; until 0: it is thawed by hand */
	uint32_t uid;
	char by[LIMIT_USER + 1], why[LIMIT_FREEZE_WHY + 1]; /* lines */
};

/* Those that are over count, too, until the next freeze or thaw clears them away. */
uint64_t tree_freezes(struct store_txn *);
bool tree_freeze_get(struct store_txn *, uint64_t node, struct tree_freeze *ret);
bool tree_freeze_next(struct store_txn *, uint64_t node, struct tree_freeze *ret);
void tree_freeze_put(struct store_txn *, const struct tree_freeze *);
void tree_freeze_del(struct store_txn *, uint64_t node);

/* Does it still hold at that time? */
bool tree_freeze_holds(struct store_txn *, const struct tree_freeze *, uint64_t now_ns);
/* Is that node frozen: itself, or a directory above any of its names? */
bool tree_frozen(struct store_txn *, uint64_t node, uint64_t now_ns, struct tree_freeze *ret);
/* Is something below that directory frozen, which would move with it? */
bool tree_frozen_below(struct store_txn *, uint64_t dir, uint64_t now_ns,
    struct tree_freeze *ret);
/* For who was refused: what is frozen, by whom, until when and why. */
void tree_freeze_tell(struct store_txn *, const struct tree_freeze *, uint64_t now_ns,
    char *ret, size_t size);

#endif
