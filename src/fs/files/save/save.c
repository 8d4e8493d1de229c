/*
 * save.c: a save that takes several system calls succeeds or fails as a whole (F11).
 *
 * A write that is refused discards the rest of the uncommitted writes, so the close cannot publish
 * a part of the file.  If the writer has created the file, its draft holds on to the file that had
 * the name before, until the new content is committed.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#include "base/reason.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "requests/save_undo.h"

/* Fills in dir, name and placeholder.  False: the file has content, or has lost its name. */
static bool
find_unfinished(struct files *fs, const struct draft *d, char name[LIMIT_NAME],
    struct failed_save *ret)
{
	const struct knode *node = d->file->node;
	struct store_txn *t;
	struct attr a;
	bool found;

	if (!d->made)
		return false;
	if (node->deferred != NULL) {
		ret->dir = node->deferred->dir;
		ret->name = slice_copy(name, slice_str(node->deferred->name));
		return true;
	}
	t = requests_view(fs->rq);
	found = tree_node_get(t, node->ino, &a) && a.size == 0 &&
	    tree_backlink_next(t, node->ino, 0, SLICE_EMPTY, &ret->dir, &ret->name);
	if (found) {
		ret->name = slice_copy(name, ret->name);
		ret->placeholder = node->ino;
	}
	store_abort(t);
	return found;
}

/* An empty new file is exempt from validation, unless it is all that replaces a good one. */
static bool
needs_empty_validation(struct files *fs, const struct draft *d)
{
	struct failed_save save = {0};
	char name[LIMIT_NAME];

	return d->save == SAVE_REPLACING && d->bytes.len == 0 &&
	    find_unfinished(fs, d, name, &save);
}

void
save_truncated(struct draft *d)
{
	if (d->previous != NULL && d->previous->attr.size != 0 && d->save == SAVE_NONE)
		d->save = SAVE_REPLACING;
}

void
save_begin(struct files *fs, struct handle *h, struct removed *previous, int open_flags)
{
	struct draft *d = h->draft;

	assert(h->creator);
	if (previous == NULL || d == NULL)
		return;
	assert(d->previous == NULL && d->save == SAVE_NONE);
	d->previous = removed_ref(previous);
	account_hold(fs, d->account, previous->data.len);
	/* touch(1) and programs that open a lock file use neither flag. */
	if ((open_flags & (O_EXCL | O_TRUNC)) != 0)
		save_truncated(d);
	/* As after O_TRUNC, a child that has inherited the descriptor may still write the file. */
	if (needs_empty_validation(fs, d))
		(void)draft_truncate(fs, h, 0);
}

void
save_end(struct files *fs, struct draft *d)
{
	d->save = SAVE_NONE;
	if (d->previous == NULL)
		return;
	account_let_go(fs, d->account, d->previous->data.len);
	removed_unref(d->previous);
	d->previous = NULL;
}

void
save_complete(struct files *fs, struct handle *h)
{
	struct draft *d = h->draft;

	if (d->save != SAVE_REPLACING)
		return;
	if (needs_empty_validation(fs, d) && draft_truncate(fs, h, 0) == 0)
		d->save = SAVE_CLOSED_EMPTY;
	else
		d->save = SAVE_NONE;
}

void
save_declare_complete(struct draft *d)
{
	if (d->save != SAVE_REFUSED)
		d->save = SAVE_CLOSED_EMPTY;
}

void
save_prepare_commit(struct draft *d, struct submission *p)
{
	struct command *c = &p->ereq.command;

	if (d->bytes.len != 0)
		d->save = SAVE_NONE;
	else if (d->save == SAVE_CLOSED_EMPTY && d->whole &&
	    (c->kind == COMMAND_birth || c->kind == COMMAND_write))
		c->flags |= WRITE_COMPLETE;
}

void
save_refused(struct files *fs, struct draft *d, const struct outcome *why)
{
	struct failed_save save = {0};
	char name[LIMIT_NAME];

	if (!find_unfinished(fs, d, name, &save) ||
	    !save_is_undoable(fs->rq, save.dir, save.name, why))
		return;
	d->save = SAVE_REFUSED;
	/* The file is about to be removed, so further writes would be lost. */
	draft_fail(d, FAILURE_ON_DISCARD, why->err);
}

void
save_discard(struct files *fs, struct draft *d, int err)
{
	draft_drop(fs, d);
	draft_involve_all(d); /* so that draft_failed() holds */
	draft_fail(d, FAILURE_ON_DISCARD, err);
	d->save = SAVE_NONE;
	save_refused(fs, d, &(const struct outcome){.err = err});
}

/* ---- refused writes ---- */

bool
save_is_refused(struct files *fs, const struct draft *d)
{
	/* Without a separate lock, they can still be committed if nobody else has written. */
	const bool lacks_lock = d->lock_session != 0 ? d->lock_session != session_id(fs->session) :
	    d->unlocked == d->generation && save_is_overtaken(fs, d);

	return d->dirty && !draft_is_committing(d) && draft_error(d) == 0 &&
	    (d->failure.state == FAILURE_INCOMPLETE || lacks_lock);
}

bool
save_is_overtaken(struct files *fs, const struct draft *d)
{
	return d->whole && (file_attr(fs, d->file).rev > MAX(d->cut_rev, d->rev) ||
	    created_meanwhile(fs, d->file->node) != 0);
}

bool
save_is_past_refusal(struct files *fs, const struct draft *d)
{
	return save_is_refused(fs, d) && save_is_overtaken(fs, d);
}

/* Only the descriptors that wrote the draft fail, and only until they start again. */
void
save_give_up(struct files *fs, struct draft *d)
{
	const bool rewrites = d->whole;

	assert(save_is_refused(fs, d));
	draft_drop(fs, d);
	draft_fail(d, FAILURE_ON_DISCARD, draft_is_blocked(d) ? d->failure.err : -EIO);
	timed_out_allow_new_start(d, rewrites);
	kview_invalidate(fs->kview, d->file->node->ino);
}

/* Does the result of its next call depend on the content that the file has? */
static bool
builds_on_content(const struct handle *h)
{
	const struct draft *d;

	DL_FOREACH (h->file->drafts, d) {
		if ((draft_phase(d) & (DRAFT_CLEAN | DRAFT_APPEND)) == 0 || d->expects)
			return false;
	}
	return (h->flags & O_TRUNC) == 0 && (h->reads || (h->flags & O_APPEND) == 0);
}

/*
 * Another host may have created the file since this open deferred its create.  The handle would
 * show it empty even under a separate lock, and its first commit would erase the content (L8).
 */
static void
join_created_file(struct files *fs, const struct handle *h)
{
	const uint64_t ino = created_meanwhile(fs, h->node);
	struct attr real;

	if (ino == 0 || !builds_on_content(h))
		return;
	if (requests_node(fs->rq, ino, &real) && S_ISREG(real.mode))
		created_join(fs, h->node, &real);
}

static bool
can_continue(struct files *fs, const struct draft *refused, bool has_acquired)
{
	return refused->failure.state == FAILURE_INCOMPLETE && !has_acquired &&
	    !save_is_overtaken(fs, refused);
}

void
save_before_use(struct files *fs, const struct handle *h, pid_t tid, bool has_acquired)
{
	struct draft *d;

	DL_FOREACH (h->file->drafts, d) {
		if (!save_is_refused(fs, d) || can_continue(fs, d, has_acquired))
			continue;
		if (d == h->draft || (tid != 0 && d->process == caller_process(tid)))
			save_give_up(fs, d);
	}
	join_created_file(fs, h);
}

void
save_before_stat(struct files *fs, uint64_t ino, pid_t tid)
{
	const struct file *f = file_find(fs, ino);
	const struct handle *h;
	struct draft *d;

	if (f == NULL)
		return;
	DL_FOREACH (f->drafts, d) {
		if (!save_is_refused(fs, d) || d->process != caller_process(tid))
			continue;
		if (!can_continue(fs, d, holders_acquired_since(fs, d->wrote_at, d->process)))
			save_give_up(fs, d);
	}
	DL_FOREACH (f->node->deferred != NULL ? f->handles : NULL, h) {
		if (h->opener == caller_process(tid))
			join_created_file(fs, h);
	}
}

int
save_check_gap(struct files *fs, struct handle *h, uint64_t off)
{
	const struct draft *d = h->draft;

	if (h->owed.err == 0 || d->parts.all)
		return 0;
	/* A heartbeat that starts again at offset 0 is a new one (T6). */
	return off == 0 && draft_has_lifetime(fs, d) ? 0 : owed_at_write(h);
}

void
save_write_failed(struct files *fs, struct handle *h, int err)
{
	struct draft *d = h->draft;
	const bool rewrites = d->parts.all || d->cutter != NULL;
	bool is_unfilled = h->creator && d->n_committed == 0;

	/* Each append is complete by itself (F3), and a log must outlive a full directory. */
	if (draft_error(d) != 0 || ((h->flags & O_APPEND) != 0 && !d->whole))
		return;
	if (!d->dirty && !is_unfilled)
		return; /* nothing is lost, so the program may try again */
	if (!requests_writable(fs->rq)) {
		if (d->parts.all || is_unfilled) /* it may wait for the quorum, and go on */
			draft_fail(d, FAILURE_ON_REFUSED_WRITE, -EROFS);
		return;
	}
	save_discard(fs, d, err);
	/* A heartbeat goes on as after an outage, so that a freeze ends no registration (F9). */
	if (err == -EROFS && d->beat.is_live && draft_has_lifetime(fs, d)) {
		timed_out_allow_new_start(d, rewrites);
		h->has_reported_loss = true;
	}
}

void
save_sync_write_failed(struct files *fs, struct handle *h, size_t size, int err)
{
	struct draft *d = h->draft;

	if (size == 0 || d->failure.state != FAILURE_INCOMPLETE)
		return;
	if (d->bytes.len == size && draft_truncate(fs, h, 0) == 0)
		draft_fail(d, FAILURE_ON_REFUSED_WRITE, err);
	else
		save_discard(fs, d, err);
}

bool
save_undo_draft(struct files *fs, fuse_req_t req, struct draft *d, const struct reason *why,
    void (*done)(void *), void *arg)
{
	struct failed_save save = {.req = req, .previous = d->previous, .cred = &d->cred,
	    .ino = d->file->node->ino, .err = why->err, .reason = why->text};
	char name[LIMIT_NAME];

	if (req == NULL || d->save != SAVE_REFUSED || !find_unfinished(fs, d, name, &save))
		return false;
	/* A child may be told first.  The parent that removed the file is told at its close. */
	if (removed_by(d->previous, d->process) &&
	    caller_process(fuse_req_ctx(req)->pid) != d->process)
		return false;
	if (d->who != NULL)
		save.author = (struct author){.user = d->who->user, .message = d->who->message};
	if (!save_undo(fs->rq, &save, done, arg))
		return false;
	save_end(fs, d);
	return true;
}
