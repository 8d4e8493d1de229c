/*
 * wal_vote.c: writes the Raft term and vote without blocking the event loop.
 *
 * The write has its own thread, so that an election does not wait behind a batch of entries.
 */
#include "config.h"

#include "wal/wal_internal.h"

#include <assert.h>

#include "base/container.h"
#include "base/fault.h"
#include "base/fullio.h"

static void set_slot(struct wal *, uint64_t term, uint64_t vote);
static off_t encode_slot(struct wal *);
static void vote_work(struct worker *);
static void vote_done(struct worker *);

int
wal_set_term_vote(struct wal *w, uint64_t term, uint64_t vote)
{
	set_slot(w, term, vote);
	return wal_slot_save(w);
}

void
wal_save_vote(struct wal *w, struct wal_req *req, uint64_t term, uint64_t vote)
{
	assert(!w->stopping && w->vote_req == NULL && req->done != NULL);
	set_slot(w, term, vote);
	w->vote_req = req;
	w->vote_offset = encode_slot(w);
	atomic_store(&w->in_vote_write, true);
	worker_begin(&w->vote_writer, vote_work, vote_done);
}

/*
 * Two copies of a slot go out in one write, to the older of two pairs.  One
 * damaged copy is healed from its twin, and a write that never finished leaves
 * the other pair.
 */
int
wal_slot_save(struct wal *w)
{
	off_t offset;

	/* A crash during two concurrent writes could tear both slots. */
	while (atomic_load(&w->in_vote_write))
		uv_sleep(1);
	offset = encode_slot(w);
	return full_pwrite(w->vote_fd, w->vote_blocks, WAL_SLOT_WRITE_BYTES, offset);
}

static void
set_slot(struct wal *w, uint64_t term, uint64_t vote)
{
	assert(term >= w->slot.term);
	w->slot.term = term;
	w->slot.vote = vote;
	w->slot.durable = w->durable;
	w->slot.commit = w->commit;
}

/* Fills vote_blocks, and returns their place in the file. */
static off_t
encode_slot(struct wal *w)
{
	w->slot.counter++;
	wal_slot_write(&w->slot, w->vote_blocks);
	wal_slot_write(&w->slot, w->vote_blocks + WAL_BLOCK);
	return (off_t)((w->slot.counter & 1) * WAL_SLOT_WRITE_BYTES);
}

static void
vote_work(struct worker *writer)
{
	struct wal *w = container_of(writer, struct wal, vote_writer);
	const int64_t delay_ms = fault_get(FAULT_wal_sync_delay_ms);

	w->vote_req->status = full_pwrite(w->vote_fd, w->vote_blocks, WAL_SLOT_WRITE_BYTES,
	    w->vote_offset);
	if (delay_ms > 0)
		uv_sleep((unsigned)delay_ms);
	while (!w->stopping && fault_get(FAULT_wal_vote_hold) != 0)
		uv_sleep(10);
	atomic_store(&w->in_vote_write, false);
}

static void
vote_done(struct worker *writer)
{
	struct wal *w = container_of(writer, struct wal, vote_writer);
	struct wal_req *req = w->vote_req;

	w->vote_req = NULL;
	req->done(req, req->status);
	wal_went_on(w);
}
