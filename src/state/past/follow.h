/*
 * follow.h: what has happened to a path, newest first, whatever file had its name.
 *
 * Programs that save a file put another one in its place, and people move files: so who
 * asks for the history of a path means that of the file which has it now, before that of
 * the one which it replaced, or its own under an earlier name.
 */
#ifndef PAST_FOLLOW_H
#define PAST_FOLLOW_H

#include "base/limits.h"
#include "store/store.h"

/* What somebody may keep between two questions. */
struct follow {
	uint64_t node;	 /* whose records come next */
	uint64_t dir;	 /* where it had its name; 0: the root, which has none */
	uint64_t since;	 /* revision that gave it that name */
	uint64_t before; /* the next record is older than that revision */
	size_t name_len;
	char name[LIMIT_NAME];
};

/* Begins at a path as it is now or, if there is none, as it was last; below TREE_ROOT.
 * False: there never was one, as far as is kept. */
bool follow_path(struct store_txn *, struct slice path, struct follow *ret);
/* Begins at a name as it was after that revision.  False: there was none. */
bool follow_name(struct store_txn *, uint64_t rev, uint64_t dir, struct slice name,
    struct follow *ret);
/* To who had which name after an older revision; false: nobody. */
bool follow_back_to(struct store_txn *, uint64_t rev, struct follow *);
/* Nothing of that revision, and none of what came later. */
void follow_until(struct follow *, uint64_t rev);
/* The next older record; 0: no more. */
uint64_t follow_next(struct store_txn *, struct follow *);

/* Who had a name before that revision, and lost it in it or earlier. */
struct past_name {
	uint64_t ino;
	uint64_t since, until; /* revisions that gave and took it */
};
bool past_name_before(struct store_txn *, uint64_t dir, struct slice name, uint64_t rev,
    struct past_name *ret);
/* Who was the next one to lose it, after that revision. */
bool past_name_after(struct store_txn *, uint64_t dir, struct slice name, uint64_t rev,
    struct past_name *ret);

/* The first revision after that one which changed the node, or what is in it; 0: none. */
uint64_t past_node_next(struct store_txn *, uint64_t ino, uint64_t rev);

#endif
