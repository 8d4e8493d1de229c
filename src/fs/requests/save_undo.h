/*
 * save_undo.h: after a refused save, remove its empty file and put the previous file back (F11).
 *
 * install, a lock library and SQLite all call unlink, create and write, and only install wants the
 * old file back.  So a save is undone only where a validator declares the name to be
 * configuration, and only during the system call that reports the refusal.  The state machine
 * decides whether there is still something to undo (batch/reinstate.c).
 */
#ifndef REQUESTS_SAVE_UNDO_H
#define REQUESTS_SAVE_UNDO_H

#include "requests/requests.h"

/* All pointers are borrowed for the call. */
struct failed_save {
	fuse_req_t req; /* the call that reports the refusal; NULL: none */
	uint64_t dir;
	struct slice name;
	uint64_t placeholder;	  /* the empty file that the writer created there; 0: none */
	struct removed *previous; /* or NULL */
	const struct credentials *cred;
	struct author author;
	/* For `gov why'. */
	uint64_t ino; /* of the file that the writer has open */
	int err;
	const char *reason;
};

/* Was the content refused for its size?  Trying again would not help. */
bool save_is_out_of_space(int err);
/* Is this a validator's rejection, or a refusal for size of a name that has a validator? */
bool save_is_undoable(struct requests *, uint64_t dir, struct slice name, const struct outcome *);
bool save_has_validator(struct requests *, uint64_t dir, struct slice name);

/*
 * For a refusal that save_is_undoable() accepts.  False: nothing is undone.  Otherwise done() is
 * called, possibly before this returns, and must answer the request.
 */
bool save_undo(struct requests *, const struct failed_save *, void (*done)(void *arg), void *arg);
/* True: this create, link or rename ends a save, and its finish() follows the undo. */
bool save_undo_refused(struct submission *, const struct outcome *);
/* Is that empty file about to be removed? */
bool save_undo_is_pending(const struct requests *, uint64_t placeholder);

#endif
