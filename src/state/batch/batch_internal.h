/*
 * batch_internal.h: what the files of this room share.
 */
#ifndef BATCH_BATCH_INTERNAL_H
#define BATCH_BATCH_INTERNAL_H

#include "base/idmap.h"
#include "batch/batch.h"
#include "tree/name_map.h"
#include "tree/tree.h"

/* One change to be made.  Its slices point behind it. */
struct deed {
	struct command c;
	struct deed *next;
	uint8_t bytes[];
};

/* All of them, in their order. */
struct plan {
	struct store_txn *txn;
	const struct command *whole; /* that it is about */
	const struct batch_machine *machine;
	struct deed *first, **end;
	uint64_t n_born;  /* numbers taken, from whole->ino on */
	uint64_t n_nodes; /* made, changed and removed */
	uint64_t n_names; /* looked at */
	uint64_t bytes;	  /* of new content */
	uint64_t compared; /* bytes, to find out that there is nothing to do */
	/* plan_index.c: struct command of the deeds. */
	struct name_map names;	   /* the last one with that source or target */
	struct name_map made_dirs; /* the first mkdir */
	struct idmap nodes;	   /* the first one with that c.node */
	struct idmap twins, moved;  /* restore.c: struct twin, by the node's old number */
	struct plan_anchor {
		uint64_t was, is;
	} anchor; /* restore: the nearest directory above the current name that exists */
	bool copies; /* restore: plan no renames and no hard links */
	bool checks_parents; /* apply: from LEVEL_CHANGE_SET on */
	restore_observer *observer; /* of restore_survey(); or NULL */
	void *observer_arg;
	const char *why;
};

void plan_fini(struct plan *);
int plan_refuse(struct plan *, int err, const char *why);
/* One more node, or name: -E2BIG if there are too many. */
int plan_count_node(struct plan *);
int plan_count_name(struct plan *);
/* A copy of that command, with its slices and the caller's stamp, is the next. */
void plan_add(struct plan *, const struct command *);
uint64_t plan_number(struct plan *); /* of a new node */
/* The name goes, with all that is below it. */
int plan_remove(struct plan *, uint64_t dir, struct slice name, const struct attr *);

/* plan_index.c: lookups in the deeds planned so far, each in constant time. */
void plan_index_add(struct plan *, struct deed *);
void plan_index_fini(struct plan *);
/* The last command with that name as its source or target; NULL: none. */
const struct command *plan_last_of_name(const struct plan *, uint64_t dir, struct slice name);
/* The first directory that is to be made under that name; 0: none. */
uint64_t plan_made_dir(const struct plan *, uint64_t dir, struct slice name);
bool plan_has_node(const struct plan *, uint64_t node);

/* restore.c: paths become what they were. */
int restore_plan(struct plan *);
/* Does the directory have the same path as after that revision? */
bool restore_dir_unmoved(struct plan *, uint64_t rev, uint64_t dir);
/* Plans a new file or symlink at a free name: a copy of `then' as of that revision. */
int restore_copy(struct plan *, uint64_t rev, const struct attr *then, uint64_t dir,
    struct slice name);

/* reinstate.c: the file that a failed save has displaced comes back. */
int reinstate_plan(struct plan *); /* from history */
int put_back_plan(struct plan *);  /* from the command */

/* apply.c: files become what comes with the command. */
int apply_plan(struct plan *);

/* fill.c: a new file gets its owner and mode with its content. */
int fill_plan(struct plan *);

#endif
