/*
 * save.c: a save that takes several system calls succeeds or fails as a whole (F11).
 *
 * A write that is refused discards the rest of the uncommitted writes, so the close cannot publish
 * a part of the file.  If the writer has created the file, its draft holds on to the file that had
 * the name before, until the new content is committed.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>

#include "base/clock.h"
#include "base/reason.h"
#include "files/files_internal.h"
#include "requests/save_undo.h"
#include "tree/rules.h"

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
	struct command birth = {.kind = COMMAND_birth};
	struct failed_save save = {0};
	char name[LIMIT_NAME];
	struct store_txn *t;
	bool has_validators;

	if (d->save != SAVE_REPLACING || d->bytes.len != 0 || !find_unfinished(fs, d, name, &save))
		return false;
	birth.dir = save.dir;
	birth.name = save.name;
	t = requests_view(fs->rq);
	has_validators = tree_checks_concern(t, &birth);
	store_abort(t);
	return has_validators;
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
save_prepare_commit(struct draft *d, struct submission *p)
{
	struct command *c = &p->ereq.command;

	p->removed = removed_ref(d->previous);
	if (d->bytes.len != 0)
		d->save = SAVE_NONE;
	else if (d->save == SAVE_CLOSED_EMPTY && d->whole &&
	    (c->kind == COMMAND_birth || c->kind == COMMAND_write))
		c->flags |= WRITE_COMPLETE;
}

static void
discard_writes(struct files *fs, struct draft *d, int err)
{
	struct handle *h;

	draft_drop(fs, d);
	d->generation++;
	DL_FOREACH (d->file->handles, h) {
		if (h->draft == d)
			h->wrote = d->generation; /* so that draft_failed() holds */
	}
	d->refused = true;
	d->failed = err;
	d->save = SAVE_WRITE_FAILED;
}

void
save_write_failed(struct files *fs, struct handle *h, int err)
{
	struct draft *d = h->draft;
	bool is_unfilled = h->creator && d->n_committed == 0;

	/* Each append is complete by itself (F3), and a log must outlive a full directory. */
	if (d->failed != 0 || ((h->flags & O_APPEND) != 0 && !d->whole))
		return;
	if (!d->dirty && !is_unfilled)
		return; /* nothing is lost, so the program may try again */
	if (requests_writable(fs->rq))
		discard_writes(fs, d, err);
	else if (d->parts.all || is_unfilled)
		d->refused = d->lacks_write = true; /* it may wait for the quorum, and go on */
}

bool
save_is_incomplete(struct files *fs, struct draft *d)
{
	if (d->lacks_write)
		discard_writes(fs, d, -EROFS);
	return d->lacks_write;
}

/* A file that another process has removed stays removed after a kill or a lost quorum: nobody is
 * told that it came back, and it may have been a finished job. */
static bool
has_removed_previous(const struct draft *d)
{
	return d->previous != NULL && d->previous->process == d->process;
}

/* The kernel does not wait for a release, so an undo from there would race with whatever the
 * writer's parent does next.  It does wait for this close (failed_close.c). */
void
save_killed(struct files *fs, struct handle *h)
{
	struct draft *d = h->draft;
	struct failed_save save = {0};
	char name[LIMIT_NAME];

	if (d->failed != 0 || d->commit != NULL || !has_removed_previous(d) ||
	    !find_unfinished(fs, d, name, &save))
		return;
	if (h->file->has_flock)
		return; /* a locked file is not removed, and the lock lasts until the release */
	discard_writes(fs, d, -ECANCELED);
	reason_note(save.dir, save.name, h->ino, -ECANCELED, "the writer was killed");
	handle_reported(h, -ECANCELED);
}

/* False: there is nothing to undo, and done() is not called. */
static bool
undo(struct files *fs, struct draft *d, const struct reason *why, void (*done)(void *, bool),
    void *arg)
{
	struct failed_save save = {.previous = d->previous, .cred = &d->cred,
	    .began_ns = clock_now_ns(), .ino = d->file->node->ino};
	char name[LIMIT_NAME];

	if (!requests_know(fs->rq, LEVEL_REINSTATE) || !find_unfinished(fs, d, name, &save) ||
	    (save.previous == NULL && save.placeholder == 0))
		return false;
	if (d->who != NULL)
		save.author = (struct author){.user = d->who->user, .message = d->who->message};
	if (why != NULL) {
		save.err = why->err;
		save.reason = why->text;
	}
	save_undo(fs->rq, &save, done, arg);
	return true;
}

bool
save_undo_at_close(struct files *fs, struct draft *d, const struct reason *why,
    void (*done)(void *, bool), void *arg)
{
	bool is_begun;

	if (d == NULL || d->save != SAVE_WRITE_FAILED)
		return false;
	is_begun = (save_is_out_of_space(d->failed) || d->failed == -ECANCELED) &&
	    undo(fs, d, why, done, arg);
	if (is_begun)
		save_end(fs, d);
	return is_begun;
}

/* The writer has lost the quorum, or was killed during a commit or with a lock. */
bool
save_released(struct files *fs, struct draft *d)
{
	bool is_undone = has_removed_previous(d) && d->refused && d->failed != -ESTALE &&
	    undo(fs, d, NULL, NULL, NULL);

	save_end(fs, d);
	return is_undone;
}
