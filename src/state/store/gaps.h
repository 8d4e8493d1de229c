/*
 * gaps.h: ranges in which the store's writer knows that there is no key.
 *
 * Creating a file looks up a dozen keys that do not exist: its name, its node, its attributes, its
 * lifetime, and more.  Each lookup would descend the whole B-tree.  Such keys are usually in an
 * empty family, or follow the key that was added last, so one gap per family answers most of them.
 *
 * Like the cache, the gaps outlive a commit.  They must see every key that is added.
 */
#ifndef STORE_GAPS_H
#define STORE_GAPS_H

#include "base/slice.h"

struct store_txn;

struct gaps {
	struct gap *of_family[UINT8_MAX + 1]; /* NULL: no lookup has failed there yet */
};

void gaps_clear(struct gaps *); /* forgets and frees all gaps */
bool gaps_contain(struct gaps *, struct slice key); /* true: the key does not exist */
/* The write transaction did not find the key.  This may seek, to find the gap around the key. */
void gaps_note_miss(struct gaps *, struct store_txn *, struct slice key);
void gaps_note_added(struct gaps *, struct slice key);

#endif
