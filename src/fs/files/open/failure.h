/*
 * failure.h: what has gone wrong with a draft, and what it may still do.
 *
 * A draft has one of these states, whatever its content is.  The table in failure.c has all
 * transitions.  Which programs have yet to get an error is a separate matter: see owed.h.
 */
#ifndef FILES_OPEN_FAILURE_H
#define FILES_OPEN_FAILURE_H

struct carry;
struct draft;

/* By severity.  A handover stores the numbers up to FAILURE_FINAL. */
enum failure_state {
	/* The draft can be committed. */
	FAILURE_NONE,
	FAILURE_REFUSED, /* but only on request: RELEASE drops it */
	FAILURE_LOST,	 /* fsync has reported that the last writes are lost, and so does close */
	/* A write must come first. */
	FAILURE_INCOMPLETE, /* a commit would publish a part of the content, or a rejected one */
	/* All calls fail on the handles whose writes are lost. */
	FAILURE_FINAL,	   /* until the file is reopened */
	FAILURE_UNDECIDED, /* a commit has timed out, and may still be applied: timed_out.c */
	FAILURE_RESUMABLE, /* until a write has reported it; that handle then gets a new draft */
};
enum { FAILURE_N_STATES = FAILURE_RESUMABLE + 1 };

enum failure_event {
	/* For draft_recover(). */
	FAILURE_ON_WRITE,	/* a write or truncation has succeeded */
	FAILURE_ON_COMMIT,	/* a commit has succeeded */
	FAILURE_ON_LATE_COMMIT, /* a commit that had timed out was applied after all */
	/* For draft_fail(). */
	FAILURE_ON_REFUSED_COMMIT, /* a commit has failed, or a writer was killed */
	FAILURE_ON_FAILED_SYNC,	   /* fsync has failed, and nothing is left to commit */
	FAILURE_ON_REFUSED_WRITE,  /* a write, or content that stays in the draft, was refused */
	FAILURE_ON_DISCARD,	   /* the draft will not send its writes again */
	FAILURE_ON_NEW_START,	   /* after that: its writers may start again */
	FAILURE_ON_TIMEOUT,	   /* or: those writes are in a commit that has timed out */
	FAILURE_ON_LATE_CONFLICT,  /* that commit was refused, because the file had changed (F4) */
	FAILURE_ON_LATE_REFUSAL,   /* it has another error, or can no longer be applied */
};
enum { FAILURE_N_EVENTS = FAILURE_ON_LATE_REFUSAL + 1 };

struct failure {
	enum failure_state state;
	int err; /* from FAILURE_LOST on, the negative errno; else 0 */
};

void draft_fail(struct draft *, enum failure_event, int err);
void draft_recover(struct draft *, enum failure_event);

void failure_carry(struct carry *, struct draft *);
/* For FAILURE_UNDECIDED and FAILURE_RESUMABLE, which failure_carry() stores as FAILURE_FINAL. */
void failure_carry_timeout(struct carry *, struct draft *);

#endif
