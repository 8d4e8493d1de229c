/*
 * release.c: a lock command follows the writes made under that lock, in any file (L3, L8).
 *
 * The commands for one lock file also keep their order, so each waits for the one before it.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>

#include "files/calls/calls.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "tree/tree.h"

/* ---- committing the writes under a lock ---- */

/* Does the command release or downgrade this lock of our session? */
static bool
ends_lock(const struct command *c, const struct tree_lock *l)
{
	if (l->waits || l->is_flock != ((c->flags & LOCK_FLOCK) != 0))
		return false;
	if (c->kind == COMMAND_lock && (!l->exclusive || (c->flags & LOCK_EXCLUSIVE) != 0))
		return false;
	if (l->is_flock || (c->kind == COMMAND_unlock && (c->flags & UNLOCK_HANDLE) != 0))
		return l->handle == c->lock.handle;
	return l->owner == c->lock.owner && l->start <= c->lock.end && c->lock.start <= l->end;
}

static bool
next_ended_lock(struct files *fs, const struct command *c, struct tree_lock *l)
{
	struct store_txn *t = requests_view(fs->rq);
	bool found = false;

	while (!found && tree_lock_next(t, c->node, l->ordinal, l))
		found = l->session == session_id(fs->session) && ends_lock(c, l);
	store_abort(t);
	return found;
}

static void
commit_before(struct flusher *f, struct draft *d, uint64_t lock_node)
{
	struct files *fs = f->files;
	const struct draft_commit *commit = &d->commit;
	const bool is_sent = draft_is_committing(d) &&
	    commit->submission->draft_generation >= d->locked->due;

	if (!is_sent && locked_writes_are_due(d) && requests_writable(fs->rq)) {
		if (kview_real(fs->kview, d->file->node->ino) != lock_node)
			locked_writes_make_tentative(d);
		flusher_follow(f, d);
	}
	if (commit->state == COMMIT_NONE)
		return;
	/* Any other commit precedes the release in the session's order. */
	if (commit->state == COMMIT_ASKING || commit->submission->ereq.checks_data != NULL)
		flusher_wait_until(f, d, commit->submission->draft_generation);
}

bool
release_commit_writes(struct flusher *f, const struct command *c)
{
	struct files *fs = f->files;
	const uint64_t pass = locked_writes_begin_pass(fs);
	const bool writes_back = fs->paged != NULL && !f->lock.has_written_back &&
	    !fs->rq->stopping;
	bool releases = c->kind == COMMAND_unlock;
	struct tree_lock l = {0};
	struct draft *d;

	f->lock.has_written_back = true;
	while ((fs->locked_writes != NULL || writes_back) && next_ended_lock(fs, c, &l)) {
		const struct fuse_file_info info = {.fh = l.handle};
		struct handle *lock = handle_get(fs, &info);
		const struct holder *holder = lock != NULL ? holder_find(lock, l.owner) : NULL;

		releases = true;
		if (holder == NULL || handle_lost(fs, lock))
			continue;
		locked_writes_mark_due(fs, lock, holder);
		if (writes_back && l.exclusive)
			write_back_begin(f, lock, holder);
	}
	if (writes_back)
		write_back_begin(f, NULL, NULL);
	while (releases && (d = locked_writes_next(fs, pass)) != NULL) {
		const bool is_discarded = d->n_open == 0 && !draft_is_committing(d);

		if (locked_writes_delay_release(d->locked, c->node) && !is_discarded)
			commit_before(f, d, c->node);
	}
	return releases;
}

/* False: a commit was refused for now, so the release must be repeated. */
static bool
settle_writes(struct files *fs, uint64_t lock_node)
{
	struct locked_writes *lw, *next;

	DL_FOREACH_SAFE (fs->locked_writes, lw, next) {
		struct draft *d = lw->draft;
		const bool is_unsent = !draft_is_committing(d) && locked_writes_are_due(d);

		if (!locked_writes_delay_release(lw, lock_node))
			continue;
		if (!is_unsent && !locked_writes_are_undecided(d))
			continue;
		if (!engine_is_stuck(fs->engine))
			return false;
		void_writes_abandon(fs, d); /* a stuck host still releases its locks (L3) */
	}
	return true;
}

/*
 * Writes made under a lock must not be committed after its release, over those of the next holder.
 * A commit that is under way precedes the release; if both are refused, flush_then_unlock()
 * repeats it.  A stuck host sends the release in any case, so refused writes become void.
 * `owner' is that of the byte ranges which a close frees, or 0 for the handle's own unlock.
 */
static void
note_release(struct files *fs, const struct handle *h, uint64_t owner)
{
	struct draft *d;

	DL_FOREACH (h->file->drafts, d) {
		const bool is_holders = owner != 0 ? draft_has_writer(d, owner) :
		    d == h->draft || d->process == h->opener;

		if (!is_holders || !d->dirty)
			continue;
		if (!draft_is_committing(d) && engine_is_stuck(fs->engine))
			locked_writes_break(d);
		else if (draft_is_committing(d) || !requests_writable(fs->rq))
			locked_writes_precede_release(d, true);
		locked_writes_note_release(d, kview_real(fs->kview, h->ino));
	}
}

/* ---- waiting for the result of a timed-out commit: timed_out.c ---- */

static void
on_probed(struct submission *p, const struct outcome *outcome)
{
	struct flusher *f = p->arg;

	assert(f->lock.role == LOCK_RELEASES);
	if (outcome->err == 0)
		timed_out_decide_before(f->files, &p->ereq.command.stamp);
	if (outcome->err == 0 && f->command != NULL)
		(void)release_commit_writes(f, &f->command->ereq.command);
	submission_free(p);
	flusher_end(f, 0);
}

/*
 * True: the flusher is concluded again, and may be freed by now.  If the probe fails, or the host
 * is stuck, settle_writes() decides.
 */
static bool
send_probe(struct flusher *f)
{
	struct files *fs = f->files;
	struct submission *p;

	assert(f->lock.role == LOCK_RELEASES && f->n_flushes == 0);
	if (f->lock.has_probed || engine_is_stuck(fs->engine) ||
	    !locked_writes_have_undecided(fs, f->lock.node))
		return false;
	/* The unlock of no handle changes nothing, and is accepted whenever the release is. */
	p = submission_new(fs->rq, f, NULL, COMMAND_unlock, on_probed);
	p->ereq.command.node = f->lock.node;
	p->ereq.command.flags = UNLOCK_HANDLE;
	p->ereq.command.lock.end = UINT64_MAX;
	f->lock.has_probed = true;
	flusher_hold(f); /* for the answer, */
	flusher_hold(f); /* which can come at once */
	submission_send(p, &(const struct credentials){0});
	flusher_end(f, 0);
	return true;
}

/* ---- lock commands ---- */

/* The release is repeated later, when it would also end its owner's later locks. */
static void
postpone_release(struct flusher *release)
{
	for (struct flusher *f = release; f != NULL; f = f->lock.follower) {
		if (f->lock.owner == release->lock.owner)
			f->lock.role = LOCK_POSTPONED;
	}
}

static bool
prepare_lock_command(struct flusher *f)
{
	const struct submission *p = f->command;

	if (f->type->kind == FLUSHER_LOCK && p != NULL && p->ereq.command.kind == COMMAND_unlock)
		note_release(f->files, p->handle, 0);
	if (f->lock.role != LOCK_RELEASES)
		return true;
	if (p != NULL && send_probe(f))
		return false;
	if (!settle_writes(f->files, f->lock.node))
		postpone_release(f);
	return true;
}

static void
send_lock_command(const struct flusher *f, struct submission *p)
{
	const int postponed = p->ereq.command.kind == COMMAND_unlock ? -EAGAIN : -ENOLCK;

	if (f->lock.role == LOCK_POSTPONED)
		flush_refuse_command(p, requests_writable(f->files->rq) ? postponed : -EROFS);
	else if (f->type->kind == FLUSHER_UNLOCK)
		submission_send(p, &(const struct credentials){0});
	else
		flush_send_command(f->files, p); /* also if the commits have failed */
}

static void
conclude_lock_command(struct flusher *f)
{
	if (f->command != NULL)
		send_lock_command(f, f->command);
	if (f->lock.follower != NULL)
		flusher_end(f->lock.follower, 0);
}

static const struct flusher_type lock_type = {FLUSHER_LOCK, conclude_lock_command,
    prepare_lock_command};
static const struct flusher_type unlock_type = {FLUSHER_UNLOCK, conclude_lock_command,
    prepare_lock_command};

/* If a new lock overtook a waiting release, it would be refused, or released by it. */
static void
order_lock_command(struct flusher *f, const struct command *c)
{
	struct flusher *last;

	if (release_commit_writes(f, c))
		f->lock.role = LOCK_RELEASES;
	DL_FOREACH (f->files->flushers, last) {
		if (last->lock.node == c->node && last->lock.follower == NULL)
			break;
	}
	if (last != NULL) {
		last->lock.follower = f;
		flusher_hold(f);
	}
	if (last != NULL || f->lock.role == LOCK_RELEASES)
		f->lock.node = c->node;
	f->lock.owner = c->lock.owner;
}

void
flush_then_lock(struct files *fs, struct submission *p, struct handle *h,
    bool frees)
{
	struct flusher *f = flusher_new(fs, &lock_type, p->req, NULL);
	struct draft *d, *next;

	f->command = p;
	if (!frees)
		locked_writes_requested(h);
	commit_deferred(fs, h->ino);
	/* Who takes a lock after he has truncated the file will write it yet. */
	DL_FOREACH_SAFE (h->file->drafts, d, next) {
		const bool is_own = d == h->draft || d->process == h->opener;

		if (is_own && (frees || !draft_only_cut(d)))
			flusher_follow(f, d);
		/* The lock would overtake the validation of a create under another number. */
		if (draft_is_committing(d) && d->commit.submission->node != NULL &&
		    d->commit.submission->ereq.command.ino != h->ino)
			flusher_wait_until(f, d, 0);
	}
	if (!frees)
		holders_prune(fs, h);
	order_lock_command(f, &p->ereq.command);
	flusher_end(f, 0);
}

void
flush_then_unlock(struct files *fs, struct submission *p)
{
	const struct file *file = file_find(fs, p->ereq.command.node);
	struct draft *drafts = file != NULL ? file->drafts : NULL, *d, *next;
	struct flusher *f = flusher_new(fs, &unlock_type, NULL, NULL);

	f->command = p;
	DL_FOREACH_SAFE (drafts, d, next) {
		if (!d->precedes_release || d->failure.state != FAILURE_REFUSED || !d->dirty)
			continue;
		if (requests_writable(fs->rq))
			flusher_follow(f, d);
		else if (engine_is_stuck(fs->engine))
			locked_writes_break(d);
	}
	order_lock_command(f, &p->ereq.command);
	flusher_end(f, 0);
}

/* ---- the byte ranges that a close frees ---- */

static void
conclude_ranges(struct flusher *f)
{
	struct files *fs = f->files;

	note_release(fs, f->handle, f->lock.owner);
	fs->conf.free_ranges(fs->locks, f->handle, f->lock.owner);
	f->handle->n_locking--;
	handle_idle(fs, f->handle);
}

static const struct flusher_type ranges_type = {FLUSHER_RANGES, conclude_ranges};

void
release_ranges(struct files *fs, struct handle *h, uint64_t owner)
{
	struct draft *d, *next;
	struct flusher *f;

	if (!held_ranges(fs, h->file, owner))
		return;
	f = flusher_new(fs, &ranges_type, NULL, h);
	f->lock.owner = owner;
	h->n_locking++;
	DL_FOREACH_SAFE (h->file->drafts, d, next) {
		if (draft_has_writer(d, owner))
			flusher_follow(f, d);
	}
	flusher_end(f, 0);
}
