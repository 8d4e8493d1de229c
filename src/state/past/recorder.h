/*
 * recorder.h: what one command leaves behind for those who ask later.
 *
 * It notes each value of the tree before it is changed, and puts all of them into the
 * store when the command has done its work: nothing that the command has borrowed moves
 * meanwhile.  A part of the machine (machine/machine.h), with the same rule: only the
 * store, the command and its time decide.
 */
#ifndef PAST_RECORDER_H
#define PAST_RECORDER_H

#include "base/buf.h"
#include "command/command.h"
#include "command/outcome.h"
#include "store/store.h"
#include "tree/tree.h"

struct recorder {
	struct store_watcher watcher;
	struct store_txn *txn;
	uint64_t rev;	     /* that the command makes */
	struct buf saved;    /* keys and values, in the order of their first change */
	unsigned n_saved;
	bool is_rollout; /* the caller sets this if the command finishes one */
	struct buf keys, values; /* of what was kept, for its record */
	uint64_t mortal;     /* had a lifetime until a moment ago */
	uint64_t made;	     /* the newest node that the command has made */
	uint64_t left, left_dir; /* a node that has lost a name in that directory */
	uint64_t above_of;   /* of that one, these are above it */
	unsigned n_above;
	uint64_t above[LIMIT_DEPTH + 1];
};

/* Before the command changes anything.  It makes that revision, if any. */
void recorder_begin(struct recorder *, struct store_txn *, uint64_t rev);
/* It has made it; `meta` is as it will be put.  `message`: NULL, or one instead of the
 * author's. */
void recorder_end(struct recorder *, const struct command *, const char *message,
    const struct outcome *, uint64_t now_ns, uint64_t lived_ns, struct tree_meta *);
/* It has changed nothing. */
void recorder_drop(struct recorder *);

/* History begins with the tree as it is. */
void past_begin(struct tree_meta *, uint64_t now_ns);
/* Revisions go on with that one: meta has it afterwards. */
void past_leap(struct store_txn *, struct tree_meta *meta, uint64_t rev, uint64_t now_ns);
/* The node at this index among those that a command forgets; 0: no more. */
uint64_t past_forgotten_file(const struct command *, size_t idx);
/* note, tag and forget.  0, or -errno and a sentence. */
int past_change(struct store_txn *, const struct command *, struct tree_meta *,
    const char **ret_why);
/* From LEVEL_EVICT on.  0 bytes: keep the present budget, whatever becomes of the quota. */
void past_set_budget(struct store_txn *, const struct tree_meta *, uint64_t bytes);
/* What gov.keep may say. */
bool past_keep_valid(struct slice text, uint32_t level);

#endif
