/*
 * write.c: which draft a handle writes into, and the checks before it truncates that draft.
 *
 * A process has one draft of a file.  Its handles get a new one when the old one has failed.
 */
#include "config.h"

#include <assert.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"
#include "files/upcalls.h"

static bool
same_credentials(const struct credentials *a, const struct credentials *b)
{
	return a->uid == b->uid && a->gid == b->gid && a->n_groups == b->n_groups &&
	    memcmp(a->groups, b->groups, a->n_groups * sizeof *a->groups) == 0;
}

/* One that the handle could join, other than its own; or NULL. */
static struct draft *
draft_of_opener(const struct handle *h)
{
	struct draft *d;

	if (h->opener <= 0) /* nothing is known of it */
		return NULL;
	DL_FOREACH (h->file->drafts, d) {
		const bool is_usable = d != h->draft && d->n_open > 0 && draft_error(d) == 0;

		if (is_usable && d->process == h->opener && same_credentials(&d->cred, &h->cred))
			break;
	}
	return d;
}

/*
 * While a commit's result is unknown, the process's other handles begin a new draft.  If that
 * commit then succeeds, the process has two, whose commits would reorder its writes (F2).
 */
static bool
is_superseded(const struct handle *h)
{
	const struct draft *d = h->draft, *other;

	if (d->dirty || draft_is_committing(d) || d->expects || d->token != 0)
		return false;
	other = draft_of_opener(h);
	return other != NULL && other->dirty;
}

void
draft_join(struct files *fs, struct handle *h, pid_t tid)
{
	struct draft *d;

	if (!h->writes || draft_failed(h) != 0)
		return;
	if (h->draft != NULL && draft_error(h->draft) == 0 && !is_superseded(h))
		return;
	d = draft_of_opener(h);
	draft_leave(fs, h);
	owed_left_draft(h);
	if (d != NULL && save_is_refused(fs, d))
		save_give_up(fs, d);
	if (d == NULL || draft_error(d) != 0)
		d = draft_new(h);
	draft_take(d, h);
	expired_watch(fs, h->file);
	if (!d->dirty && tid != 0)
		draft_by(fs, d, tid);
}

void
draft_take(struct draft *d, struct handle *h)
{
	h->draft = d;
	draft_excuse(h);
	page_cache_left_draft(h);
	d->n_handles++;
	d->n_open += !h->released;
	d->made |= h->creator;
	d->signs |= h->creator && h->reads && (h->flags & O_EXCL) != 0;
}

struct draft *
draft_new(const struct handle *h)
{
	struct draft *d = calloc(1, sizeof *d);

	assert(d != NULL);
	d->file = h->file;
	d->process = h->opener;
	d->account = h->account;
	d->cred = h->cred;
	draft_init_content(d);
	DL_APPEND(h->file->drafts, d);
	return d;
}

static void
draft_free(struct files *fs, struct draft *d)
{
	assert(!draft_is_committing(d) && d->flushes == NULL);
	draft_drop(fs, d);
	kept_unschedule(fs, d); /* a refused commit schedules it, also after a drop */
	version_drop(fs, d->account, d->expired);
	save_end(fs, d);
	draft_fini_content(fs, d);
	who_unref(d->who);
	DL_DELETE(d->file->drafts, d);
	free(d);
}

void
draft_leave(struct files *fs, struct handle *h)
{
	struct draft *d = h->draft;

	if (d == NULL)
		return;
	h->draft = NULL;
	d->n_open -= !h->released;
	draft_forget_cutter(d, h);
	/* Its close has failed, so the process's other handles must not publish that content. */
	if (d->failure.state == FAILURE_INCOMPLETE && h->wrote > d->n_committed &&
	    !draft_is_committing(d)) {
		draft_drop(fs, d);
		draft_fail(d, FAILURE_ON_DISCARD, d->failure.err);
		kview_invalidate(fs->kview, h->ino);
	}
	if (--d->n_handles == 0)
		draft_free(fs, d);
}

void
draft_note_release(struct draft *d)
{
	assert(d->n_open > 0);
	d->n_open--;
}

void
draft_disown(const struct knode *node)
{
	struct handle *h;
	struct draft *d;

	if (node->file == NULL)
		return;
	DL_FOREACH (node->file->handles, h)
		h->creator = false;
	DL_FOREACH (node->file->drafts, d)
		d->made = false;
}

void
draft_by(struct files *fs, struct draft *d, pid_t tid)
{
	struct who *who = who_get(fs->conf.callers, tid);

	if (tid != d->last_thread)
		d->last_process = tid == d->process ? tid : caller_process(tid);
	d->last_thread = tid;
	if (who == NULL)
		return;
	who_unref(d->who);
	d->who = who;
}

int
draft_truncate(struct files *fs, struct handle *h, uint64_t size)
{
	int err;

	save_before_use(fs, h, 0, false);
	err = timed_out_truncate(fs, h, size);
	if (err == 0)
		err = locked_writes_truncate(fs, h, size);
	if (err != 0)
		return err;
	draft_join(fs, h, 0);
	draft_continue(fs, h, false);
	return draft_resize(fs, h, size);
}
