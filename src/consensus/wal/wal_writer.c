/*
 * wal_writer.c: requests become durable, in order.
 *
 * All that is queued is laid out, record behind record, in one aligned buffer
 * and written at once; meanwhile the next batch fills.  A request is never
 * split over two segments: either all of it finds room or nothing of it is
 * written.
 *
 * A thread of its own writes, and begins the next segment: nobody waits for the disk,
 * nor the log for what else takes long.  It does one thing at a time, and nothing else
 * touches the tail meanwhile.  The loop never writes itself, although that would save two
 * wake-ups: a disk that was quick a moment ago can hang in the next write.
 *
 * No io_submit(2): the kernel would sync in a worker that is bound to the disk's
 * processor, which is slower with many clients.
 */
#include "config.h"

#include "wal/wal_internal.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/busy.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/fault.h"
#include "base/fullio.h"
#include "base/log.h"
#include "base/metric.h"

/* A batch that passes this is written before more is added. */
#define BATCH_BYTES (4u << 20)
/* Memory kept between large batches. */
#define KEEP_BYTES (1u << 20)
/* Kept from entries in each segment: notes take half of it and never need a
 * new segment, drops and openings the rest before they need one. */
#define NOTE_ROOM ((size_t)WAL_BLOCK)

static void on_prepare(uv_prepare_t *);
static void on_note(uv_timer_t *);
static bool batch_fill(struct wal *);
static bool place_request(struct wal *, const struct wal_req *);
static size_t request_size(const struct wal_req *);
static size_t place_at(const struct wal *);
static void place_record(struct wal *, struct wal_record *);
static bool place_note(struct wal *);
static void write_begin(struct wal *);
static void write_work(struct worker *);
static void write_done(struct worker *);
static void write_ended(struct wal *);
static int block_write(struct wal *);
static void block_written(struct wal *);
static void go_on_writing(struct wal *);
static void fail_queue(struct wal *, int err);
static void roll_begin(struct wal *, size_t need);
static int roll_prepare(struct wal *, size_t need);
static void roll_work(struct worker *);
static void roll_done(struct worker *);

void
wal_writer_open(struct wal *w)
{
	w->written_commit = w->commit;
	w->unvouched = false;
	uv_prepare_init(w->loop, &w->prepare);
	uv_timer_init(w->loop, &w->note);
	w->prepare.data = w->note.data = w;
	uv_prepare_start(&w->prepare, on_prepare);
}

void
wal_writer_close(struct wal *w)
{
	assert(w->doing == WAL_IDLE && STAILQ_EMPTY(&w->queue));
	if (w->error == 0 && place_note(w))
		w->error = block_write(w);
}

/* What was queued to a log that has failed is answered here as well. */
static void
on_prepare(uv_prepare_t *prepare)
{
	struct wal *w = prepare->data;

	busy("writing the Raft log");
	wal_flush(w);
	if (w->error != 0 && !STAILQ_EMPTY(&w->queue))
		go_on_writing(w);
}

void
wal_flush(struct wal *w)
{
	if (batch_fill(w))
		write_begin(w);
}

/* ---- laying out ---- */

/* All that is queued, as far as one write takes it.  False: there is nothing to
 * be written now. */
static bool
batch_fill(struct wal *w)
{
	struct wal_req *req;

	if (w->doing != WAL_IDLE)
		return false;
	while (w->error == 0 && (req = STAILQ_FIRST(&w->queue)) != NULL &&
	    place_request(w, req)) {
		STAILQ_REMOVE_HEAD(&w->queue, link);
		STAILQ_INSERT_TAIL(&w->batch, req, link);
	}
	return !STAILQ_EMPTY(&w->batch);
}

/* False: the batch must be written first, or the next segment be there, which
 * has been seen to. */
static bool
place_request(struct wal *w, const struct wal_req *req)
{
	struct wal_tail *t = &w->tail;
	struct wal_record rec = {.kind = (uint8_t)req->kind,
		.index = req->index};
	bool entries = req->kind == WAL_ENTRY;
	size_t need = request_size(req);
	int err;

	if (place_at(w) + need + (entries ? NOTE_ROOM : 0) > t->size) {
		if (STAILQ_EMPTY(&w->batch))
			roll_begin(w, need);
		return false;
	}
	if (w->fill + need > BATCH_BYTES && !STAILQ_EMPTY(&w->batch))
		return false;
	err = wal_block_reserve(w, w->fill + need);
	if (err != 0) {
		w->error = err;
		return false;
	}
	if (!entries) {
		assert(req->index <= t->next_index);
		place_record(w, &rec);
		t->next_index = req->index;
		return true;
	}
	assert(req->index == t->next_index);
	for (size_t i = 0; i < req->n; i++) {
		rec.index = t->next_index++;
		rec.term = req->entries[i].term;
		rec.type = req->entries[i].type;
		rec.payload = req->entries[i].payload;
		place_record(w, &rec);
	}
	return true;
}

static size_t
request_size(const struct wal_req *req)
{
	size_t size = 0;

	if (req->kind != WAL_ENTRY)
		return wal_record_size(0);
	for (size_t i = 0; i < req->n; i++)
		size += wal_record_size(req->entries[i].payload.len);
	return size;
}

/* Where in the file the block begins. */
static size_t
block_base(const struct wal *w)
{
	return w->tail.offset - w->tail.offset % WAL_BLOCK;
}

/* Where in the file the next record goes. */
static size_t
place_at(const struct wal *w)
{
	return block_base(w) + w->fill;
}

/* What goes to the disk: whole blocks. */
static size_t
block_len(struct wal *w)
{
	size_t len = (w->fill + WAL_BLOCK - 1) / WAL_BLOCK * WAL_BLOCK;

	memset(w->block + w->fill, 0, len - w->fill);
	return len;
}

static int
block_resize(struct wal *w, size_t cap)
{
	uint8_t *block = aligned_alloc(WAL_BLOCK, cap);

	if (block == NULL)
		return -ENOMEM;
	if (w->fill > 0)
		memcpy(block, w->block, w->fill);
	free(w->block);
	w->block = block;
	w->block_cap = cap;
	return 0;
}

int
wal_block_reserve(struct wal *w, size_t len)
{
	size_t cap = (len + WAL_BLOCK - 1) / WAL_BLOCK * WAL_BLOCK;

	if (cap <= w->block_cap)
		return 0;
	return block_resize(w, cap < KEEP_BYTES && cap < 2 * w->block_cap ?
	    2 * w->block_cap : cap);
}

static void
place_record(struct wal *w, struct wal_record *rec)
{
	struct wal_tail *t = &w->tail;
	size_t size = wal_record_size(rec->payload.len);

	assert(w->doing == WAL_IDLE);
	assert(w->fill + size <= w->block_cap);
	assert(place_at(w) + size <= t->size);
	rec->commit = w->commit;
	rec->pos = wal_pos(t->seq, place_at(w));
	rec->durable = w->durable;
	rec->prev = t->chain;
	t->chain = wal_record_write(rec, w->block + w->fill);
	w->fill += size;
	w->written_commit = rec->commit;
	w->unvouched = rec->kind != WAL_NOTE;
}

/* Keeps the commit index on disk, and vouches for the last write.  False:
 * there is no room, and it is not asked for again before the next write. */
static bool
place_note(struct wal *w)
{
	struct wal_record rec = {.kind = WAL_NOTE};

	if (place_at(w) + NOTE_ROOM / 2 <= w->tail.size &&
	    wal_block_reserve(w, w->fill + wal_record_size(0)) == 0) {
		place_record(w, &rec);
		return true;
	}
	w->unvouched = false;
	w->written_commit = w->commit;
	return false;
}

void
wal_writer_note_later(struct wal *w)
{
	if (w->doing == WAL_IDLE && STAILQ_EMPTY(&w->queue) && w->error == 0 &&
	    !w->stopping && (w->unvouched || w->commit > w->written_commit) &&
	    !uv_is_active((uv_handle_t *)&w->note))
		uv_timer_start(&w->note, on_note, w->idle_note_ms, 0);
}

static void
on_note(uv_timer_t *timer)
{
	struct wal *w = timer->data;

	if (w->doing == WAL_IDLE && STAILQ_EMPTY(&w->queue) && w->error == 0 &&
	    place_note(w))
		write_begin(w);
}

/* ---- writing ---- */

static void
write_begin(struct wal *w)
{
	uv_timer_stop(&w->note);
	w->doing = WAL_WRITING;
	w->begin_ns = clock_now_ns();
	worker_begin(&w->writer, write_work, write_done);
}

/* Like a slow or hung disk, these fault points block the thread that writes. */
static void
wait_for_faults(struct wal *w)
{
	const int64_t delay_ms = fault_get(FAULT_wal_sync_delay_ms);

	if (delay_ms > 0)
		uv_sleep((unsigned)delay_ms);
	while (!w->stopping && (fault_get(FAULT_wal_sync_hold) != 0 ||
	    (w->status != 0 && fault_get(FAULT_wal_error_hold) != 0)))
		uv_sleep(10);
}

static void
write_work(struct worker *writer)
{
	struct wal *w = container_of(writer, struct wal, writer);

	atomic_store(&w->in_write, true);
	w->status = fault_take(FAULT_wal_write_eio) ? -EIO :
	    full_pwrite(w->tail.fd, w->block, block_len(w), block_base(w));
	wait_for_faults(w);
	atomic_store(&w->in_write, false);
}

bool
wal_is_writing(const struct wal *w)
{
	return atomic_load(&w->in_write);
}

static void
write_done(struct worker *writer)
{
	struct wal *w = container_of(writer, struct wal, writer);

	write_ended(w);
	wal_flush(w); /* the disk first */
	go_on_writing(w);
}

static void
write_ended(struct wal *w)
{
	metric_time(METRIC_wal_write_time, clock_now_ns() - w->begin_ns);
	w->doing = WAL_IDLE;
	if (w->status == 0) {
		block_written(w);
		STAILQ_CONCAT(&w->done, &w->batch);
		return;
	}
	/* No room in a zeroed file: a file system that copies. */
	w->error = w->status == -ENOSPC ? -EIO : w->status;
	STAILQ_CONCAT(&w->batch, &w->queue);
	STAILQ_CONCAT(&w->queue, &w->batch);
}

static int
block_write(struct wal *w)
{
	int err = full_pwrite(w->tail.fd, w->block, block_len(w),
	    block_base(w));

	if (err == 0)
		block_written(w);
	return err;
}

/* Keeps the beginning of the last block. */
static void
block_written(struct wal *w)
{
	struct wal_tail *t = &w->tail;
	size_t rest;

	metric_add(METRIC_wal_writes, 1);
	metric_add(METRIC_wal_bytes, (int64_t)(w->fill + WAL_BLOCK - 1) /
	    WAL_BLOCK * WAL_BLOCK);
	w->n_writes++;
	w->n_written += place_at(w) - t->offset;
	t->offset = place_at(w);
	rest = t->offset % WAL_BLOCK;
	memmove(w->block, w->block + w->fill - rest, rest);
	w->fill = rest;
	w->durable = wal_pos(t->seq, t->offset);
	if (w->block_cap > KEEP_BYTES)
		(void)block_resize(w, KEEP_BYTES);
}

/* ---- answering ---- */

static void
answer_done(struct wal *w)
{
	struct wal_req *req;

	while ((req = STAILQ_FIRST(&w->done)) != NULL) {
		STAILQ_REMOVE_HEAD(&w->done, link);
		wal_view_after(w, req);
		req->done(req, 0);
	}
}

static void
go_on_writing(struct wal *w)
{
	answer_done(w);
	if (w->error != 0 && w->doing == WAL_IDLE)
		fail_queue(w, w->error);
	wal_went_on(w);
}

/* The first one is refused, so all queued behind it are as well, whatever they
 * are: the log is what it was after the last success. */
static void
fail_queue(struct wal *w, int err)
{
	struct wal_list failed = STAILQ_HEAD_INITIALIZER(failed);
	struct wal_req *req;

	STAILQ_CONCAT(&failed, &w->queue);
	req = STAILQ_FIRST(&failed);
	if (req == NULL)
		return;
	log_error("group: log: cannot write entry %" PRIu64 ": %s", req->index,
	    strerror(-err));
	wal_view_reset(w);
	while ((req = STAILQ_FIRST(&failed)) != NULL) {
		STAILQ_REMOVE_HEAD(&failed, link);
		req->done(req, err);
	}
}

/* ---- the next segment ---- */

static void
roll_begin(struct wal *w, size_t need)
{
	int err = roll_prepare(w, need);

	if (err != 0) {
		w->error = err;
		return;
	}
	w->doing = WAL_ROLLING;
	worker_begin(&w->writer, roll_work, roll_done);
}

/* Chooses what becomes the next segment, with room for `need` in it. */
static int
roll_prepare(struct wal *w, size_t need)
{
	struct wal_segment *segments = realloc(w->segments,
	    (w->n_segments + 1) * sizeof(*segments));

	if (segments == NULL)
		return -ENOMEM;
	w->segments = segments;
	w->roll_bytes = wal_next_size(w, need);
	w->roll_spare = -1;
	w->roll_spares = wal_spares_are_last(w) && w->n_written > w->segment_bytes / 2 &&
	    w->n_written / w->n_writes >= WAL_LARGE_WRITES;
	w->n_writes = w->n_written = 0;
	for (int i = 0; i < WAL_SPARES_MAX && w->roll_spare < 0 && !w->roll_spares; i++) {
		if (w->spares[i] < need + WAL_BLOCK + NOTE_ROOM)
			continue;
		w->roll_spare = i;
		w->roll_bytes = w->spares[i];
		w->spares[i] = 0;
	}
	return 0;
}

/* -ENOSPC leaves everything as it was. */
static int
roll_segment(struct wal *w)
{
	int fd = w->tail.fd, err = -ENOENT;
	char name[24];

	if (w->roll_spare >= 0) {
		wal_spare_name((unsigned)w->roll_spare, name);
		err = renameat(w->dir_fd, name, w->dir_fd, "tmp-next") == 0 ?
		    0 : -errno;
	}
	if (err == -ENOENT)
		err = wal_file_reserve(w, "tmp-next", w->roll_bytes);
	if (err != 0)
		return err;
	w->tail.seq++;
	err = wal_segment_begin(w, "tmp-next", w->roll_bytes);
	if (err != 0)
		return err == -ENOSPC ? -EIO : err; /* halfway: final */
	close(fd);
	return 0;
}

static void
roll_work(struct worker *writer)
{
	struct wal *w = container_of(writer, struct wal, writer);

	atomic_store(&w->in_write, true);
	w->status = roll_segment(w);
	atomic_store(&w->in_write, false);
}

static void
segment_rolled(struct wal *w)
{
	struct wal_tail *t = &w->tail;

	w->segments[w->n_segments++] = (struct wal_segment){.seq = t->seq,
	    .first_index = t->next_index,
	    .size = t->size};
	w->durable = wal_pos(t->seq, t->offset);
}

static void
roll_done(struct worker *writer)
{
	struct wal *w = container_of(writer, struct wal, writer);
	int err = w->status;

	w->doing = WAL_IDLE;
	if (err == 0) {
		segment_rolled(w);
		wal_flush(w);
	} else if (err == -ENOSPC && w->roll_spares) {
		wal_flush(w); /* it takes one now */
	} else {
		/* Without a drop or a reset the log can't go on. */
		if (err == -ENOSPC &&
		    STAILQ_FIRST(&w->queue)->kind != WAL_ENTRY)
			err = -EIO;
		if (err == -ENOSPC) {
			answer_done(w); /* those before it */
			fail_queue(w, err);
		} else {
			w->error = err;
		}
	}
	go_on_writing(w);
}

/* ---- before there are requests ---- */

int
wal_write_record(struct wal *w, struct wal_record *rec)
{
	size_t need = wal_record_size(rec->payload.len);
	int err = 0;

	if (place_at(w) + need > w->tail.size) {
		w->n_written = 0; /* a spare, if there is any */
		err = roll_prepare(w, need);
		if (err == 0)
			err = roll_segment(w);
		if (err == 0)
			segment_rolled(w);
	}
	if (err == 0)
		err = wal_block_reserve(w, w->fill + need);
	if (err != 0)
		return err;
	place_record(w, rec);
	return block_write(w);
}
