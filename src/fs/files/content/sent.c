/*
 * sent.c: the content of a draft goes into a commit, and returns or is forgotten.
 */
#include "config.h"

#include <assert.h>
#include <fcntl.h>
#include <string.h>

#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/open/open.h"

/* ---- sending ---- */

/* The last generation now stands for the appends, and all others for the first commit. */
static void
leave_tail(struct draft *d, struct buf *ret)
{
	struct handle *h;

	DL_FOREACH (d->file->handles, h) {
		if (h->draft != d || h->wrote <= d->n_committed)
			continue;
		if ((h->flags & O_APPEND) != 0)
			h->wrote = d->generation;
		else if (h->wrote == d->generation && h->wrote - 1 > d->n_committed)
			h->wrote--;
	}
	d->bytes.len -= d->tail;
	buf_raw(ret, d->bytes.ptr + d->bytes.len, d->tail);
}

struct version *
draft_send(struct files *fs, struct draft *d, bool leaves_tail)
{
	struct version *v;
	struct buf tail;

	assert(draft_is_committing(d));
	buf_init(&tail, LIMIT_FILE_MAX);
	if (leaves_tail)
		leave_tail(d, &tail);
	v = version_of_draft(d);
	d->sent.rev = d->whole ? d->rev : d->base != NULL ? d->base->rev : 0;
	if (d->whole) {
		draft_unpin(fs, d);
		version_drop(fs, d->account, d->base);
		d->base = v;
		version_share(v, d->account);
	}
	parts_free(fs, d->account, &d->sent.parts);
	d->sent.parts = d->parts;
	d->bytes = tail;
	d->tail = tail.len;
	d->parts = (struct parts){.added = tail.len > 0};
	d->whole = false;
	return v; /* the draft stays dirty, because its size is not the committed one yet */
}

/* ---- after a failure ---- */

/* What was not committed comes before what was written meanwhile. */
void
draft_restore(struct files *fs, struct draft *d, struct version *sent)
{
	struct buf newer = d->bytes;

	d->parts.copy = d->sent.parts.copy && (d->parts.copy || !d->whole);
	parts_join(fs, d->account, &d->parts, &d->sent.parts);
	if (d->rev == 0) /* begun from this */
		d->rev = d->sent.rev;
	if (d->whole)
		return; /* the newer draft holds it all */
	buf_init(&d->bytes, LIMIT_FILE_MAX);
	buf_raw(&d->bytes, sent->bytes, sent->size);
	buf_raw(&d->bytes, newer.ptr, newer.len);
	account_hold(fs, d->account, d->bytes.len - newer.len);
	if (d->base == sent) { /* the draft is paid for instead */
		d->whole = true;
		d->rev = d->sent.rev;
		d->tail = newer.len;
		version_drop(fs, d->account, d->base);
		d->base = NULL;
	}
	buf_fini(&newer);
}

void
draft_unsend(struct files *fs, struct draft *d, struct version *sent)
{
	d->cut_behind = false;
	draft_restore(fs, d, sent);
}

/* ---- after a success ---- */

void
draft_note_revision(struct draft *d, struct version *sent, uint64_t rev)
{
	assert(rev != 0);
	sent->rev = d->expect_rev = rev;
	if (d->cut_rev == 0 || d->cut_behind)
		d->cut_rev = rev;
	d->cut_behind = false;
}

void
draft_note_late_revision(struct draft *d, uint64_t rev)
{
	d->expect_rev = rev;
	if (d->cut_behind) /* a later truncation must not yield to this commit */
		d->cut_rev = rev;
	d->cut_behind = false;
}

/* The writers read the committed content from now on.  If it is all theirs, they know it (F4). */
static void
move_handles(struct files *fs, const struct draft *d, const struct draft_result *r)
{
	struct handle *h;

	draft_unpin(fs, d);
	DL_FOREACH (d->file->handles, h) {
		if (h->draft != d || h->wrote <= d->n_committed)
			continue;
		if (!r->has_others && r->rev != 0 && h->wrote <= r->generation)
			h->base_rev = r->rev;
		if (h->reads && d->base == r->version && !r->has_others)
			version_share(h->pin = r->version, h->account);
		else if (h->reads)
			h->pin = version_pin(fs, h);
	}
}

void
draft_committed(struct files *fs, struct draft *d, const struct draft_result *r)
{
	assert(!draft_is_committing(d) && r->generation <= d->generation);
	move_handles(fs, d, r);
	if (!r->is_early_truncation)
		d->cutter = draft_only_cut(d) ? d->cutter : NULL;
	else if (d->whole) /* others may have written since, and this writer replaces that */
		d->parts.all = true;
	d->n_committed = r->generation;
	owed_attempt_succeeded(d);
	locked_writes_forget(fs, d, d->n_committed);
	parts_free(fs, d->account, &d->sent.parts);
	draft_recover(d, FAILURE_ON_COMMIT);
	if (!r->owes_mode)
		d->given.set = 0;
	d->keep_times = d->keep_times && d->appends_follow;
	if (d->rev == 0) /* begun from this commit */
		d->rev = r->has_others ? d->sent.rev : r->rev;
	version_drop(fs, d->account, d->base);
	d->base = NULL;
	if (d->generation != r->generation)
		return;
	draft_set_dirty(fs, d, false);
	memset(d->writers, 0, sizeof(d->writers));
	d->many_writers = false;
	locked_writes_end_session(d);
}

void
draft_settle(struct draft *d)
{
	d->n_committed = d->generation;
}
