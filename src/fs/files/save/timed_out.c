/*
 * timed_out.c: every commit that has timed out gets a result (O5).
 *
 * If its command is applied late, that is the result.  If the command was lost, none ever comes,
 * so the host sends a command without effect.  A session's commands keep their order, and a new
 * session ends the old one, so the answer to that probe proves that the commit can no longer be
 * applied.  The commit itself is never sent again, because others may have written the file since.
 *
 * A probe is sent as soon as there is a quorum.  A release sends its own, because the writes that
 * followed the commit must either precede the release or never be committed (L3).
 *
 * After a write has reported the failure, its handle continues with a new draft.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#include "base/carry.h"
#include "base/clock.h"
#include "files/content/content.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "files/upcalls.h"

/* ---- finding the result ---- */

void
timed_out_begin(struct files *fs, const struct submission *p)
{
	struct draft *d = p->draft;
	const bool creates = p->node != NULL;
	const bool truncates = d->sent.parts.all || d->parts.all || d->cutter != NULL;

	assert(draft_error(d) == -ETIMEDOUT);
	draft_fail(d, FAILURE_ON_TIMEOUT, -ETIMEDOUT);
	d->lost = (struct lost_commit){.session = p->ereq.command.stamp.session,
	    .seq = p->ereq.command.stamp.seq, .started_ns = p->started_ns, .creates = creates,
	    .rewrites = truncates || (creates && (p->ereq.command.flags & BIRTH_APPEND) == 0)};
	fs->may_have_undecided = true;
}

void
timed_out_ignore_result(struct draft *d)
{
	assert(d->failure.state == FAILURE_UNDECIDED);
	d->lost.seq = 0;
}

/* Iterates from *idx on.  A draft with several handles is returned for each of them. */
static struct draft *
next_undecided(const struct files *fs, unsigned *idx)
{
	while (fs->may_have_undecided && *idx < LIMIT_HANDLES) {
		const struct handle *h = fs->handles[(*idx)++];

		if (h != NULL && h->draft != NULL && h->draft->failure.state == FAILURE_UNDECIDED)
			return h->draft;
	}
	return NULL;
}

static void
decide(struct files *fs, struct draft *d, int err)
{
	if (err == 0) {
		draft_recover(d, FAILURE_ON_LATE_COMMIT);
		owed_attempt_succeeded(d);
		return;
	}
	draft_fail(d, err == -ESTALE ? FAILURE_ON_LATE_CONFLICT : FAILURE_ON_LATE_REFUSAL, err);
	if (d->dirty) { /* a read must not show the writes that followed it (F15) */
		draft_drop(fs, d);
		kview_invalidate(fs->kview, d->file->node->ino);
	}
}

bool
timed_out_applied(struct files *fs, const struct engine_applied *a)
{
	const struct command *c = a->command;
	const struct knode *node;
	int err = a->outcome->err;
	unsigned idx = 0;
	struct draft *d;
	bool creates;

	/* Those errors may be about a duplicate, whose original a checkpoint has hidden. */
	if (c->stamp.host != engine_self(fs->engine) || c->stamp.seq == 0 ||
	    err == -OUTCOME_EWINDOW || err == -OUTCOME_ESESSION)
		return false;
	do
		d = next_undecided(fs, &idx);
	while (d != NULL && (d->lost.session != c->stamp.session || d->lost.seq != c->stamp.seq));
	if (d == NULL)
		return false;
	node = d->file->node;
	creates = c->kind == COMMAND_birth && node->is_deferred;
	if (creates)
		created_answered(fs, node, false);
	else if (c->kind == COMMAND_birth && d->file->expired != NULL)
		err = expired_finish(fs, d, a->outcome);
	decide(fs, d, err);
	if (err != 0)
		return false;
	draft_note_late_revision(d, a->outcome->attr.rev);
	file_note_commit(d->file, d->process, a->outcome);
	return creates && created_succeeded(fs, node, a);
}

void
timed_out_jumped(struct files *fs)
{
	fs->jumped_ns = clock_now_ns();
}

void
timed_out_decide_before(struct files *fs, const struct stamp *probe)
{
	unsigned idx = 0;
	struct draft *d;

	assert(probe->session != 0 && probe->seq != 0);
	while ((d = next_undecided(fs, &idx)) != NULL) {
		const bool is_hidden = d->lost.seq == 0 || d->lost.started_ns <= fs->jumped_ns;

		if (d->lost.session == probe->session && d->lost.seq > probe->seq)
			continue;
		if (d->lost.creates && !is_hidden)
			created_answered(fs, d->file->node, false);
		decide(fs, d, is_hidden ? -ETIMEDOUT : -EIO);
	}
}

static void
on_tick_probed(struct submission *p, const struct outcome *outcome)
{
	struct files *fs = p->arg;

	assert(fs->is_probing);
	fs->is_probing = false;
	if (outcome->err == 0)
		timed_out_decide_before(fs, &p->ereq.command.stamp);
	submission_free(p);
}

void
timed_out_tick(struct files *fs)
{
	unsigned idx = 0;

	if (fs->is_probing || fs->rq->stopping || !requests_writable(fs->rq))
		return;
	fs->is_probing = fs->may_have_undecided = next_undecided(fs, &idx) != NULL;
	if (fs->is_probing)
		submission_send(submission_new(fs->rq, fs, NULL, COMMAND_noop, on_tick_probed),
		    &(const struct credentials){0});
}

/* ---- continuing after a failure ---- */

void
timed_out_allow_new_start(struct draft *d, bool rewrites)
{
	draft_fail(d, FAILURE_ON_NEW_START, draft_error(d));
	d->lost = (struct lost_commit){.rewrites = rewrites};
}

/* A create whose result is hidden leaves it unknown which file the handle has. */
static bool
can_resume(const struct draft *d)
{
	return d->failure.state == FAILURE_RESUMABLE && !d->file->node->creating &&
	    !draft_is_committing(d);
}

/* The failed draft stays for its other handles, each of which has to report the loss too. */
static void
resume(struct files *fs, struct handle *h)
{
	struct draft *d = h->draft;
	const struct draft old = *d;

	assert(draft_failed(h) != 0 && d->failure.state != FAILURE_UNDECIDED);
	assert(!draft_is_committing(d));
	if (old.expired != NULL)
		version_share(old.expired, old.account);
	draft_drop(fs, d);
	draft_excuse(h);
	h->has_reported_loss = false;
	draft_join(fs, h, 0);
	d = h->draft;
	assert(draft_error(d) == 0);
	/* The conditions of its commits, and what keeps a heartbeat alive, outlast the failure. */
	if (d->token == 0)
		draft_set_token(d, old.token);
	if (!d->expects && old.expects)
		draft_expect(d, old.expect_rev);
	kept_inherit(d, &old);
	if (d->expired == NULL && old.expired != NULL)
		version_share(d->expired = old.expired, d->account);
	version_drop(fs, old.account, old.expired);
	kview_invalidate(fs->kview, h->ino);
}

bool
timed_out_resume(struct files *fs, struct handle *h)
{
	const struct draft *d = h->draft;

	if (d->failure.state == FAILURE_UNDECIDED || d->file->node->creating ||
	    draft_is_committing(d))
		return false;
	resume(fs, h);
	return true;
}

int
timed_out_write(struct files *fs, struct handle *h, bool is_at_start)
{
	const struct draft *d = h->draft;
	const int err = draft_failed(h);

	if (err == 0 || !can_resume(d))
		return err;
	if (!h->has_reported_loss) {
		h->has_reported_loss = true;
		owed_failure_reported(h);
		return err;
	}
	if (!d->lost.rewrites) {
		resume(fs, h);
		return 0;
	}
	/* The rest of a rewrite must not go into the old content (F1), but a heartbeat that starts
	 * again at offset 0 is a new one (T6). */
	return is_at_start && draft_has_lifetime(fs, d) ? draft_truncate(fs, h, 0) : err;
}

int
timed_out_truncate(struct files *fs, struct handle *h, uint64_t size)
{
	if (size != 0 || draft_failed(h) == 0 || !can_resume(h->draft))
		return timed_out_write(fs, h, false);
	/* This call replaces the lost writes, but a content that was read has missed them. */
	if (h->has_read && !h->owed.is_reported)
		return timed_out_write(fs, h, false);
	resume(fs, h);
	return 0;
}

/* The undo of a refused save removes its new file, and later writes would be lost with it. */
static bool
may_lack_file(struct files *fs, const struct draft *d)
{
	const struct attr now = file_attr(fs, d->file);
	const bool is_gone = d->file->expired == NULL && now.nlink == 0;
	/* A draft that resume() has begun has no commit yet, although its file has content. */
	const bool is_unfilled = d->n_committed == 0 && now.size == 0;

	return d->made && (is_unfilled || d->save == SAVE_REFUSED || is_gone);
}

/* A conflict lasts until the file is reopened (F4). */
void
timed_out_restart(struct files *fs, struct handle *h)
{
	const int err = draft_failed(h);

	owed_start_over(h);
	if (err == 0 || err == -ESTALE || !h->owed.is_reported)
		return;
	if (!may_lack_file(fs, h->draft))
		(void)timed_out_resume(fs, h);
}

/* ---- for the next process ---- */

/* Without `started_ns', a result that does not come counts as hidden. */
static void
lost_carry(struct files *fs, struct carry *c, struct handle *h)
{
	handle_ref_carry(fs, c, &h);
	if (h == NULL || h->draft == NULL)
		carry_damaged();
	failure_carry_timeout(c, h->draft);
	carry_bool(c, &h->draft->lost.rewrites);
	carry_bool(c, &h->has_reported_loss);
	fs->may_have_undecided |= h->draft->failure.state == FAILURE_UNDECIDED;
}

void
timed_out_carry(struct files *fs, struct carry *c)
{
	for (unsigned i = 0; !carry_reads(c) && i < LIMIT_HANDLES; i++) {
		struct handle *h = fs->handles[i];
		const struct draft *d = h != NULL ? h->draft : NULL;

		if (d != NULL && d->failure.state > FAILURE_FINAL && carry_more(c, true))
			lost_carry(fs, c, h);
	}
	while (carry_more(c, false))
		lost_carry(fs, c, NULL);
}
