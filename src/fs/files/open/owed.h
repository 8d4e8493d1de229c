/*
 * owed.h: the error that a handle has yet to report (F2).
 *
 * A commit can fail while no call waits for it, and it can hold the writes of several handles.
 * Each of them then owes its program that error.  A write, an fsync or a close ends the debt by
 * returning it.  An unlock does not, because programs seldom check its result.
 *
 * An error that lasts until the file is reopened belongs to the draft: see draft_failed().
 */
#ifndef FILES_OPEN_OWED_H
#define FILES_OPEN_OWED_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct carry;
struct draft;
struct handle;

struct owed {
	int err; /* 0: none, and the next three are unused */
	enum owed_kind {
		OWED_ATTEMPT, /* the draft has kept the writes: a write or a commit supersedes it */
		OWED_LOSS,    /* the writes are gone */
	} kind;
	enum owed_party {
		OWED_OPENER = 1 << 0,
		OWED_WRITER = 1 << 1,
		OWED_FIRST_CLOSE = 1 << 2,
		OWED_UNLOCK = 1 << 3,
	} parties;    /* that have not got the error */
	pid_t writer; /* the process that wrote last */
	bool is_reported;     /* a call has returned the failure of the handle's last writes */
	uint64_t first_write; /* generation of the oldest that is neither committed nor lost */
	int reported;	      /* the last error that the writer was told of; 0: none */
	uint64_t reported_wrote; /* the handle's `wrote' at that time */
};

/* ---- what happens to a handle's writes ---- */

void owed_writing(struct handle *, uint64_t generation); /* before that becomes its `wrote' */
void owed_left_draft(struct handle *);
/* A commit has failed, and no call has reported that, but its writes are still in the draft. */
void owed_attempt_failed(struct draft *, int err);
void owed_attempt_succeeded(struct draft *);
/* The writes up to that generation are gone.  is_repeat: they had failed before. */
void owed_writes_lost(struct draft *, uint64_t generation, int err, bool is_repeat);
void owed_page_lost(struct handle *, int err);
/* Has the handle made writes that are neither committed nor lost? */
bool owed_has_writes(const struct handle *);

/* ---- what its calls return: 0 or a negative errno ---- */

/* `err' is the result of the call's own commit.  An earlier loss takes precedence. */
int owed_at_sync(struct handle *, int err);
int owed_at_close(struct handle *, pid_t tid, int err);
int owed_at_unlock(struct handle *);
/* A write in place must not be committed without the lost one before it (F1). */
int owed_at_write(struct handle *);
int owed_take(struct handle *); /* for any other call that reports the error */
void owed_reported(struct handle *, int err); /* a close need not log that error again */
/* A write, a truncation or an fsync returns the error with which the draft has failed. */
void owed_failure_reported(struct handle *);
/* It reads from the start under a new lock, so it sees the loss that an unlock has reported. */
void owed_start_over(struct handle *);

/* ---- for the next process ---- */

/* The format has one error and one set of parties for each draft.  `d' is NULL for the rest of its
 * handles.  The section of files_carry_owed() has those of each handle. */
void owed_carry_draft(struct carry *, struct handle *, const struct draft *d);
void owed_carry_parties(struct carry *, const struct draft *);
void owed_carry(struct carry *, struct handle *);

#endif
