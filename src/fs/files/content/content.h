/*
 * content.h: the bytes and attributes of drafts, and the committed versions below them.
 *
 * Only this module changes a draft's content, by the transitions of open/draft.h.  It enforces the
 * limits of size and memory.  Whether a call may change the draft at all is decided in save/, and
 * when the draft is sent in commit/.  shown.h says what a process sees of it.
 */
#ifndef FILES_CONTENT_CONTENT_H
#define FILES_CONTENT_CONTENT_H

#include "files/content/shown.h"
#include "files/content/version.h"
#include "files/content/widen.h"
#include "files/open/open.h"

/* edit.c: bytes */
void draft_init_content(struct draft *);
void draft_fini_content(struct files *, struct draft *); /* after draft_drop() */
/* Before a write: forgets the content that a forced commit has left, unless this continues it. */
void draft_continue(struct files *, const struct handle *, bool appends);
int draft_write(struct files *, struct handle *, const char *, size_t,
    uint64_t off);
int draft_append(struct files *, struct handle *, const char *, size_t);
int draft_resize(struct files *, struct handle *, uint64_t size); /* see draft_truncate() */
void draft_begin_truncated(const struct handle *); /* its deferred create has O_TRUNC */
void draft_date_truncation(struct draft *, uint64_t rev); /* it yields to later revisions */
void draft_forget_cutter(struct draft *, const struct handle *leaving);
int draft_fill(struct files *, struct draft *); /* it is to be the whole content */
/* As draft_fill(), after an expiry: there is no committed content to add to. */
int draft_fill_expired(struct files *, struct draft *);
void draft_refill(struct files *, struct draft *, struct version *newer); /* around its parts */
/* Gives a draft without writes something to commit: attributes, or the file itself. */
void draft_touch(struct files *, struct draft *);
void draft_set_dirty(struct files *, struct draft *, bool);
void draft_drop(struct files *, struct draft *);  /* discards its writes */
void draft_clear(struct files *, struct draft *); /* the same, but they stay due for a release */
void draft_unpin(struct files *, const struct draft *); /* its writers will read something else */

/* edit.c: writers, and conditions */
void draft_note_writer(struct files *, struct draft *, uint64_t lock_owner); /* after a write */
void draft_involve(struct handle *);	/* it counts as a writer of what its draft has now */
void draft_involve_all(struct draft *); /* all its handles count as writers of a new generation */
void draft_excuse(struct handle *);	/* it has no part in its draft's writes */
void draft_expect(struct draft *, uint64_t rev);
void draft_set_token(struct draft *, uint64_t token);

/* edit.c: attributes */
/* The calling process's open draft of the file, or NULL. */
struct draft *draft_of(struct files *, fuse_req_t, uint64_t ino);
/* A handle by which who asks is writing the file, or NULL. */
struct handle *draft_handle(struct files *, fuse_req_t, uint64_t ino);
/*
 * What its maker sets of a new file, owner, mode and times, is a part of his draft, and
 * committed with it; after a moment, where he writes nothing.  So are times that are set
 * of what was written.  False: it is none, or not his, and that is a command of its own.
 */
bool draft_set(struct files *, fuse_req_t, uint64_t ino, const struct command *setattr);
/* Somebody else sets them now: that counts. */
void draft_take_back(const struct knode *, uint32_t set);
void draft_forget_given(struct draft *);

/* sent.c */
/* Returns its content as a version, which reads show and on which the next write builds.
 * leaves_tail: the bytes that were appended stay in the draft. */
struct version *draft_send(struct files *, struct draft *, bool leaves_tail);
/* What was sent returns to the draft, and precedes what was written meanwhile. */
void draft_restore(struct files *, struct draft *, struct version *sent);
void draft_unsend(struct files *, struct draft *, struct version *sent); /* also: no new revision */
void draft_note_revision(struct draft *, struct version *sent, uint64_t rev);
void draft_note_late_revision(struct draft *, uint64_t rev); /* of a commit that had timed out */
struct draft_result {
	struct version *version;  /* that was sent */
	uint64_t generation;	  /* of the last write that is committed */
	uint64_t rev;		  /* of the file now; 0: unknown */
	bool has_others;	  /* the file also has other programs' writes */
	bool is_early_truncation; /* its writer still replaces the whole content */
	bool owes_mode;		  /* a truncation has yielded, but its mode is still to be set */
};
void draft_committed(struct files *, struct draft *, const struct draft_result *);
void draft_settle(struct draft *); /* its writes count as committed, and need no commit */

/* pin.c */
bool handle_pin(struct files *, struct handle *); /* unless it has one */
/*
 * What the file has now is to be seen through this handle too, though it was
 * opened before: it has a new lock, or its process has written the file.  Not
 * what it has written itself and not committed; that is judged then (F4).
 */
void handle_refresh(struct files *, struct handle *);
void handle_follow_growth(struct files *, struct handle *, uint64_t off); /* as for tail -f */
void handle_note_read(struct handle *, uint64_t rev); /* it commits only over that (F4); or 0 */
void draft_rebase_handles(const struct draft *, uint64_t rev); /* they know that revision */
/* That process has changed the file, so its other handles read that too, and know it (F4). */
void file_note_commit(struct file *, pid_t process, const struct outcome *);
void file_written(struct file *, pid_t process, uint64_t before, uint64_t rev, bool was_empty);
uint64_t outcome_rev_before(const struct outcome *); /* of the file, before that commit */

/* parts.c */
int parts_add(struct files *, struct account *, struct parts *, uint64_t from,
    uint64_t to);
void parts_join(struct files *, struct account *, struct parts *,
    struct parts * /* takes */);
void parts_free(struct files *, struct account *, struct parts *);
void parts_carry(struct files *, struct carry *, struct account *, struct parts *);

/* times.c */
/* Adds the times that the draft's commit will set to the attributes that its writer is shown. */
void times_show(struct files *, struct draft *, const struct attr *committed, struct attr *);
void times_fill(struct files *, struct draft *, struct command *);
void times_opened(const struct handle *, pid_t tid); /* that thread opens the file for reading */

#endif
