/*
 * large.c: large commits take turns, so that a small one waits for one of them, not for all.
 *
 * What waits is a close(2) or an fsync(2), as if it had been called later.  Its draft is no
 * command yet, so no order depends on this: whoever needs it committed, as a rename does,
 * commits it at once.  They go in rounds of an entry's bytes, each when the last is over and
 * the engine admits this host.
 */
#include "config.h"

#include <sys/param.h>

#include <errno.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/metric.h"
#include "files/commit/commit.h"
#include "files/commit/flusher.h"
#include "files/open/open.h"
#include "files/open/table.h"

static size_t large_bytes(const struct draft *);
static uint64_t still_ns(const struct flusher *);
static void begin_round(struct engine_admission *);
static void commit_queued(struct flusher *);

void
large_wait(struct flusher *f)
{
	struct large *l = &f->files->large;
	size_t bytes = large_bytes(f->handle->draft);

	if (bytes == 0 || (l->queue == NULL && l->bytes + bytes <= LIMIT_LARGE_UNASKED)) {
		f->large_bytes = bytes;
		l->bytes += bytes;
		flusher_wait(f, f->handle->draft);
		return;
	}
	f->queued_ns = clock_now_ns();
	DL_APPEND2(l->queue, f, prev_large, next_large);
	flusher_hold(f);
	f->handle->n_uses++;
	metric_add(METRIC_large_commits, 1);
	large_turn(f->files);
}

void
large_end(struct flusher *f)
{
	f->files->large.bytes -= f->large_bytes;
	f->large_bytes = 0;
}

void
large_turn(struct files *fs)
{
	struct large *l = &fs->large;

	while (l->bytes == 0 && l->queue != NULL && l->state != LARGE_ASKS) {
		l->state = LARGE_ASKS;
		l->admission.done = begin_round;
		if (engine_admit(fs->engine, &l->admission))
			begin_round(&l->admission);
	}
	if (l->bytes == 0 && l->queue == NULL && l->state != LARGE_IDLE) {
		l->state = LARGE_IDLE;
		(void)engine_admit(fs->engine, NULL);
	}
}

void
large_tick(struct files *fs)
{
	const struct flusher *first = fs->large.queue;

	if (first != NULL && (still_ns(first) > LIMIT_LARGE_STILL_MS * NS_PER_MS ||
	    !engine_writable(fs->engine))) {
		metric_add(METRIC_large_stalls, 1);
		large_release(fs);
	}
	large_turn(fs);
}

void
large_release(struct files *fs)
{
	struct flusher *f;

	DL_FOREACH (fs->flushers, f)
		large_end(f);
	while (fs->large.queue != NULL)
		commit_queued(fs->large.queue);
	large_turn(fs);
}

/* What its commit would send; 0: it takes no turn.  Others wait for who has a lock. */
static size_t
large_bytes(const struct draft *d)
{
	size_t bytes = d->bytes.len;

	if (draft_is_committing(d) || draft_error(d) != 0 || d->lock_session != 0)
		return 0;
	if (d->parts.copy && !d->parts.all) {
		bytes = d->tail;
		for (unsigned i = 0; i < d->parts.n; i++)
			bytes += d->parts.at[i].to - d->parts.at[i].from;
	}
	return bytes < LIMIT_LARGE ? 0 : bytes;
}

/* For so long it has come no nearer to its turn. */
static uint64_t
still_ns(const struct flusher *f)
{
	return clock_now_ns() - MAX(f->queued_ns, f->files->large.moved_ns);
}

static void
begin_round(struct engine_admission *admission)
{
	struct large *l = container_of(admission, struct large, admission);
	struct flusher *f;

	l->state = LARGE_SENDS;
	l->moved_ns = clock_now_ns();
	while ((f = l->queue) != NULL) {
		size_t bytes = large_bytes(f->handle->draft);

		if (l->bytes > 0 && l->bytes + bytes > LIMIT_ENTRY)
			return;
		f->large_bytes = bytes;
		l->bytes += bytes;
		commit_queued(f);
	}
}

static void
commit_queued(struct flusher *f)
{
	struct files *fs = f->files;
	struct handle *h = f->handle;
	bool lost = handle_lost(fs, h);

	DL_DELETE2(fs->large.queue, f, prev_large, next_large);
	if (!lost)
		flusher_wait(f, h->draft);
	if (draft_is_committing(h->draft)) /* govfs-consistency(7) O6 */
		h->draft->commit.submission->ereq.waited_ns = still_ns(f);
	flusher_end(f, lost ? -EIO : 0);
	h->n_uses--;
	handle_idle(fs, h);
}
