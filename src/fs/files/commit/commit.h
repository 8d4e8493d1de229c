/*
 * commit.h: a draft becomes a command, and the command's result returns to the draft.
 *
 * A draft has at most one commit under way, and it carries only what was written.  Every commit
 * ends in commit_finish(), which decides what a refusal does to the draft, and answers the waiting
 * calls (flusher.h).  calls/ says when a commit is due, except for files that stay open (kept.c).
 */
#ifndef FILES_COMMIT_COMMIT_H
#define FILES_COMMIT_COMMIT_H

#include "files/mapping/mapping.h"
#include "files/upcalls.h"

/* commit.c.  Unchanged content of a TTL file only refreshes the TTL: may_refresh(). */
bool commit_needed(const struct draft *);
void commit_start(struct files *, struct draft *); /* it may end at once, and free the draft */
/* The truncation goes ahead, and its writer still replaces the whole content afterwards. */
void commit_make_early(struct draft *);
void commit_start_early(struct files *, struct draft *);
/* Sees to it that a deferred create goes first. */
void commit_deferred(struct files *, uint64_t ino);
/* The same before a change of owner or group that the file's creator could not make. */
void commit_before_chown(struct files *, const struct knode *, const struct command *setattr);
/* Times that its maker has set of a new file go before what others write to it. */
void commit_given(struct files *, uint64_t ino);
/* The result of a commit whose file has no name any more. */
int commit_removed(struct files *, const struct draft *, bool expected);
void commit_tick(struct files *);
void commit_finish(struct submission *, const struct outcome *); /* committed.c */
void commit_interrupts(struct files *); /* flush.c: killed callers stop waiting */

/* kept.c: when to commit a heartbeat, log or pid file that stays open; see also upcalls.h */
void kept_rewind(struct files *, struct draft *); /* before a truncation to nothing */
/* Before a write.  -EINVAL: it is to report that earlier heartbeats were rejected. */
int kept_write(struct files *, struct handle *, uint64_t off, bool appends);
/* Before the times are set.  0, or -errno; 1: the TTL is left to a commit that is due. */
int kept_touch(struct files *, fuse_req_t, uint64_t ino);
void kept_complete(struct files *, struct draft *); /* its writer says so of the content */
/* Is this failed commit to be forgotten, so that the draft waits for the next commit point? */
bool kept_can_repeat(const struct submission *, const struct outcome *);
void kept_repeat(struct files *, const struct submission *, const struct outcome *);
void kept_committed(struct draft *);
void kept_carry(struct carry *, struct draft *);
void kept_carry_repeat(struct carry *, struct draft *);

/* void_writes.c */
/* True: the draft must not be committed, and its flushes are answered.  It may be freed by then. */
bool void_writes_withhold(struct files *, struct draft *);
/* The lock passes on without the writes that are due, so they must not overwrite later ones. */
void void_writes_abandon(struct files *, struct draft *);
void void_writes_session_lost(struct files *); /* the same for all drafts */
/* A fence is about to end.  What it would refuse now must not be committed later. */
void void_writes_fenced(struct files *);

/* large.c: large commits that wait for their turn */
void large_turn(struct files *);    /* others may have ended */
void large_tick(struct files *);    /* now and then */
void large_release(struct files *); /* all go at once */

#endif
