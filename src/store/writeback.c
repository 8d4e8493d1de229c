/*
 * writeback.c: a piece with each tick, in the pool.
 */
#include "config.h"

#include "store/writeback.h"

#include <sys/param.h>

#include <fcntl.h>
#include <unistd.h>

#include "base/limits.h"
#include "store/store_lmdb.h"

/* Who waited for it would be told of a disk's error, and the next govfsd's fsync(2) not. */
static void
write_piece(uv_work_t *work)
{
	const struct writeback *w = work->data;

	(void)sync_file_range(w->fd, (off_t)w->from, (off_t)(w->to - w->from),
	    SYNC_FILE_RANGE_WRITE);
	(void)close(w->fd);
}

static void
piece_written(uv_work_t *work, int status)
{
	struct writeback *w = work->data;

	w->running = false;
	if (w->closed != NULL)
		w->closed(w->closed_arg);
}

void
writeback_tick(struct writeback *w)
{
	struct store_lmdb *s = container_of(w->store, struct store_lmdb, base);
	uint64_t used;

	if (w->running || w->closed != NULL || w->store->ops != &lmdb_ops)
		return;
	used = lmdb_used_bytes(s);
	if (w->to == 0 || used < w->to) /* or store_replace() has given it another */
		w->to = used;
	if (used - w->to < LIMIT_WRITEBACK_MIN)
		return;
	w->fd = openat(s->home->dir_fd, "data.mdb", O_RDONLY | O_CLOEXEC);
	if (w->fd < 0)
		return;
	w->from = w->to;
	w->to = MIN(used, w->from + LIMIT_WRITEBACK_MAX);
	w->work.data = w;
	w->running = uv_queue_work(w->loop, &w->work, write_piece, piece_written) == 0;
	if (!w->running)
		(void)close(w->fd);
}

void
writeback_close(struct writeback *w, void (*cb)(void *), void *arg)
{
	w->closed = cb;
	w->closed_arg = arg;
	if (!w->running)
		cb(arg);
}
