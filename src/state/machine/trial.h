/*
 * trial.h: changes that go back by themselves (tree/trials.h); what this room's files share.
 */
#ifndef MACHINE_TRIAL_H
#define MACHINE_TRIAL_H

#include "machine/step.h"
#include "tree/trials.h"

/* What has a path now. */
struct trial_spot {
	uint64_t dir; /* 0: there is no directory for it */
	struct slice name;
	struct attr attr; /* ino 0: nothing */
};

#define TRIAL_PENDING "an earlier change to this path has a rollback pending; keep that change " \
	"with 'gov confirm' or roll it back with 'gov confirm --undo'"

/* trial.c */
bool trial_covers(struct machine_step *, const struct trial_spot *); /* an open trial changed it */
void trial_look(struct machine_step *, struct slice path, struct trial_spot *ret);
int trial_begin(struct machine_step *); /* its caller undoes what fails */
int trial_end(struct machine_step *);	/* confirm, withdraw */

/* withdraw.c: its paths are what they were.  Those that somebody has changed since stay as
 * they are: how many, and their names as far as there is room. */
unsigned withdraw(struct machine_step *, const struct tree_trial *, char *ret_kept, size_t size);
/* Would that change the n-th path now?  Only reads.  Updates the path's `was' to the access that it
 * would get.  A path whose directory is missing counts, and so does a directory that is not empty.
 */
bool withdraw_would_change(struct store_txn *, const struct tree_trial *, uint32_t n,
    struct trial_path *, struct trial_spot *ret);

#endif
