/*
 * locked_writes.h: a release first commits the writes made under its lock, in any file (L8).
 *
 * While this host has locks, each draft records its writers.  A release or downgrade compares those
 * records with its holder, so the cost of a write does not depend on the number of locks.
 */
#ifndef FILES_LOCKED_LOCKED_WRITES_H
#define FILES_LOCKED_LOCKED_WRITES_H

#include "files/locked/holders.h"

enum { MAX_RELEASES = 8 }; /* lock files that wait for one draft; with more, all of them wait */

struct locked_writes {
	/* Sole owner: locked/locked_writes.c */
	struct locked_writes *prev, *next; /* files->locked_writes */
	struct draft *draft;
	struct writer *writers; /* the most recent first; never empty */
	unsigned n_writers;
	pid_t first_thread, first_process; /* that began a truncated or new file, */
	uint64_t began_at;		   /* at this files->n_grants; 0: before all locks */
	struct lineage opener;		   /* of the draft, once a commit has needed validation */
	uint64_t due;			   /* generation that releases have asked for; 0: none */
	uint64_t releases[MAX_RELEASES];   /* their lock files */
	uint32_t n_releases;		   /* may exceed MAX_RELEASES by one */
	uint64_t tentative; /* generation that is committed only for a lock on another file */
	uint64_t visit;	    /* files->n_releases when a release last looked at it */
	bool needs_grant;   /* the fence has refused its truncation; this outlasts the fence */
	bool has_requested; /* a lock was requested through the handle that truncated it */
};

/* ---- recording ---- */

/* Before the handle's draft changes.  replaces_all: no earlier write remains. */
void locked_writes_writing(const struct handle *, bool replaces_all);
/* That thread has changed the draft.  begins: it starts a new content. */
void locked_writes_note(struct files *, struct draft *, pid_t tid, bool begins);
void locked_writes_note_pages(struct files *, struct draft *); /* the same for the page cache */
/* The draft's commit is about to be sent.  A release must not overtake its validation. */
void locked_writes_sending(struct files *, struct draft *);
/* The writes up to that generation are committed or discarded. */
void locked_writes_forget(struct files *, struct draft *, uint64_t generation);
void locked_writes_end_session(struct draft *); /* none is left, so no session binds the next */
void locked_writes_break(struct draft *);	/* its lock has passed on, so it cannot commit */
/* Was the draft's last write made under a lock that has since been lost or broken? */
bool locked_writes_have_lost_lock(struct files *, struct draft *);

/* ---- releases ---- */

/* That holder's lock is about to be released, so the writes under it become due. */
void locked_writes_mark_due(struct files *, const struct handle *lock, const struct holder *);
/* A lock on the draft's own file is released.  Writes after a timed-out commit become due. */
void locked_writes_note_release(struct draft *, uint64_t lock_node);
void locked_writes_precede_release(struct draft *, bool precedes); /* that release is under way */
void locked_writes_make_tentative(struct draft *);
/* Has a release asked for writes that are not committed yet? */
bool locked_writes_are_due(const struct draft *);
bool locked_writes_delay_release(const struct locked_writes *, uint64_t lock_node);
/* Do due writes wait for the result of a timed-out commit: the draft's, or any for that file? */
bool locked_writes_are_undecided(const struct draft *);
bool locked_writes_have_undecided(struct files *, uint64_t lock_node);
/* Visits each draft that has a record once, also if drafts are freed meanwhile. */
uint64_t locked_writes_begin_pass(struct files *);
struct draft *locked_writes_next(struct files *, uint64_t pass); /* NULL: the end */

/*
 * ---- the fence (L9) ----
 *
 * A truncation that the fence refuses stays in its draft, which can be neither written nor
 * committed until its process is granted an exclusive lock on that file.
 */
bool locked_writes_are_fenced(struct files *, const struct draft *);	/* would it refuse now? */
bool locked_writes_are_validated(struct files *, const struct draft *); /* has it a validator? */
bool locked_writes_need_grant(struct files *, struct draft *); /* notes a new refusal, too */
int locked_writes_refuse(struct files *, const struct draft *); /* -ESTALE, for `gov why' */
void locked_writes_requested(const struct handle *); /* any lock */
void locked_writes_granted(struct draft *);	     /* an exclusive one */
void locked_writes_lose_truncation(const struct draft *); /* its create is sent without that */
int locked_writes_check(struct files *, const struct handle *); /* before a write; -ESTALE */
int locked_writes_truncate(struct files *, struct handle *, uint64_t size); /* likewise */

void locked_writes_carry(struct files *, struct carry *);
void locked_writes_carry_marks(struct files *, struct carry *);

#endif
