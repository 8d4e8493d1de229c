/*
 * kept.c: what is to stay open while it is read, a pid file, a log, or the file by which
 * an editor says who is at work.
 *
 * Nobody closes it, so it is committed as it is written, a moment later.  A file with a lifetime
 * describes something that is running now, so that also applies to its rewrites (T6).
 *
 * A service that keeps its TTL file open and `slow-program > file' begin alike, and a part of the
 * latter must not be published.  So these commits begin only when the draft is live: its writer
 * has rewound, touched or synced the file, or has gone on writing it for a whole TTL.  Only a
 * commit renews the TTL of a file that has new content, so that the old content cannot outlive it.
 * renew_prepared() is the exception.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/carry.h"
#include "base/clock.h"
#include "files/commit/commit.h"
#include "files/content/content.h"
#include "files/locked/locked.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "files/save/save.h"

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

void
kept_schedule(struct files *fs, struct draft *d)
{
	const bool may_be_locked = d->file->has_flock || d->file->has_ranges;
	struct kept *k = fs->kept;
	struct tree_life life;

	if (d->kept_ns != 0)
		return;
	life = draft_lifetime(fs, d);
	if (life.kind == LIFE_FOREVER && !d->parts.added && !draft_only_given(d) && !d->signs &&
	    !may_be_locked)
		return;
	d->delay_ns = life.kind == LIFE_TTL ? MIN(KEPT_NS, life.ttl_ms * NS_PER_MS / 2) : KEPT_NS;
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
kept_unschedule(struct files *fs, struct draft *d)
{
	if (d->kept_ns == 0)
		return;
	DL_DELETE2(fs->kept->drafts, d, prev_kept, next_kept);
	d->kept_ns = 0;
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
	return draft_error(d) == 0 && commit_needed(d) && (d->parts.added || draft_only_given(d) ||
	    (draft_replaces_all(d) && (held_is_shown(fs, d, 0) || signs_file(fs, d))));
}

static bool
is_heartbeat(struct files *fs, const struct draft *d)
{
	const enum life_kind kind = draft_lifetime(fs, d).kind;

	if (kind == LIFE_FOREVER)
		return false;
	if (d->beat.is_live || may_be_shown(fs, d))
		return true;
	/* An ephemeral file is written once, with no further sign.  It waits only to keep F11. */
	return kind != LIFE_TTL && (d->cutter == NULL || file_attr(fs, d->file).size == 0);
}

/* A truncation waits for its write, so that readers never find the file empty. */
static void
commit_heartbeat(struct files *fs, struct draft *d)
{
	if (draft_is_blocked(d) || !commit_needed(d) || draft_only_cut(d))
		return;
	if (d->whole)
		d->beat.tentative = d->generation;
	if (!draft_repeats_heartbeat(d))
		d->beat.first_rev = file_attr(fs, d->file).rev;
	commit_start(fs, d);
}

static bool
has_new_content(const struct draft *d)
{
	return d->dirty && !draft_only_cut(d) && !draft_only_given(d);
}

void
kept_complete(struct files *fs, struct draft *d)
{
	if (!has_new_content(d))
		return;
	d->beat.is_live = true;
	kept_schedule(fs, d);
}

/* The previous heartbeat is complete now.  The timer could fire in the middle of the next. */
void
kept_rewind(struct files *fs, struct draft *d)
{
	const uint64_t now_ns = clock_now_ns();
	const bool is_due = d->kept_ns != 0 && now_ns - d->kept_ns >= d->delay_ns;

	d->beat.is_live = true;
	d->beat.rewound_ns = now_ns;
	if (!is_due || draft_is_committing(d) || draft_only_cut(d))
		return;
	if (!requests_writable(fs->rq) || !draft_has_lifetime(fs, d))
		return;
	kept_unschedule(fs, d);
	commit_heartbeat(fs, d);
}

/*
 * A file that others have prepared for its writer may be impossible to create again, and would
 * expire just before a loop's first commit.  So these writes renew it, but only for one attempt
 * after each commit: a series of rejected or hung writers must let the old content expire.
 * What signs_file() has committed is no old content, but the beginning of this writer's own.
 */
static void
renew_prepared(struct files *fs, const struct draft *d)
{
	struct file *f = d->file;
	int ignored;

	if (f->can_recreate && file_attr(fs, f).size != 0 && !d->signs)
		return;
	if (f->renewer_ns == 0)
		f->renewer_ns = d->beat.first_ns;
	if (f->renewer_ns == d->beat.first_ns)
		(void)file_refresh(fs, kview_real(fs->kview, f->node->ino), &ignored);
}

/* A loop's output never ends.  A writer that pauses for a whole TTL is sending no heartbeats. */
static void
note_activity(struct files *fs, struct draft *d)
{
	const uint64_t now_ns = clock_now_ns();
	struct tree_life life;

	if (d->beat.is_live || (life = draft_lifetime(fs, d)).kind != LIFE_TTL)
		return;
	if (d->beat.first_ns == 0 || now_ns - d->beat.last_ns > life.ttl_ms * NS_PER_MS)
		d->beat.first_ns = now_ns;
	d->beat.last_ns = now_ns;
	renew_prepared(fs, d);
	d->beat.is_live = now_ns - d->beat.first_ns >= life.ttl_ms * NS_PER_MS;
}

/*
 * The write that reports a rejection is lost, so only every second one does: the others may be
 * valid again.  That also spares a writer that rewinds once, to fill in a header.
 */
int
kept_write(struct files *fs, struct handle *h, uint64_t off, bool appends)
{
	struct draft *d = h->draft;

	if (appends && h->owed.err == -EINVAL && draft_has_lifetime(fs, d))
		return owed_take(h);
	if (!h->written || off != 0) {
		note_activity(fs, d);
		return 0;
	}
	kept_rewind(fs, d);
	if (d->beat.rejected == 0 || ++d->beat.n_rewinds % 2 != 0)
		return 0;
	if (draft_only_cut(d))
		draft_fail(d, FAILURE_ON_REFUSED_WRITE, -EINVAL);
	return -EINVAL;
}

/* As kept_touch(), for a draft with new content.  Another process cannot know if that is all. */
static int
touch_written(struct files *fs, struct draft *d, pid_t process)
{
	const enum life_kind kind = draft_lifetime(fs, d).kind;

	if (kind == LIFE_FOREVER)
		return 0;
	if (process == d->process) {
		d->beat.is_live = true;
	} else {
		d->beat.toucher = process;
		note_activity(fs, d);
	}
	if (!d->beat.is_live)
		return d->file->expired != NULL;
	kept_schedule(fs, d);
	if (d->failure.state == FAILURE_INCOMPLETE)
		return d->failure.err;
	return d->beat.rejected == d->generation ? -EINVAL : kind == LIFE_TTL;
}

/* As kept_touch(), if no draft has new content. */
static int
touch_expired(struct files *fs, struct draft *d)
{
	struct handle *h;
	int err = expired_error(fs, d);

	if (err != 0)
		return err;
	if (draft_is_committing(d))
		return 1;
	if (d->failure.state == FAILURE_INCOMPLETE)
		return d->failure.err;
	err = draft_fill_expired(fs, d);
	if (err != 0)
		return err;
	draft_touch(fs, d);
	DL_FOREACH (d->file->handles, h) {
		if (h->draft != d)
			continue;
		owed_writing(h, d->generation);
		draft_involve(h); /* so that its close waits for the result */
	}
	d->beat.tentative = d->generation;
	commit_start(fs, d);
	return 1;
}

int
kept_touch(struct files *fs, fuse_req_t req, uint64_t ino)
{
	const struct file *f = file_find(fs, ino);
	struct draft *d, *open = NULL;
	pid_t process;
	int result = 0;

	if (f == NULL || f->handles == NULL)
		return 0;
	process = caller_process(fuse_req_ctx(req)->pid);
	DL_FOREACH (f->drafts, d) {
		if (draft_error(d) != 0 || d->n_open == 0)
			continue;
		if (open == NULL || d->process == process)
			open = d;
		if (result == 0 && has_new_content(d))
			result = touch_written(fs, d, process);
	}
	if (result != 0)
		return result;
	if (f->expired != NULL)
		return open != NULL ? touch_expired(fs, open) : expired_refuse(f);
	/* A service may never write its new file. */
	if (open != NULL && open->process == process && !open->dirty && commit_needed(open) &&
	    draft_lifetime(fs, open).kind == LIFE_TTL)
		draft_touch(fs, open);
	return 0;
}

/*
 * The writer has not asked for this commit, so its descriptor must outlive the failure.  A
 * validator may have rejected the first half of a slow write.  An overwrite that has timed out is
 * repeated, or a registration that is written once would vanish.  It then yields to any change of
 * the file, including its own first try, and never follows the end of its lock (L3).
 */
bool
kept_can_repeat(const struct submission *p, const struct outcome *outcome)
{
	const enum command_kind kind = p->ereq.command.kind;
	const bool overwrites = kind == COMMAND_write || kind == COMMAND_patch;
	struct draft *d = p->draft;
	const bool is_released = d->precedes_release || locked_writes_are_due(d) ||
	    locked_writes_have_lost_lock(p->arg, d);

	if (p->draft_generation != d->beat.tentative || !d->dirty || draft_error(d) != 0 ||
	    d->n_open == 0)
		return false;
	if (outcome->err == -ETIMEDOUT)
		return d->flushes == NULL && overwrites && !is_released;
	if (outcome->err == -ENOENT)
		return d->file->expired != NULL && overwrites;
	return checks_rejected(outcome) || outcome_refusal(outcome) == REFUSAL_no_quorum;
}

void
kept_repeat(struct files *fs, const struct submission *p, const struct outcome *outcome)
{
	struct draft *d = p->draft;

	d->beat.tentative = 0;
	if (outcome->err == -ETIMEDOUT)
		d->beat.timed_out = p->draft_generation;
	if (!checks_rejected(outcome)) {
		kept_schedule(fs, d);
		return;
	}
	if (d->beat.rejected == 0)
		rejection_log(fs, d);
	d->beat.rejected = p->draft_generation;
}

void
kept_committed(struct draft *d)
{
	d->beat.rejected = d->beat.n_rewinds = 0;
	d->file->renewer_ns = 0;
}

void
kept_inherit(struct draft *d, const struct draft *failed)
{
	d->beat.is_live |= failed->beat.is_live;
}

static void
on_kept(uv_timer_t *timer)
{
	struct kept *k = timer->data;
	struct files *fs = k->files;
	const uint64_t now_ns = clock_now_ns();
	struct draft *d, *next;
	bool beats;

	if (!requests_writable(fs->rq) && !fs->rq->stopping)
		return;
	DL_FOREACH_SAFE2 (k->drafts, d, next, next_kept) {
		if (draft_is_committing(d) || d->kept_ns + d->delay_ns > now_ns)
			continue;
		beats = is_heartbeat(fs, d);
		if (beats && d->beat.rewound_ns + d->delay_ns > now_ns)
			continue;
		kept_unschedule(fs, d);
		if (beats)
			commit_heartbeat(fs, d);
		else if (may_be_shown(fs, d))
			commit_start(fs, d);
	}
	if (k->drafts == NULL || fs->rq->stopping)
		uv_timer_stop(timer);
}

/* ---- for the next process ---- */

void
kept_carry(struct carry *c, struct draft *d)
{
	carry_bool(c, &d->beat.is_live);
	carry_u64(c, &d->beat.first_ns);
	carry_u64(c, &d->beat.last_ns);
	carry_u64(c, &d->beat.rewound_ns);
	carry_u64(c, &d->beat.rejected);
}

void
kept_carry_repeat(struct carry *c, struct draft *d)
{
	carry_u64(c, &d->beat.timed_out);
	carry_u64(c, &d->beat.first_rev);
}
