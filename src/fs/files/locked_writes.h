/*
 * locked_writes.h: a release first commits the writes made under its lock, in any file (L8).
 *
 * While this host has locks, each draft records its writers.  A release or downgrade compares those
 * records with its holder, so the cost of a write does not depend on the number of locks.
 */
#ifndef FILES_LOCKED_WRITES_H
#define FILES_LOCKED_WRITES_H

#include "files/handle.h"

struct flusher;
struct holder;

/* Starts those commits, and delays the flusher as needed.  False: the command releases nothing. */
bool locked_writes_commit(struct flusher *, const struct command *);
/* Just before a release is sent.  False: a commit was refused for now, so repeat the release. */
bool locked_writes_settle(struct files *, uint64_t lock_node);
/* Has a release asked for writes that are not committed yet? */
bool locked_writes_are_due(const struct draft *);
/* Was the draft's last write made under a lock that has since been lost or broken? */
bool locked_writes_have_lost_lock(struct files *, struct draft *);
/* The lock passes on without the writes that are due, so they must not overwrite later ones. */
void locked_writes_abandon(struct files *, struct draft *);
/* A lock on the draft's own file is released.  Writes after a timed-out commit become due. */
void locked_writes_note_release(struct draft *, uint64_t lock_node);
/* Do writes that are due for that lock file wait for the result of a timed-out commit? */
bool locked_writes_have_undecided(struct files *, uint64_t lock_node);
/* The draft's commit is about to be sent.  A release must not overtake its validation. */
void locked_writes_sending(struct files *, struct draft *);
/* True: a validator has rejected a release's commit, and the writer may still complete the file. */
bool locked_writes_keep_rejected(struct files *, struct submission *, const struct outcome *);
/* The writes up to that generation are committed or discarded. */
void locked_writes_forget(struct files *, struct draft *, uint64_t generation);

/*
 * A truncation that the fence refuses (L9) stays in its draft, which can be neither written nor
 * committed until its process is granted an exclusive lock on that file.
 */
void locked_writes_requested(const struct handle *); /* any lock */
/* An exclusive one. */
void locked_writes_granted(struct files *, const struct handle *, const struct holder *);
int locked_writes_check(struct files *, const struct handle *); /* before a write; -ESTALE */
/* True: the draft must not be committed, and its flushes are answered.  It may be freed by then. */
bool locked_writes_withhold(struct files *, struct draft *);
/* A fence is about to end.  What it would refuse now must not be committed later. */
void locked_writes_void_fenced(struct files *);

#endif
