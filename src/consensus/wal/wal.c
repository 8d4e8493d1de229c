/*
 * wal.c: the log's view of itself, its beginning and its end.
 */
#include "config.h"

#include "wal/wal_internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"

#define IDLE_NOTE_MS 50

static int open_dir(struct wal *, const char *);
static void enqueue_request(struct wal *, struct wal_req *, enum wal_kind,
    uint64_t index);
static void forget_files(struct wal *);
static void handle_closed(uv_handle_t *);
static void wal_free(struct wal *);

int
wal_open(uv_loop_t *loop, const struct wal_conf *conf, struct wal **ret,
    struct wal_recovery *ret_info)
{
	struct wal *w = calloc(1, sizeof(*w));
	struct wal_recovery info = {0};
	int err;

	assert(conf->member != 0);
	if (w == NULL)
		return -ENOMEM;
	w->loop = loop;
	w->dir_fd = w->vote_fd = w->tail.fd = -1;
	memcpy(w->cluster, conf->cluster, sizeof(w->cluster));
	w->member = conf->member;
	w->segment_bytes = conf->segment_bytes != 0 ? conf->segment_bytes :
	    WAL_SEGMENT_BYTES;
	assert(w->segment_bytes % WAL_BLOCK == 0 &&
	    w->segment_bytes >= 4 * WAL_BLOCK);
	w->idle_note_ms = conf->idle_note_ms != 0 ? conf->idle_note_ms :
	    IDLE_NOTE_MS;
	STAILQ_INIT(&w->queue);
	STAILQ_INIT(&w->batch);
	STAILQ_INIT(&w->done);
	w->vote_blocks = aligned_alloc(WAL_BLOCK, WAL_SLOT_WRITE_BYTES);
	err = w->vote_blocks == NULL ? -ENOMEM : open_dir(w, conf->dir);
	if (err == 0)
		err = wal_block_reserve(w, WAL_BLOCK);
	if (err == 0)
		err = wal_recover(w, &info);
	if (err == 0)
		err = worker_open(&w->writer, loop, 0);
	*ret_info = info;
	if (err != 0) {
		wal_free(w);
		return err;
	}
	/* The first thread's handle cannot be closed without running the loop. */
	if (worker_open(&w->vote_writer, loop, 0) != 0)
		log_fatal("wal: cannot start a thread; check the limit on processes");
	wal_writer_open(w);
	uv_timer_init(loop, &w->retry);
	w->retry.data = w->work.data = w->removal.data = w->writer.back.data = w;
	w->vote_writer.back.data = w;
	w->n_handles = 5;
	wal_refill(w);
	*ret = w;
	return 0;
}

int
wal_reopen(struct wal *w, uint64_t keep, struct wal_recovery *ret)
{
	struct wal_record drop = {.kind = WAL_TRUNCATE, .index = keep + 1};
	int err;

	*ret = (struct wal_recovery){0};
	if (w->doing != WAL_IDLE || w->working || w->vote_req != NULL || !STAILQ_EMPTY(&w->queue))
		return -EBUSY;
	assert(!w->stopping);
	uv_timer_stop(&w->note);
	forget_files(w);
	err = wal_recover(w, ret);
	if (err == 0 && keep < w->last_index) {
		err = wal_write_record(w, &drop);
		w->last_index = w->durable_index = ret->last_index = keep;
		w->tail.next_index = keep + 1;
		if (w->commit > keep)
			w->commit = keep;
	}
	w->error = err;
	w->written_commit = w->commit;
	w->unvouched = true;
	if (err == 0)
		wal_went_on(w);
	return err;
}

/* All that is known from them. */
static void
forget_files(struct wal *w)
{
	if (w->tail.fd >= 0)
		close(w->tail.fd);
	if (w->vote_fd >= 0)
		close(w->vote_fd);
	w->tail = (struct wal_tail){.fd = -1};
	w->vote_fd = -1;
	free(w->segments);
	w->segments = NULL;
	w->n_segments = 0;
	free(w->places);
	w->places = NULL;
	memset(w->spares, 0, sizeof(w->spares));
	w->fill = 0;
}

/* Only one process may use a log. */
static int
open_dir(struct wal *w, const char *dir)
{
	if (mkdir(dir, 0700) != 0 && errno != EEXIST)
		return -errno;
	w->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (w->dir_fd < 0)
		return -errno;
	if (flock(w->dir_fd, LOCK_EX | LOCK_NB) != 0)
		return errno == EWOULDBLOCK ? -EBUSY : -errno;
	return 0;
}

void
wal_stop(struct wal *w, void (*cb)(void *ctx), void *ctx)
{
	if (w == NULL) {
		if (cb != NULL)
			cb(ctx);
		return;
	}
	assert(!w->stopping);
	w->stopping = true;
	atomic_store(&w->work_rests, false);
	w->stopped = cb;
	w->stopped_ctx = ctx;
	wal_finish(w);
}

void
wal_append(struct wal *w, struct wal_req *req, const struct wal_entry *entries,
    size_t n)
{
	uint64_t index = w->last_index + 1;

	assert(n > 0);
	free(w->places); /* too late for wal_read_all() */
	w->places = NULL;
	req->entries = entries;
	req->n = n;
	w->last_index += n;
	enqueue_request(w, req, WAL_ENTRY, index);
}

void
wal_truncate(struct wal *w, struct wal_req *req, uint64_t from)
{
	assert(from > 0 && from <= w->last_index + 1);
	w->last_index = from - 1;
	if (from < w->first_index)
		w->first_index = from;
	enqueue_request(w, req, WAL_TRUNCATE, from);
}

int
wal_begin_at(struct wal *w, uint64_t next_index)
{
	struct wal_record rec = {.kind = WAL_RESET, .index = next_index};
	int err = wal_write_record(w, &rec);

	assert(next_index > 0 && w->doing == WAL_IDLE && STAILQ_EMPTY(&w->queue));
	free(w->places);
	w->places = NULL;
	w->first_index = w->durable_first = w->tail.next_index = next_index;
	w->last_index = w->durable_index = w->commit = next_index - 1;
	return err;
}

static void
enqueue_request(struct wal *w, struct wal_req *req, enum wal_kind kind, uint64_t index)
{
	assert(!w->stopping && req->done != NULL);
	req->kind = kind;
	req->index = index;
	STAILQ_INSERT_TAIL(&w->queue, req, link);
}

/* The view after a request. */
void
wal_view_after(struct wal *w, struct wal_req *req)
{
	if (req->kind == WAL_ENTRY) {
		w->durable_index = req->index + req->n - 1;
	} else if (req->index <= w->durable_index) {
		if (req->index < w->durable_first)
			w->durable_first = req->index;
		w->durable_index = req->index - 1;
	}
}

void
wal_view_reset(struct wal *w)
{
	w->first_index = w->durable_first;
	w->last_index = w->durable_index;
}

void
wal_went_on(struct wal *w)
{
	wal_writer_note_later(w);
	if (w->stopping)
		wal_finish(w);
	else
		wal_refill(w);
}

/* Once nothing is queued or under way any more. */
void
wal_finish(struct wal *w)
{
	if (w->doing != WAL_IDLE || !STAILQ_EMPTY(&w->queue) ||
	    !STAILQ_EMPTY(&w->done) || w->working || w->removing || w->vote_req != NULL ||
	    uv_is_closing((uv_handle_t *)&w->prepare))
		return;
	wal_writer_close(w);
	if (w->error == 0) {
		w->slot.durable = w->durable;
		w->slot.commit = w->commit;
		w->error = wal_slot_save(w);
	}
	uv_close((uv_handle_t *)&w->prepare, handle_closed);
	uv_close((uv_handle_t *)&w->note, handle_closed);
	uv_close((uv_handle_t *)&w->retry, handle_closed);
	worker_close(&w->writer, handle_closed);
	worker_close(&w->vote_writer, handle_closed);
}

static void
handle_closed(uv_handle_t *h)
{
	struct wal *w = h->data;
	void (*stopped)(void *) = w->stopped;
	void *ctx = w->stopped_ctx;

	if (--w->n_handles > 0)
		return;
	wal_free(w);
	if (stopped != NULL)
		stopped(ctx);
}

static void
wal_free(struct wal *w)
{
	forget_files(w);
	if (w->dir_fd >= 0)
		close(w->dir_fd);
	free(w->block);
	free(w->vote_blocks);
	free(w);
}

void
wal_note_commit(struct wal *w, uint64_t index)
{
	if (index <= w->commit)
		return;
	w->commit = index;
	wal_writer_note_later(w);
}

int
wal_keep_logbase(struct wal *w, struct slice logbase)
{
	assert(logbase.len <= sizeof(w->slot.logbase));
	(void)slice_copy(w->slot.logbase, logbase);
	w->slot.logbase_len = (uint32_t)logbase.len;
	return wal_slot_save(w);
}

struct slice
wal_logbase(const struct wal *w)
{
	return slice_of(w->slot.logbase, w->slot.logbase_len);
}

uint64_t
wal_first_index(const struct wal *w)
{
	return w->first_index;
}

uint64_t
wal_last_index(const struct wal *w)
{
	return w->last_index;
}

int
wal_error(const struct wal *w)
{
	return w->error;
}

bool
wal_space_low(const struct wal *w)
{
	return w->space_low;
}
