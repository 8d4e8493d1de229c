/*
 * void_writes.c: writes that must not be committed, because their lock has passed on (L3, L9).
 *
 * locked_writes.h knows which writes those are.  This file withholds or discards them, and answers
 * the calls that wait for them.
 */
#include "config.h"

#include <errno.h>

#include "base/reason.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/mapping/mapping.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

static void
void_draft(struct files *fs, struct draft *d)
{
	const int err = locked_writes_refuse(fs, d);

	draft_drop(fs, d);
	draft_fail(d, FAILURE_ON_DISCARD, err);
	kview_invalidate(fs->kview, d->file->node->ino);
}

void
void_writes_fenced(struct files *fs)
{
	struct locked_writes *lw, *next;

	DL_FOREACH_SAFE (fs->locked_writes, lw, next) {
		struct draft *d = lw->draft;

		(void)locked_writes_have_lost_lock(fs, d); /* while the holder is still known */
		(void)locked_writes_need_grant(fs, d);     /* while the fence still refuses */
		if (!d->whole || draft_is_committing(d) || draft_only_cut(d))
			continue;
		if (locked_writes_are_fenced(fs, d))
			void_draft(fs, d);
	}
}

/*
 * Only the close or fsync of the truncating handle fails, because a grant may still follow any
 * other.  After a shared or a refused lock, the truncation yields to the other host's write without
 * an error, as it would if that write had come later.
 */
static bool
must_report(const struct draft *d)
{
	const struct flush *w;

	if (!draft_only_cut(d))
		return true;
	if (d->cutter == NULL || (d->locked->has_requested && draft_is_only_opened(d)))
		return false;
	LL_SEARCH_SCALAR(d->flushes, w, flusher->handle, d->cutter);
	return w != NULL;
}

bool
void_writes_withhold(struct files *fs, struct draft *d)
{
	struct flush *w;

	if (!locked_writes_need_grant(fs, d))
		return false;
	/* A lock request needs the file, so the create is committed without its truncation. */
	if (draft_is_empty_create(d)) {
		locked_writes_lose_truncation(d);
		draft_drop(fs, d);
		return false;
	}
	if (must_report(d))
		void_draft(fs, d);
	d->commits_early = false;
	LL_FOREACH (d->flushes, w) {
		w->generation = 0; /* they do not start the commit again */
		if (w->flusher->type->kind == FLUSHER_NEW_OWNER) /* it would be held again */
			w->flusher->err = -ESTALE;
	}
	flush_answer(fs, d, draft_error(d));
	return true;
}

/* A late result must not let these writes replace the next holder's. */
static void
abandon_undecided(struct files *fs, struct draft *d)
{
	locked_writes_forget(fs, d, d->locked->due);
	if (d->lock_session != 0)
		locked_writes_break(d);
	else if (d->whole)
		timed_out_ignore_result(d);
}

void
void_writes_abandon(struct files *fs, struct draft *d)
{
	const bool rewrites = d->parts.all;
	const int err = draft_repeats_heartbeat(d) ? -ETIMEDOUT : -EIO;

	if (locked_writes_are_undecided(d))
		abandon_undecided(fs, d);
	if (draft_is_committing(d) || !locked_writes_are_due(d))
		return;
	locked_writes_forget(fs, d, d->locked->due);
	if (!d->whole) /* a late append destroys nothing */
		return;
	shm_note_loss(fs, d);
	draft_drop(fs, d);
	draft_fail(d, FAILURE_ON_DISCARD, err);
	if (draft_has_lifetime(fs, d)) /* a heartbeat continues after it has reported this (O5) */
		timed_out_allow_new_start(d, rewrites);
	kview_invalidate(fs->kview, d->file->node->ino);
	reason_note(0, SLICE_EMPTY, d->file->node->ino, err, "writes made under a lock could not "
	    "be committed before its release; reopen the file, take the lock and write again");
}

void
void_writes_session_lost(struct files *fs)
{
	struct locked_writes *lw, *next;

	DL_FOREACH_SAFE (fs->locked_writes, lw, next)
		void_writes_abandon(fs, lw->draft);
}
