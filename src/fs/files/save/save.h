/*
 * save.h: whether a save may go on after something has gone wrong, and how that is reported.
 *
 * A refused write, a timeout, an expiry or a lost race for the name never lets a part of a save be
 * committed over other content (F1, F11).  This module gives each handle its draft, decides when
 * that draft is given up, and undoes a refused save.  It starts no commit of a draft.
 */
#ifndef FILES_SAVE_SAVE_H
#define FILES_SAVE_SAVE_H

#include "files/content/content.h"

struct reason;

/* write.c */
/* Gives the handle its process's draft: at its open(2), and after a failure in which it had no
 * part.  tid: the calling thread, or 0. */
void draft_join(struct files *, struct handle *, pid_t tid);
struct draft *draft_new(const struct handle *);
void draft_take(struct draft *, struct handle *);    /* it is that handle's, too */
void draft_note_release(struct draft *);	     /* of one of its handles */
void draft_leave(struct files *, struct handle *); /* the last handle frees it */
/* The node's name is gone before its first commit: nobody creates it any more. */
void draft_disown(const struct knode *);
void draft_by(struct files *, struct draft *, pid_t tid); /* that thread's program is the author */
int draft_truncate(struct files *, struct handle *, uint64_t size); /* it may get a new draft */

/* save.c: the steps of a save */
/* The handle has created its file, in the place of `previous' unless that is NULL. */
void save_begin(struct files *, struct handle *, struct removed *previous, int open_flags);
void save_truncated(struct draft *); /* to nothing, as by O_TRUNC */
void save_complete(struct files *, struct handle *); /* by fsync or the last close */
void save_declare_complete(struct draft *);	     /* GOVFS_IOC_COMPLETE */
void save_prepare_commit(struct draft *, struct submission *);
void save_end(struct files *, struct draft *); /* the previous file is no longer needed */

/* save.c: refusals */
void save_write_failed(struct files *, struct handle *, int err);
void save_refused(struct files *, struct draft *, const struct outcome *); /* a commit has failed */
/* The draft is dropped, and its descriptors fail until the file is reopened. */
void save_discard(struct files *, struct draft *, int err);
/* Its writes were refused or have lost their lock.  See save_before_use(). */
bool save_is_refused(struct files *, const struct draft *);
bool save_is_overtaken(struct files *, const struct draft *); /* by another commit of the file */
/* Both of these.  A refusal then concerns only its own descriptors. */
bool save_is_past_refusal(struct files *, const struct draft *);
void save_give_up(struct files *, struct draft *); /* drops such writes */
/*
 * Before a write, a truncation or a read from the start.  Refused writes can be continued only
 * until the file changes, or their process opens it again or reads it under a new lock.
 */
void save_before_use(struct files *, const struct handle *, pid_t tid, bool has_acquired);
/* Before a write in place.  Returns the handle's unreported loss, unless this starts over. */
int save_check_gap(struct files *, struct handle *, uint64_t off);
/* Many programs read as many bytes as stat reports, so it counts as a read: save_before_use(). */
void save_before_stat(struct files *, uint64_t ino, pid_t tid);
/* A write with O_DSYNC has failed at its commit, so its bytes must not stay in the draft. */
void save_sync_write_failed(struct files *, struct handle *, size_t size, int err);
/* The request is about to fail.  True: done() follows an undo (requests/save_undo.h). */
bool save_undo_draft(struct files *, fuse_req_t, struct draft *, const struct reason *,
    void (*done)(void *), void *arg);

/* failed_close.c */
/* Answers a FLUSH, and reports an error.  With an error, req may be NULL. */
void close_reply(struct files *, fuse_req_t, struct handle *, int err);
/* Fails a write, truncation or fsync, after the undo of the save if one is due. */
void refusal_reply(struct files *, fuse_req_t, struct handle *, int err);
void failed_close_resume(struct files *); /* when the replay has moved, and at each tick */
void rejection_log(struct files *, const struct draft *); /* of a commit that nobody waits for */

/* timed_out.c: the result of a commit that has timed out (O5) */
void timed_out_begin(struct files *, const struct submission *);
void timed_out_tick(struct files *);
/* A command that nobody waits for.  True: it is a deferred create whose name this kernel has. */
bool timed_out_applied(struct files *, const struct engine_applied *);
void timed_out_jumped(struct files *);
/* No command that precedes this applied probe can be applied any more. */
void timed_out_decide_before(struct files *, const struct stamp *probe);
void timed_out_ignore_result(struct draft *); /* a late success must not revive later writes */
void timed_out_carry(struct files *, struct carry *);

/* timed_out.c: going on with a new draft */
/* After FAILURE_ON_DISCARD.  rewrites: only from the start of the file. */
void timed_out_allow_new_start(struct draft *, bool rewrites);
/* draft_failed() for a write.  If it returns 0, the handle may have a new draft. */
int timed_out_write(struct files *, struct handle *, bool is_at_start);
/* As timed_out_write(), for a truncation. */
int timed_out_truncate(struct files *, struct handle *, uint64_t size);
void timed_out_restart(struct files *, struct handle *); /* it reads again under a new lock */
/* Gives the handle a new draft in place of its failed one.  False: the result is still open. */
bool timed_out_resume(struct files *, struct handle *);

/* expired.c */
void expired_applied(struct files *, const struct engine_applied *);
void expired_jumped(struct files *, const struct change *);
/* -ESTALE if the file has expired, and the draft cannot create it again; else 0. */
int expired_error(struct files *, const struct draft *);
/* Notes what an expiry would need to know.  Call it when a writer or an alias comes. */
void expired_watch(struct files *, struct file *);
void expired_forget(struct files *, struct file *);
int expired_refuse(const struct file *); /* -ESTALE, explained for `gov why' */
/* The commit that creates the file again is over.  Returns the error for its writer. */
int expired_finish(struct files *, struct draft *, const struct outcome *);
void expired_carry(struct carry *, struct file *);

/* created.c: a deferred create.  No other file changes its node's `creating'. */
void created_sending(struct files *, const struct knode *);
void created_answered(struct files *, const struct knode *, bool is_undecided);
bool created_is_under_way(const struct file *);
/* Both return false if the replay is to tell the kernel of the name. */
bool created_applied(struct files *, const struct engine_applied *); /* any command of this host */
bool created_succeeded(struct files *, const struct knode *, const struct engine_applied *);
/* The file that another program has created under that name meanwhile; or 0. */
uint64_t created_meanwhile(struct files *, const struct knode *);
/* A new file whose create was refused becomes an alias of `real'. */
void created_join(struct files *, const struct knode *, const struct attr *real);
/* Has the handle lost a create race, against a file that its user may not read, or not open? */
bool created_refuses_read(struct files *, fuse_req_t, const struct handle *, bool is_paged);
bool created_refuses_lock(struct files *, fuse_req_t, const struct handle *);
void created_forget_winner(struct files *, const struct handle *ending);

#endif
