/*
 * save_undo.h: after a save has failed, remove its empty file and put the previous file back.
 *
 * The state machine decides whether there is still something to undo (batch/reinstate.c).  Where
 * the writer is told of the failure, the reply waits for the undo, so nothing that the writer does
 * next can overtake it.
 */
#ifndef REQUESTS_SAVE_UNDO_H
#define REQUESTS_SAVE_UNDO_H

#include "requests/requests.h"

/* All pointers are borrowed for the call. */
struct failed_save {
	uint64_t dir;
	struct slice name;
	uint64_t placeholder;	  /* the empty file that the writer created there; 0: none */
	struct removed *previous; /* NULL: history may have one */
	const struct credentials *cred;
	struct author author;
	uint64_t began_ns; /* clock_now_ns() */
	/* For `gov why'. */
	uint64_t ino; /* of the file that the writer has open */
	int err;
	const char *reason; /* NULL: nobody was told of a failure */
};

/* Was the content refused for its size?  Trying again would not help. */
bool save_is_out_of_space(int err);

/*
 * done() may be NULL, and may be called before this returns.  `changed': the name may lead to
 * another file now.  Without a quorum, done() is called and the undo is tried again later.
 */
void save_undo(struct requests *, const struct failed_save *,
    void (*done)(void *arg, bool changed), void *arg);
/* True: the refusal of this submission ends a save, and its finish() follows the undo. */
bool save_undo_refused(struct submission *, const struct outcome *);
/* Is that empty file about to be removed?  Not while the undo waits for a quorum. */
bool save_undo_is_pending(const struct requests *, uint64_t placeholder);

void save_undo_tick(struct requests *);

#endif
