/*
 * times.c: a file keeps the times that its writer saw (F7).
 *
 * git and GIO call fstat(2) before close(2), and take any later difference for another program's
 * change.  So the first stat after a write fixes the time of that write, and the commit carries
 * it.  Content that its writer never looks at gets the time of the commit.
 *
 * But make(1) must not find new content older than a target that it has built from the old.  So
 * that time is given up if the commit comes late, or if another process opens the file first.
 */
#include "config.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/limits_save.h"
#include "files/content/content.h"
#include "files/open/open.h"
#include "files/open/table.h"

#define SHOWN_NS (LIMIT_SHOWN_TIMES_MS * NS_PER_MS)

/* A commit of equal content changes no time (F5). */
static bool
changes_content(struct files *fs, const struct draft *d, const struct attr *committed)
{
	struct store_txn *t;
	bool differs;

	if (!d->whole)
		return d->bytes.len != 0;
	if (d->bytes.len != committed->size || d->bytes.len == 0)
		return d->bytes.len != committed->size;
	t = requests_view(fs->rq);
	differs = !slice_eq(tree_content(t, kview_real(fs->kview, committed->ino)),
	    buf_slice(&d->bytes));
	store_abort(t);
	return differs;
}

static void
expire_shown(struct files *fs, struct draft *d, uint64_t age_ns)
{
	if (d->shown_ns != 0 && d->shown_ns + age_ns < files_time_ns(fs))
		d->shown_ns = 0;
}

void
times_opened(const struct handle *h, pid_t tid)
{
	struct draft *d;

	/* Nobody reads old content of a new file, and the writer's children read the draft. */
	DL_FOREACH (h->file->drafts, d) {
		const bool is_new = d->made && d->n_committed == 0;
		const bool can_change = d->shown_ns != 0 && !draft_is_committing(d) && !is_new;

		if (can_change && d->process != caller_process(tid))
			d->shown_ns = 0;
	}
}

void
times_show(struct files *fs, struct draft *d, const struct attr *committed, struct attr *a)
{
	const struct deferred *deferred = d->file->node->deferred;
	const bool is_sent = draft_is_all_sent(d);

	if (!is_sent)
		expire_shown(fs, d, SHOWN_NS / 2); /* the rest is for the close that follows */
	if (!is_sent && d->shown_ns <= committed->ctime_ns) {
		const uint64_t now_ns = files_time_ns(fs);

		d->shown_ns = MAX(now_ns, committed->ctime_ns + 1);
		d->shown_is_mtime = changes_content(fs, d, committed);
	}
	if (d->shown_ns == 0)
		return;
	if (d->shown_is_mtime && !d->keep_times && (deferred == NULL || !deferred->has_times))
		a->mtime_ns = d->shown_ns;
	if (d->shown_is_mtime || a->mtime_ns != committed->mtime_ns ||
	    a->atime_ns != committed->atime_ns || a->mode != committed->mode ||
	    a->uid != committed->uid || a->gid != committed->gid)
		a->ctime_ns = d->shown_ns;
}

void
times_fill(struct files *fs, struct draft *d, struct command *c)
{
	const struct knode *node = d->file->node;

	if (d->keep_times) {
		c->flags |= WRITE_KEEP_MTIME;
		c->atime_ns = d->atime_ns;
		c->mtime_ns = d->mtime_ns;
	} else if (node->is_deferred && node->deferred != NULL && node->deferred->has_times) {
		c->flags |= WRITE_KEEP_MTIME;
		c->atime_ns = node->attr.atime_ns;
		c->mtime_ns = node->attr.mtime_ns;
	}
	expire_shown(fs, d, SHOWN_NS);
	/* The kernel answers for an empty new file by itself, with the time of the create. */
	c->ctime_ns = c->kind == COMMAND_birth && node->is_deferred && d->bytes.len == 0 ?
	    node->attr.ctime_ns : d->shown_ns;
	if (c->ctime_ns != 0)
		c->flags |= WRITE_CTIME;
}
