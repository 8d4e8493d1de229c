/*
 * writeback.c: a pass over the file, or over its end, in the pool.
 */
#include "config.h"

#include "store/writeback.h"

#include <sys/param.h>

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/lull.h"
#include "base/metric.h"
#include "store/store_lmdb.h"

/* A shorter rest costs more than it gives: those of clean pieces add up first. */
#define REST_MIN_NS NS_PER_MS

/* The disk has one piece at a time.  Unless the pass is behind, it is the log's for as long,
 * and while that has a large entry, if there is time between those. */
static void
write_pieces(uv_work_t *work)
{
	struct writeback *w = work->data;
	bool is_behind = w->piece > LIMIT_WRITEBACK_PIECE, has_lulls = !is_behind;
	uint64_t began_ns, worked_ns = 0;

	for (uint64_t at = w->from; at < w->to && !atomic_load(&w->stop); at += w->piece) {
		off_t len = (off_t)MIN(w->piece, w->to - at);

		has_lulls = has_lulls && lull_await();
		began_ns = clock_now_ns();
		if (sync_file_range(w->fd, (off_t)at, len, SYNC_FILE_RANGE_WRITE) != 0)
			break;
		if (sync_file_range(w->fd, (off_t)at, len, SYNC_FILE_RANGE_WAIT_AFTER) != 0) {
			w->err = errno;
			break;
		}
		worked_ns += clock_now_ns() - began_ns;
		if (is_behind || worked_ns < REST_MIN_NS)
			continue;
		uv_sleep((unsigned)MIN(worked_ns / NS_PER_MS, LIMIT_WRITEBACK_REST_MS));
		worked_ns = 0;
	}
	(void)close(w->fd);
}

/* The kernel has told us of an error, and won't tell the next govfsd's fsync(2). */
static void
pieces_written(uv_work_t *work, int status)
{
	struct writeback *w = work->data;
	struct store_lmdb *s = container_of(w->store, struct store_lmdb, base);

	if (w->err != 0 && !s->suspect)
		log_error("store: cannot flush the local database to disk: %s; it will be rebuilt "
		    "at the next start", strerror(w->err));
	(void)lmdb_disk_error(s, w->err);
	w->running = false;
	if (w->closed != NULL)
		w->closed(w->closed_arg);
}

void
writeback_tick(struct writeback *w)
{
	struct store_lmdb *s = container_of(w->store, struct store_lmdb, base);
	uint64_t used, owed;
	bool all;

	if (w->running || w->closed != NULL || w->store->ops != &lmdb_ops)
		return;
	used = lmdb_used_bytes(s);
	if (w->to == 0 || used < w->to) /* or store_replace() has given it another */
		w->to = used;
	all = s->lasting_bytes >= MAX(LIMIT_WRITEBACK_MIN, used / LIMIT_WRITEBACK_FILE_PART);
	if (!all && used - w->to < LIMIT_WRITEBACK_MIN)
		return;
	w->fd = openat(s->home->dir_fd, "data.mdb", O_RDONLY | O_CLOEXEC);
	if (w->fd < 0)
		return;
	owed = MAX(s->lasting_bytes, used - w->to);
	w->piece = MIN(MAX(owed / LIMIT_WRITEBACK_PIECES, LIMIT_WRITEBACK_PIECE),
	    LIMIT_WRITEBACK_PIECE_MAX);
	w->from = all ? 0 : w->to;
	w->to = used;
	w->err = 0;
	w->work.data = w;
	w->running = uv_queue_work(w->loop, &w->work, write_pieces, pieces_written) == 0;
	if (!w->running) {
		(void)close(w->fd);
	} else if (all) {
		s->lasting_bytes = 0;
		metric_add(METRIC_store_passes, 1);
	}
}

void
writeback_close(struct writeback *w, void (*cb)(void *), void *arg)
{
	w->closed = cb;
	w->closed_arg = arg;
	atomic_store(&w->stop, true);
	if (!w->running)
		cb(arg);
}
