/*
 * wal_room.c: room for what comes, and segments that nobody needs any more.
 *
 * Making a file of zeros, and removing one, takes the disk milliseconds: libuv's
 * pool does both, beside the writer.
 */
#include "config.h"

#include "wal/wal_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"

#define SPACE_RETRY_MS 1000

static void refill_work(uv_work_t *);
static void refill_done(uv_work_t *, int);
static void refill_again(uv_timer_t *);
static void recycle_segment(struct wal *, const struct wal_segment *, unsigned keep);
static void drop_spares(struct wal *, unsigned keep);
static void remove_gone(struct wal *);

static unsigned
n_spares(const struct wal *w)
{
	unsigned n = 0;

	for (unsigned i = 0; i < WAL_SPARES_MAX; i++)
		n += w->spares[i] != 0;
	return n;
}

bool
wal_spares_are_last(const struct wal *w)
{
	return n_spares(w) > 0 && n_spares(w) <= WAL_SPARES;
}

/* A number that no file has, nor will have by what is under way. */
static unsigned
free_spare(const struct wal *w)
{
	unsigned i = 0;

	while (i < WAL_SPARES_MAX && (w->spares[i] != 0 ||
	    (w->working && w->work_idx == i) ||
	    (w->doing == WAL_ROLLING && w->roll_spare == (int)i) ||
	    ((w->gone_spares | w->removal_spares) >> i & 1) != 0))
		i++;
	return i;
}

/* Keeps zeroed files ready, one at a time, in the pool. */
void
wal_refill(struct wal *w)
{
	atomic_store(&w->work_rests, n_spares(w) > 0 && !w->space_low && w->error == 0);
	if (w->working || w->stopping || w->doing == WAL_ROLLING ||
	    uv_is_active((uv_handle_t *)&w->retry))
		return;
	if (n_spares(w) >= WAL_SPARES) {
		w->space_low = false;
		return;
	}
	w->work_idx = free_spare(w);
	if (w->work_idx == WAL_SPARES_MAX)
		return; /* till some are removed */
	w->work_bytes = wal_next_size(w, 0);
	w->working = uv_queue_work(w->loop, &w->work, refill_work,
	    refill_done) == 0;
}

size_t
wal_next_size(struct wal *w, size_t need)
{
	size_t size = WAL_FIRST_BYTES;

	if (w->n_segments > 0)
		size = 4 * w->segments[w->n_segments - 1].size;
	if (size > w->segment_bytes)
		size = w->segment_bytes;
	need += 2 * WAL_BLOCK;
	if (size < need)
		size = need;
	return (size + WAL_BLOCK - 1) / WAL_BLOCK * WAL_BLOCK;
}

static void
refill_work(uv_work_t *work)
{
	struct wal *w = work->data;

	w->work_status = wal_spare_make(w, w->work_idx, w->work_bytes);
}

static void
refill_done(uv_work_t *work, int status)
{
	struct wal *w = work->data;

	w->working = false;
	if (w->work_status == 0) {
		w->spares[w->work_idx] = w->work_bytes;
	} else if (!w->space_low) {
		w->space_low = true;
		log_error("group: log: cannot allocate the next Raft log segment: %s",
		    strerror(-w->work_status));
	}
	if (w->stopping) {
		wal_finish(w);
		return;
	}
	if (w->work_status != 0)
		uv_timer_start(&w->retry, refill_again, SPACE_RETRY_MS, 0);
	else
		wal_refill(w);
}

static void
refill_again(uv_timer_t *timer)
{
	wal_refill(timer->data);
}

/*
 * Segments whose successor began at or before upto + 1 hold nothing that a
 * checkpoint lacks.  The vote file says so before they go: one that is missing
 * without that is damage.
 */
int
wal_release(struct wal *w, uint64_t upto, struct slice logbase)
{
	struct wal_slot was = w->slot;
	unsigned keep = WAL_SPARES;
	size_t n = 0;
	int err;

	while (n + 1 < w->n_segments && w->segments[n + 1].first_index <= upto + 1)
		n++;
	if (n > 0)
		w->slot.first_seq = w->segments[n].seq;
	err = wal_keep_logbase(w, logbase);
	if (err != 0) {
		was.counter = w->slot.counter; /* the write may have reached the disk */
		w->slot = was;
		return err;
	}
	if (n == 0)
		return 0;
	if (n > keep)
		keep = n < WAL_SPARES_MAX ? (unsigned)n : WAL_SPARES_MAX;
	for (size_t i = 0; i < n; i++)
		recycle_segment(w, &w->segments[i], keep);
	drop_spares(w, keep);
	if (w->gone_from == w->gone_to)
		w->gone_from = w->segments[0].seq;
	w->gone_to = w->slot.first_seq;
	w->n_segments -= n;
	memmove(w->segments, w->segments + n, w->n_segments * sizeof(*w->segments));
	if (w->segments[0].first_index > w->first_index)
		w->first_index = w->durable_first = w->segments[0].first_index;
	remove_gone(w);
	return 0;
}

/* A full-sized file becomes a spare where one is missing: what is in it can't
 * continue the chain of its next life. */
static void
recycle_segment(struct wal *w, const struct wal_segment *s, unsigned keep)
{
	unsigned i = free_spare(w);
	char name[24], spare[24];

	if (n_spares(w) >= keep || i == WAL_SPARES_MAX || s->size != w->segment_bytes)
		return;
	wal_segment_name(s->seq, name);
	wal_spare_name(i, spare);
	if (renameat(w->dir_fd, name, w->dir_fd, spare) == 0)
		w->spares[i] = s->size;
}

/* Of busier times. */
static void
drop_spares(struct wal *w, unsigned keep)
{
	unsigned n = n_spares(w);

	for (unsigned i = WAL_SPARES_MAX; n > keep && i-- > 0;) {
		if (w->spares[i] == 0)
			continue;
		w->spares[i] = 0;
		w->gone_spares |= UINT32_C(1) << i;
		n--;
	}
}

/* What wasn't recycled. */
static void
remove_work(uv_work_t *work)
{
	struct wal *w = work->data;
	char name[24];

	w->removal_status = 0;
	for (uint64_t seq = w->removal_from; seq < w->removal_to; seq++) {
		wal_segment_name(seq, name);
		if (unlinkat(w->dir_fd, name, 0) != 0 && errno != ENOENT)
			w->removal_status = -errno;
	}
	for (unsigned i = 0; i < WAL_SPARES_MAX; i++) {
		if ((w->removal_spares >> i & 1) == 0)
			continue;
		wal_spare_name(i, name);
		if (unlinkat(w->dir_fd, name, 0) != 0)
			w->removal_status = -errno;
	}
}

static void
remove_done(uv_work_t *work, int status)
{
	struct wal *w = work->data;

	w->removing = false;
	w->removal_spares = 0;
	if (w->removal_status != 0)
		log_warn("group: log: cannot remove old segments: %s",
		    strerror(-w->removal_status));
	if (w->stopping)
		wal_finish(w); /* the next start removes the rest */
	else
		remove_gone(w);
}

static void
remove_gone(struct wal *w)
{
	if (w->removing || (w->gone_from == w->gone_to && w->gone_spares == 0))
		return;
	w->removal_from = w->gone_from;
	w->removal_to = w->gone_from = w->gone_to;
	w->removal_spares = w->gone_spares;
	w->gone_spares = 0;
	w->removing = uv_queue_work(w->loop, &w->removal, remove_work,
	    remove_done) == 0;
}
