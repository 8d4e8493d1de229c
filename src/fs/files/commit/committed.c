/*
 * committed.c: what comes of a commit: to its draft, its process and its host.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>

#include "base/clock.h"
#include "base/metric.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/notices/notices.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "requests/save_undo.h"

static bool kernel_knows(const struct submission *, const struct outcome *);
static void note_committed(struct files *, const struct draft_commit *, const struct outcome *);
static bool note_failed(struct files *, struct submission *, int err, bool fenced);

/* It was sent after a create that was refused or went to another file, or after the expiry. */
static bool
has_missed_file(const struct draft_commit *ended)
{
	const struct submission *p = ended->submission;
	const struct draft *d = p->draft;
	const uint64_t alias = d->file->node->alias;

	return ended->follows_create || (alias != 0 && p->ereq.command.node != alias) ||
	    (d->file->expired != NULL && d->dirty);
}

/* An empty create that only a lock request has caused.  If it is refused, nothing is lost. */
static bool
only_serves_lock(const struct submission *p)
{
	const struct flush *w;
	const struct handle *h;

	if (p->node == NULL || p->version->size != 0)
		return false;
	LL_FOREACH (p->draft->flushes, w) {
		if (w->generation != 0)
			return false;
	}
	DL_FOREACH (p->draft->file->handles, h) {
		if (h->n_locking > 0)
			return true;
	}
	return false;
}

/* True: a validator has rejected a release's commit, and the writer may still complete the file. */
static bool
keep_rejected_at_release(struct files *fs, struct submission *p, const struct outcome *outcome)
{
	struct draft *d = p->draft;
	struct flush *w;

	if (!checks_rejected(outcome) || !locked_writes_are_due(d))
		return false;
	if (p->draft_generation != d->locked->tentative || d->n_open == 0)
		return false;
	draft_unsend(fs, d, p->version);
	locked_writes_forget(fs, d, p->draft_generation);
	/* The lock passes on without these bytes, so a later verdict must not let them in. */
	if (d->generation == p->draft_generation)
		draft_fail(d, FAILURE_ON_REFUSED_WRITE, outcome->err);
	kept_schedule(fs, d);
	LL_FOREACH (d->flushes, w) {
		if (w->flusher->lock.node != 0 && w->generation <= p->draft_generation)
			w->generation = 0; /* only a close or an fsync tries again */
	}
	return true;
}

/* True: the commit has failed, but the draft is as before, and its writer is not told. */
static bool
keep_after_failure(struct files *fs, struct submission *p, const struct outcome *outcome, int err)
{
	const bool is_forbidden = err == -EPERM || err == -EACCES || checks_rejected(outcome);
	struct draft *d = p->draft;

	if (keep_rejected_at_release(fs, p, outcome))
		return true;
	if (err != 0 && kept_can_repeat(p, outcome)) {
		draft_unsend(fs, d, p->version);
		kept_repeat(fs, p, outcome);
		return true;
	}
	if (!is_forbidden || !only_serves_lock(p))
		return false;
	draft_restore(fs, d, p->version);
	return true;
}

/* Call this after a failed commit.  True: the content that it was to replace is now outdated. */
static bool
mark_outdated(struct files *fs, const struct submission *p, const struct outcome *outcome)
{
	const struct draft *d = p->draft;

	if (!d->sent.parts.all && !d->sent.parts.copy)
		return false;
	if (outcome_refusal(outcome) == REFUSAL_conflict)
		return !d->expects && unsynced_mark(fs, d, p->ereq.command.expect, NULL);
	return unsynced_mark(fs, d, MAX(d->cut_rev, d->sent.rev),
	    checks_rejected(outcome) ? outcome_text(outcome) : NULL);
}

/* The commit was not applied, and the draft is as it was before. */
static void
take_back(struct files *fs, struct submission *p)
{
	struct draft *d = p->draft;

	d->commits_early = d->appends_follow = false;
	draft_unsend(fs, d, p->version);
}

/* The writer's next commit still replaces the whole content, once a write makes the draft dirty. */
static void
keep_forced_content(struct files *fs, const struct draft_commit *ended)
{
	struct submission *p = ended->submission;
	const bool is_truncation = ended->conflict == CONFLICT_ENDS_TRUNCATION;

	if (p->draft->sent.parts.all && !is_truncation && flush_is_forced(p))
		draft_restore(fs, p->draft, p->version);
}

static void
end_commit(struct files *fs, struct submission *p, enum draft_phase from)
{
	draft_check(p->draft, DRAFT_ON_ANSWER, from);
	version_drop(fs, p->draft->account, p->version);
	submission_free(p);
}

static bool
truncation_yields(const struct draft_commit *ended, bool is_conflict, int err)
{
	return ended->conflict == CONFLICT_ENDS_TRUNCATION && (is_conflict || err == -ENOENT);
}

/* Later writes can follow only a commit whose result is still open. */
static bool
has_writes_after_timeout(const struct draft *d, const struct submission *p)
{
	return d->failure.state == FAILURE_UNDECIDED && d->generation != p->draft_generation;
}

void
commit_finish(struct submission *p, const struct outcome *outcome)
{
	struct files *fs = p->arg;
	struct draft *d = p->draft;
	const struct knode *node = d->file->node;
	const struct draft_commit ended = d->commit;
	const enum draft_phase from = draft_phase(d);
	const bool recreates = p->ereq.command.kind == COMMAND_birth && p->node == NULL;
	const bool is_conflict = outcome_refusal(outcome) == REFUSAL_conflict;
	int err = recreates ? expired_finish(fs, d, outcome) : outcome->err;
	bool exposes = false, is_loss = false;

	assert(ended.state != COMMIT_NONE && ended.submission == p);
	metric_time(METRIC_write_time, clock_now_ns() - p->started_ns);
	account_let_go(fs, d->account, p->data.len); /* fill_parts() */
	if (p->node != NULL)
		created_answered(fs, p->node, err == -ETIMEDOUT);
	d->commit = (struct draft_commit){.state = COMMIT_NONE};
	if (keep_after_failure(fs, p, outcome, err)) {
		end_commit(fs, p, from);
		flush_answer(fs, d, 0); /* commits again if a close or fsync is waiting */
		return;
	}
	if (err == -ENOENT && has_missed_file(&ended)) {
		draft_restore(fs, d, p->version);
		end_commit(fs, p, from);
		commit_start(fs, d);
		return;
	}
	if (err == 0)
		keep_forced_content(fs, &ended);
	else if (is_conflict && ended.conflict == CONFLICT_YIELDS)
		err = 0; /* as on a disk, where the later write would have replaced it */
	else if (mark_outdated(fs, p, outcome))
		exposes = widen_is_pending(fs, d) || flush_is_forced(p);
	/* A truncation does not yield to an append if the old content would get new readers. */
	if (truncation_yields(&ended, is_conflict, err) && !exposes)
		err = abandoned_error(d); /* 0 if others have written since, or unlinked it */
	else if (err == -ENOENT && !node->is_deferred)
		err = commit_removed(fs, d, p->ereq.command.flags & WRITE_EXPECT);
	if (err == 0)
		note_committed(fs, &ended, outcome);
	else if (err != -ESTALE && err != -ETIMEDOUT && flush_is_forced(p))
		take_back(fs, p);
	else
		is_loss = note_failed(fs, p, err, outcome->refusal != REFUSAL_NONE);
	/* The handle has no file.  A later close would create an empty one. */
	if (p->node != NULL && (checks_rejected(outcome) || save_is_out_of_space(err)))
		draft_fail(d, FAILURE_ON_DISCARD, err);
	if (err != 0)
		save_refused(fs, d, outcome);
	if (draft_error(d) != 0 && !has_writes_after_timeout(d, p))
		draft_drop(fs, d);
	if (!kernel_knows(p, outcome))
		kview_invalidate(fs->kview, node->ino);
	end_commit(fs, p, from);
	if (is_loss)
		flush_answer_loss(fs, d, err);
	else
		flush_answer(fs, d, err);
}

/*
 * Size, blocks and times the kernel distrusts since the WRITE itself (or the
 * truncation), and whatever we said of them from then until now has expired at
 * once, because the draft was dirty.  Mode and owner it may go on believing:
 * forgetting them would cost each next open(2) a GETATTR.  Not so after an
 * asynchronous WRITE, which the kernel notes before we hear of it.
 */
static bool
kernel_knows(const struct submission *p, const struct outcome *outcome)
{
	const struct change *c;

	if (outcome->err != 0 || p->ereq.command.kind == COMMAND_birth ||
	    p->ereq.command.node != p->ino || p->draft->direct)
		return false;
	if (p->ereq.command.acl.len != 0)
		return false;
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		c = &outcome->changes[i];
		if (c->node == p->ino && c->old.mode != c->attr.mode)
			return false; /* set-user-ID is dropped */
	}
	return true;
}

/* Is the content another than the draft: does it have others' parts, too? */
static bool
has_others(const struct submission *p, const struct outcome *outcome)
{
	const struct draft *d = p->draft;

	if (outcome->err != 0)
		return true;
	return d->sent.parts.copy && p->ereq.command.kind != COMMAND_write &&
	    p->ereq.command.kind != COMMAND_birth && outcome_rev_before(outcome) != d->sent.rev;
}

static void
note_committed(struct files *fs, const struct draft_commit *ended, const struct outcome *outcome)
{
	struct submission *p = ended->submission;
	struct draft *d = p->draft;
	struct draft_result r = {
	    .version = p->version,
	    .rev = outcome->attr.ino != 0 ? outcome->attr.rev : 0,
	    .has_others = has_others(p, outcome),
	    .is_early_truncation = d->commits_early && ended->conflict == CONFLICT_ENDS_TRUNCATION,
	    .owes_mode = outcome->err == -ESTALE && widen_is_pending(fs, d),
	};
	int ignored;

	if (r.owes_mode) {
		p->draft_generation--;
		kept_schedule(fs, d);
	}
	r.generation = p->draft_generation;
	/* The leader renews a TTL for each change, but equal content is none (F5). */
	if (outcome->n_changes == 0 && r.rev != 0)
		(void)file_refresh(fs, outcome->attr.ino, &ignored);
	/* Also if equal content has kept the revision. */
	unsynced_supersede(fs, d, outcome->err == 0 && (d->sent.parts.all || d->sent.parts.copy));
	kept_committed(d);
	if (r.rev != 0) {
		draft_note_revision(d, p->version, r.rev);
		file_note_commit(d->file, d->process, outcome);
	}
	announce_committed(fs, d, outcome);
	if (outcome->attr.size != 0 || d->save == SAVE_CLOSED_EMPTY)
		save_end(fs, d);
	d->commits_early = false;
	locked_writes_precede_release(d, false);
	draft_committed(fs, d, &r);
}

/* True: the refusal is final, and the draft goes on with any later writes. */
static bool
note_failed(struct files *fs, struct submission *p, int err, bool fenced)
{
	struct draft *d = p->draft;
	bool written_since = d->generation > p->draft_generation + d->appends_follow;
	const bool is_stuck = engine_is_stuck(fs->engine); /* so a release goes out regardless */
	const bool is_repeat = p->ereq.only_session == HANDLE_BROKEN &&
	    d->failure.state == FAILURE_REFUSED;

	if (is_stuck && d->precedes_release && err == -EROFS)
		locked_writes_break(d);
	d->appends_follow = false;
	locked_writes_precede_release(d, d->precedes_release && err == -EROFS && !fenced);
	draft_fail(d, FAILURE_ON_REFUSED_COMMIT, 0);
	if (err == -ESTALE || err == -ETIMEDOUT)
		draft_fail(d, FAILURE_ON_DISCARD, err);
	if (err == -ETIMEDOUT)
		timed_out_begin(fs, p);
	/* Surely not applied: fsync or close may try it again. */
	if ((err == -EROFS && !fenced) || err == -EINTR || err == -EAGAIN) {
		take_back(fs, p);
		kept_schedule(fs, d);
		if (is_stuck)
			void_writes_abandon(fs, d);
		return false;
	}
	page_cache_lose(d, err);
	locked_writes_forget(fs, d, p->draft_generation);
	/*
	 * If the writer goes on, it must not write into the old content (F1).  So it keeps what it
	 * has written and set, as on a disk, but only a further write lets that be sent again.
	 */
	if (d->sent.parts.all && d->dirty && draft_error(d) == 0) {
		take_back(fs, p);
		if (!written_since)
			draft_fail(d, FAILURE_ON_REFUSED_WRITE, err);
		return written_since;
	}
	/* Writes in place that have come meanwhile would be committed with a gap (F1). */
	if (draft_error(d) == 0 && d->sent.parts.copy && d->whole && !d->parts.all)
		written_since = false;
	if (draft_error(d) == 0)
		owed_writes_lost(d, written_since ? p->draft_generation : d->generation, err,
		    is_repeat);
	if (!written_since) {
		draft_drop(fs, d);
		locked_writes_end_session(d);
	} else if (widen_is_pending(fs, d) && !d->parts.all) { /* the old content stays */
		draft_forget_given(d);
	}
	return draft_error(d) == 0;
}
