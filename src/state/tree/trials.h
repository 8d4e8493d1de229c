/*
 * trials.h: changes that go back by themselves, unless somebody confirms them.
 *
 * A trial is known by its revision.  It has its own copy of what it has replaced: history may
 * be short there, or be forgotten meanwhile.  From LEVEL_TRIAL on.
 */
#ifndef TREE_TRIALS_H
#define TREE_TRIALS_H

#include "tree/tree.h"

/* One that has ended is kept for a while, so that who asks again is told the same. */
enum trial_state { TRIAL_OPEN = 1, TRIAL_CONFIRMED, TRIAL_WITHDRAWN };

struct tree_trial {
	uint64_t rev;
	enum trial_state state;
	bool temporary;	   /* it is meant to go back: nobody is asked to confirm it */
	uint64_t until_ns; /* as tree_meta.lived_ns */
	uint64_t node;	   /* that all of it is at, or below */
	uint64_t spare;	   /* the first of LIMIT_BATCHED numbers for what comes back */
	uint64_t host;	   /* where it was made, ... */
	uint32_t uid;	   /* ... and by whom */
	uint32_t n_paths;
	char by[LIMIT_USER + 1];
};

struct trial_node {
	uint64_t ino; /* 0: nothing */
	uint32_t mode, uid, gid;
};

/* One that a trial has changed. */
struct trial_path {
	struct slice path;
	uint64_t dir;		     /* that it was in */
	struct trial_node was, made; /* before the trial, and by it */
	struct slice content;	     /* of what was there; a link's target */
	struct slice xattrs;	     /* of that: names and values, as buf_slice16() */
};

bool tree_trial_get(struct store_txn *, uint64_t rev, struct tree_trial *ret);
bool tree_trial_next(struct store_txn *, uint64_t rev, struct tree_trial *ret);
void tree_trial_put(struct store_txn *, const struct tree_trial *);
void tree_trial_del(struct store_txn *, uint64_t rev);

/* The n-th, from 0 on.  Its slices point into `room`, which is emptied first. */
bool tree_trial_path_get(struct store_txn *, uint64_t rev, uint32_t n, struct buf *room,
    struct trial_path *ret);
void tree_trial_path_put(struct store_txn *, uint64_t rev, uint32_t n, const struct trial_path *);
void tree_trial_path_del(struct store_txn *, uint64_t rev, uint32_t n);

/* From LEVEL_TRIAL_CONTENT on, the hash of the content that the trial gave to its n-th path. */
void tree_trial_content_put(struct store_txn *, uint64_t rev, uint32_t n, uint64_t ino);
/* Does the file or link have that content?  False also if the trial has no hash. */
bool tree_trial_content_matches(struct store_txn *, uint64_t rev, uint32_t n, const struct attr *);

/* The latest rollback that skipped paths, from LEVEL_TRIAL_CONTENT on. */
struct trial_shortfall {
	uint64_t rev, at_ns;
	uint32_t n_skipped;
};
bool tree_trial_shortfall_get(struct store_txn *, struct trial_shortfall *ret);
void tree_trial_shortfall_put(struct store_txn *, const struct trial_shortfall *);

#endif
