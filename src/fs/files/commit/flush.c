/*
 * flush.c: who waits for commits: of a file, of a process, of all.
 *
 * See flusher.h.  Which drafts a call waits for, and what it does then, is decided in calls/.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/reason.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/locked/locked.h"
#include "files/mapping/mapping.h"
#include "files/open/open.h"
#include "files/open/table.h"

static void conclude_flush(struct flusher *);

struct flusher *
flusher_new(struct files *fs, const struct flusher_type *type, fuse_req_t req, struct handle *h)
{
	struct flusher *f = calloc(1, sizeof *f);

	assert(f != NULL);
	f->files = fs;
	f->type = type;
	f->req = req;
	f->handle = h;
	f->n_flushes = 1; /* until all are known */
	if (req != NULL)
		f->tid = fuse_req_ctx(req)->pid;
	DL_APPEND(fs->flushers, f);
	return f;
}

/* An fsync that finds the commit of another user's close under way has not caused it. */
static bool
is_bystander(const struct flusher *f, const struct draft *d)
{
	const bool syncs_others = f->type->kind == FLUSHER_SYNC && f->req != NULL &&
	    f->handle->draft != d;

	return syncs_others && fuse_req_ctx(f->req)->uid != d->cred.uid && draft_is_all_sent(d);
}

void
flusher_wait(struct flusher *f, struct draft *d)
{
	flusher_wait_until(f, d, d->generation);
}

void
flusher_wait_until(struct flusher *f, struct draft *d, uint64_t generation)
{
	struct flush *w;

	if (draft_error(d) != 0 || (!draft_is_committing(d) && !commit_needed(d)))
		return;
	w = calloc(1, sizeof *w);
	assert(w != NULL);
	w->flusher = f;
	w->generation = generation;
	w->only_waits = is_bystander(f, d);
	f->n_flushes++;
	LL_APPEND(d->flushes, w);
	if (!draft_is_committing(d))
		commit_start(f->files, d);
}

void
flusher_follow(struct flusher *f, struct draft *d)
{
	if (!draft_is_committing(d) && !draft_is_blocked(d) && commit_needed(d))
		commit_start(f->files, d);
	if (draft_is_committing(d) && (d->commit.state == COMMIT_ASKING || !draft_is_all_sent(d)))
		flusher_wait(f, d);
}

/* Its handles whose RELEASE has come have waited for the commit; it goes with the last. */
static void
release_handles(struct files *fs, const struct draft *d)
{
	struct handle *h, *next;

	DL_FOREACH_SAFE (d->file->handles, h, next)
		if (h->draft == d)
			handle_idle(fs, h);
}

/* The handle whose own call waits for this draft, or NULL. */
static const struct handle *
waiting_handle(const struct flush *w, const struct draft *d)
{
	const struct handle *h = w->flusher->req != NULL ? w->flusher->handle : NULL;

	return h != NULL && h->draft == d ? h : NULL;
}

static bool
needs_next_commit(const struct flush *w, const struct draft *d, int err, bool is_loss)
{
	const struct handle *h = waiting_handle(w, d);

	if (!commit_needed(d))
		return false;
	if (err == 0)
		return w->generation > d->n_committed;
	return is_loss && d->failure.state == FAILURE_REFUSED && h != NULL && owed_has_writes(h);
}

static void
answer_flushes(struct files *fs, struct draft *d, int err, bool is_loss)
{
	struct flush *w, *next, *all = d->flushes;
	struct handle *keeper;
	bool again = err == 0 && d->appends_follow, told = false;
	/* The writer of another file than the locked one gets only the final result. */
	const bool release_repeats = (err == -EROFS || err == -EAGAIN) && d->lock_session == 0 &&
	    d->n_open > 0 && locked_writes_are_due(d);

	/* The end of a flusher can free a released handle, and the draft goes with the last one. */
	DL_SEARCH_SCALAR(d->file->handles, keeper, draft, d);
	assert(keeper != NULL);
	keeper->n_uses++;
	d->appends_follow = false;
	d->flushes = NULL;
	LL_FOREACH_SAFE (all, w, next) {
		if (needs_next_commit(w, d, err, is_loss)) {
			LL_DELETE(all, w);
			LL_APPEND(d->flushes, w);
			again = true;
			continue;
		}
		told |= waiting_handle(w, d) != NULL;
		/* Nothing is lost if only a forced commit has failed. */
		told |= w->flusher->forces && d->failure.state == FAILURE_NONE;
	}
	if (err != 0 && !told && !release_repeats) {
		if (!is_loss)
			owed_attempt_failed(d, err);
		shm_note_loss(fs, d);
	}
	LL_FOREACH_SAFE (all, w, next) {
		flusher_end(w->flusher, w->only_waits ? 0 : err);
		free(w);
	}
	keeper->n_uses--;
	/* A repeated release may have started the next commit, or even ended it. */
	if (again && !draft_is_committing(d) && commit_needed(d))
		commit_start(fs, d);
	else if (!draft_is_committing(d) && d->flushes != NULL) /* a release has dropped it */
		flush_answer(fs, d, draft_error(d) != 0 ? draft_error(d) : -EIO);
	else
		release_handles(fs, d);
}

void
flush_answer(struct files *fs, struct draft *d, int err)
{
	answer_flushes(fs, d, err, false);
}

void
flush_answer_loss(struct files *fs, struct draft *d, int err)
{
	answer_flushes(fs, d, err, true);
}

bool
flush_is_forced(const struct submission *p)
{
	const struct draft *d = p->draft;
	const struct flush *w;
	bool is_awaited = false;

	LL_FOREACH (d->flushes, w) {
		if (!w->flusher->forces && w->generation <= p->draft_generation + d->appends_follow)
			return false;
		is_awaited |= w->flusher->forces;
	}
	return is_awaited && d->dirty && d->n_open > 0;
}

void
flusher_hold(struct flusher *f)
{
	f->n_flushes++;
}

void
flusher_answered(struct flusher *f)
{
	f->command = NULL;
	f->req = NULL;
}

void
flusher_end(struct flusher *f, int err)
{
	assert(f->n_flushes > 0);
	if (f->err == 0)
		f->err = err;
	if (--f->n_flushes == 0)
		conclude_flush(f);
	else if (f->req != NULL)
		request_note_interrupt(f->req, &f->interrupted);
}

/* A command that is not to be is answered as if it had been refused. */
void
flush_refuse_command(struct submission *p, int err)
{
	/* With a code, an ESTALE has nothing to do with names. */
	const struct outcome outcome = {.err = err, .refusal = refusal_of_errno(err)};

	reason_note(p->parent, slice_str(p->name), p->ino, err,
	    "earlier writes to the file could not be committed: %s",
	    strerror(-err));
	p->finish(p, &outcome);
}

static void
conclude_flush(struct flusher *f)
{
	if (f->type->prepare != NULL && !f->type->prepare(f))
		return;
	DL_DELETE(f->files->flushers, f);
	large_end(f);
	if (f->req != NULL)
		fuse_req_interrupt_func(f->req, NULL, NULL);
	f->type->conclude(f);
	free(f);
}

/*
 * A commit under way is answered with its outcome, whatever signals come; only
 * a process that is being killed doesn't wait for it.
 */
void
commit_interrupts(struct files *fs)
{
	struct flusher *f, *next;

	DL_FOREACH_SAFE (fs->flushers, f, next) {
		const bool gives_up = f->lock.node != 0 && f->command != NULL &&
		    f->command->gives_up;

		if (!f->interrupted || (!gives_up && !request_is_killed(fs->rq, f->tid)))
			continue;
		f->interrupted = false;
		fuse_req_interrupt_func(f->req, NULL, NULL);
		if (f->command != NULL) /* (EINTR is what a lock may be told) */
			flush_refuse_command(f->command, gives_up ? -EINTR : -EIO);
		else
			reply_errno(f->req, -EINTR);
		flusher_answered(f);
	}
}
