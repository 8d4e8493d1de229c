/*
 * kept.c: what is to stay open while it is read, a pid file, a log, or the file by which
 * an editor says who is at work.
 *
 * Nobody closes it, so it is committed as it is written, a moment later.  A file with a lifetime
 * describes something that is running now, so that also applies to its rewrites (T6).
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "base/clock.h"
#include "files/files_internal.h"
#include "machine/life.h"

/* How often it is looked whether drafts of files kept open are due. */
#define KEPT_TICK_MS 100
#define KEPT_NS (LIMIT_KEPT_MS * NS_PER_MS)

/* Drafts of files that are kept open, oldest first. */
struct kept {
	struct files *files;
	uv_timer_t timer;
	struct draft *drafts;
};

static void on_kept(uv_timer_t *);

/* For a deferred create: will the file inherit one? */
static bool
has_lifetime(struct files *fs, const struct draft *d)
{
	const struct knode *node = d->file->node;
	struct tree_life life;
	struct store_txn *t;
	bool inherits;

	if (node->deferred == NULL)
		return requests_life(fs->rq, kview_real(fs->kview, node->ino)) != LIFE_FOREVER;
	t = requests_view(fs->rq);
	inherits = tree_life_get(t, node->deferred->dir, &life) &&
	    (life.kind != LIFE_SESSION || !life_is_below_locks(t, node->deferred->dir));
	store_abort(t);
	return inherits;
}

void
flush_keep(struct files *fs, struct draft *d)
{
	struct kept *k = fs->kept;

	if (d->kept_ns != 0 || (!d->parts.added && !draft_only_given(d) && !d->signs &&
	    !d->file->has_flock && !d->file->has_ranges && !has_lifetime(fs, d)))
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
	return draft_error(d) == 0 && commit_needed(d) && (d->parts.added ||
	    draft_only_given(d) || (is_new(d) && (held_is_shown(fs, d, 0) || signs_file(fs, d))));
}

/* Until the writer rewinds, this may be the first part of `slow-program > file' (F11). */
static bool
is_first_replacement(struct files *fs, const struct draft *d)
{
	return d->cutter != NULL && d->rewound_ns == 0 && file_attr(fs, d->file).size != 0;
}

/* A truncation waits for its write, so that readers never find the file empty. */
static void
commit_heartbeat(struct files *fs, struct draft *d)
{
	if (d->state >= DRAFT_INCOMPLETE || !commit_needed(d) || draft_only_cut(d))
		return;
	if (d->whole)
		d->tentative = d->generation;
	commit_start(fs, d);
}

/* The previous heartbeat is complete now.  The timer could fire in the middle of the next. */
void
kept_rewind(struct files *fs, struct draft *d)
{
	d->rewound_ns = clock_now_ns();
	if (d->kept_ns == 0 || d->rewound_ns - d->kept_ns < KEPT_NS || d->commit != NULL ||
	    draft_only_cut(d) || !requests_writable(fs->rq) || !has_lifetime(fs, d))
		return;
	flush_forget(fs, d);
	commit_heartbeat(fs, d);
}

/*
 * The writer has not asked for this commit, so its descriptor must outlive the failure.  A
 * validator may have rejected the first half of a slow write.  An overwrite that has timed out can
 * be repeated even if it was applied.
 */
bool
kept_can_repeat(const struct submission *p, const struct outcome *outcome)
{
	const enum command_kind kind = p->ereq.command.kind;
	const struct draft *d = p->draft;

	if (p->draft_generation != d->tentative || !d->dirty || draft_error(d) != 0 || d->n_open == 0)
		return false;
	if (outcome->err == -ETIMEDOUT)
		return d->flushes == NULL && (kind == COMMAND_write || kind == COMMAND_patch);
	return checks_rejected(outcome) || outcome_refusal(outcome) == REFUSAL_no_quorum;
}

static void
on_kept(uv_timer_t *timer)
{
	struct kept *k = timer->data;
	struct files *fs = k->files;
	uint64_t due = clock_now_ns() - KEPT_NS;
	struct draft *d, *next;
	bool is_heartbeat;

	if (!requests_writable(fs->rq) && !fs->rq->stopping)
		return;
	DL_FOREACH_SAFE2 (k->drafts, d, next, next_kept) {
		if (d->kept_ns > due)
			break;
		is_heartbeat = has_lifetime(fs, d) && !is_first_replacement(fs, d);
		if (d->commit != NULL || (is_heartbeat && d->rewound_ns > due))
			continue;
		flush_forget(fs, d);
		if (is_heartbeat)
			commit_heartbeat(fs, d);
		else if (may_be_shown(fs, d))
			commit_start(fs, d);
	}
	if (k->drafts == NULL || fs->rq->stopping)
		uv_timer_stop(timer);
}
