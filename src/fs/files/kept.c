/*
 * kept.c: what is to stay open while it is read, a pid file, a log, or the file by which
 * an editor says who is at work.
 *
 * Nobody closes it, so it is committed as it is written, a moment later.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/clock.h"
#include "files/files_internal.h"

/* How often it is looked whether drafts of files kept open are due. */
#define KEPT_TICK_MS 100

/* Drafts of files that are kept open, oldest first. */
struct kept {
	struct files *files;
	uv_timer_t timer;
	struct draft *drafts;
};

static void on_kept(uv_timer_t *);

void
flush_keep(struct files *fs, struct draft *d)
{
	struct kept *k = fs->kept;

	if (d->kept_ns != 0 || (!d->parts.added && !draft_only_given(d) && !d->signs &&
	    !d->file->has_flock && !d->file->has_ranges &&
	    !fs->conf.is_held(fs->locks, NULL)))
		return;
	if (k == NULL) {
		k = fs->kept = calloc(1, sizeof *k);
		assert(k != NULL);
		k->files = fs;
		uv_timer_init(fs->conf.loop, &k->timer);
		uv_unref((uv_handle_t *)&k->timer);
		k->timer.data = k;
	}
	d->kept_ns = clock_now_ns();
	DL_APPEND2(k->drafts, d, prev_kept, next_kept);
	if (!uv_is_active((uv_handle_t *)&k->timer))
		uv_timer_start(&k->timer, on_kept, KEPT_TICK_MS, KEPT_TICK_MS);
}

void
flush_forget(struct files *fs, struct draft *d)
{
	if (d->kept_ns == 0)
		return;
	DL_DELETE2(fs->kept->drafts, d, prev_kept, next_kept);
	d->kept_ns = 0;
}

/* Does it replace all that there was? */
static bool
is_new(const struct draft *d)
{
	const struct parts *p = &d->parts;

	return d->whole && d->bytes.len != 0 && (p->all || (p->n == 1 &&
	    p->at[0].from == 0 && p->at[0].to == d->bytes.len));
}

/* Its beginning, while others see it empty. */
static bool
signs_file(struct files *fs, const struct draft *d)
{
	return d->signs && d->bytes.len <= LIMIT_SIGN_BYTES &&
	    file_attr(fs, d->file).size == 0;
}

/*
 * What is added to a file is whole by itself.  Of other changes a part might be
 * shown, or be left when the writer is killed: only a new content is committed,
 * by who has a lock on the file, or as the sign that somebody works there.
 */
static bool
may_be_shown(struct files *fs, const struct draft *d)
{
	return d->failed == 0 && commit_needed(d) && (d->parts.added ||
	    draft_only_given(d) || (is_new(d) && (held_is_shown(fs, d, 0) || signs_file(fs, d))));
}

static void
on_kept(uv_timer_t *timer)
{
	struct kept *k = timer->data;
	struct files *fs = k->files;
	uint64_t due = clock_now_ns() - LIMIT_KEPT_MS * NS_PER_MS;
	struct draft *d, *next;

	if (!requests_writable(fs->rq) && !fs->rq->stopping)
		return;
	DL_FOREACH_SAFE2 (k->drafts, d, next, next_kept) {
		if (d->kept_ns > due)
			break;
		if (d->commit != NULL)
			continue;
		flush_forget(fs, d);
		if (may_be_shown(fs, d))
			commit_start(fs, d);
	}
	if (k->drafts == NULL || fs->rq->stopping)
		uv_timer_stop(timer);
}
