/*
 * guard_disk.c: what the core reads from its disk, and has written to it.
 *
 * libraft goes on after a failed write, with a memory that differs from the disk
 * (tests/sim/directed.c: B4), and a single voter leads again in the term of its
 * last life (B11).
 */
#include "config.h"

#include "raft/guard_internal.h"

#include <assert.h>
#include <string.h>

#include "raft/compat.h"
#include "raft/guard_op.h"

static int io_load(struct raft_io *, raft_term *, raft_id *,
    struct raft_snapshot **, raft_index *, struct raft_entry **, size_t *);
static int load_unshare(struct raft_entry *, size_t n);
static int io_set_term(struct raft_io *, raft_term);
static int io_set_vote(struct raft_io *, raft_id);
static int io_append(struct raft_io *, struct raft_io_append *,
    const struct raft_entry *, unsigned, raft_io_append_cb);
static void append_done(struct raft_io_append *, int status);
static int io_truncate(struct raft_io *, raft_index);
static int io_put(struct raft_io *, unsigned, struct raft_io_snapshot_put *,
    const struct raft_snapshot *, raft_io_snapshot_put_cb);
static void put_done(struct raft_io_snapshot_put *, int status);
static int io_get(struct raft_io *, struct raft_io_snapshot_get *,
    raft_io_snapshot_get_cb);
static void get_done(struct raft_io_snapshot_get *, struct raft_snapshot *,
    int status);

void
guard_disk_attach(struct raft_io *io)
{
	io->load = io_load;
	io->set_term = io_set_term;
	io->set_vote = io_set_vote;
	io->append = io_append;
	io->truncate = io_truncate;
	io->snapshot_put = io_put;
	io->snapshot_get = io_get;
}

/* The core wants its memory back. */
void
guard_disk_cancel(struct guard *g)
{
	struct guard_op *op, *next;

	for (op = g->ops; op != NULL; op = next) {
		next = op->next;
		if (op->kind == GUARD_OP_APPEND)
			append_done(&op->inner.append, RAFT_CANCELED);
		else if (op->kind == GUARD_OP_PUT)
			put_done(&op->inner.put, RAFT_CANCELED);
	}
}

static int
io_load(struct raft_io *io, raft_term *term, raft_id *voted_for,
    struct raft_snapshot **snapshot, raft_index *start_index,
    struct raft_entry **entries, size_t *n)
{
	struct guard *g = guard_of(io);
	int rv;

	rv = g->inner->load(g->inner, term, voted_for, snapshot, start_index,
	    entries, n);
	if (rv != 0) {
		memcpy(io->errmsg, g->inner->errmsg, sizeof(io->errmsg));
		return rv;
	}
	guard_terms_reset(g, *start_index - 1);
	if (*snapshot != NULL)
		guard_terms_snapshot(g, (*snapshot)->index, (*snapshot)->term,
		    0);
	for (size_t i = 0; i < *n; i++)
		guard_terms_append(g, (*entries)[i].term);
	guard_member_load(g, *snapshot, *start_index, *entries, *n);
	if (guard_on(g, GUARD_BATCH) && load_unshare(*entries, *n) != 0)
		guard_fail(g, "out of memory");
	/* It leads as soon as it has these. */
	if (!g->failed && *n + g->snap_index > 0 &&
	    guard_member_loaded_alone(g, *snapshot, *start_index, *entries) &&
	    !guard_blank_disguise(g) && guard_on(g, GUARD_TERMBUMP))
		(void)guard_new_term(g, term, voted_for);
	return g->failed ? RAFT_CORRUPT : 0;
}

/*
 * BATCH: when entries of one batch have left the log while two messages with
 * some of them are under way, the core frees the batch after each.
 */
static int
load_unshare(struct raft_entry *entries, size_t n)
{
	void *batch = NULL, *own;

	for (size_t i = 0; i < n; i++) {
		if (entries[i].batch == NULL)
			continue;
		if (entries[i].batch != batch) {
			raft_free(batch);
			batch = entries[i].batch;
		}
		own = raft_malloc(entries[i].buf.len);
		if (own == NULL)
			return RAFT_NOMEM;
		memcpy(own, entries[i].buf.base, entries[i].buf.len);
		entries[i].buf.base = own;
		entries[i].batch = NULL;
	}
	raft_free(batch);
	return 0;
}

static int
io_append(struct raft_io *io, struct raft_io_append *req,
    const struct raft_entry *entries, unsigned n, raft_io_append_cb cb)
{
	struct guard *g = guard_of(io);
	struct guard_op *op;
	int rv;

	guard_blank_lead(g);
	for (unsigned i = 0; i < n && guard_on(g, GUARD_ALIGN); i++)
		assert(entries[i].buf.len > 0 && entries[i].buf.len % 8 == 0);
	op = guard_op_new(g, GUARD_OP_APPEND);
	if (op == NULL)
		return RAFT_NOMEM;
	op->index = g->last_index + 1;
	op->n = n;
	op->core.append = req;
	op->cb.append = cb;
	op->inner.append.data = op;
	g->n_appends++;
	for (unsigned i = 0; i < n; i++)
		guard_terms_append(g, entries[i].term);
	if (g->failed)
		return 0;
	rv = g->inner->append(g->inner, &op->inner.append, entries, n,
	    append_done);
	if (rv == 0)
		return 0;
	if (guard_on(g, GUARD_FAILSTOP)) {
		/* The core's own way out of this is broken: leave it waiting. */
		(void)guard_check(g, rv, "cannot write the Raft log");
		return 0;
	}
	guard_terms_truncate(g, op->index);
	guard_op_free(op);
	return guard_check(g, rv, NULL);
}

static void
append_done(struct raft_io_append *req, int status)
{
	struct guard_op *op = req->data;
	struct guard *g = op->guard;
	struct raft_io_append *core = op->core.append;
	raft_io_append_cb cb = op->cb.append;
	raft_index index = op->index;

	if (g->closing)
		status = 0; /* the core only releases memory now */
	if (status != 0 && guard_on(g, GUARD_FAILSTOP))
		(void)guard_check(g, status, "cannot write the Raft log");
	if (g->failed && !g->closing)
		return; /* io_closed() gives the core its memory back */
	guard_op_free(op);
	cb(core, status);
	if (status != 0)
		guard_terms_truncate(g, index);
	if (g->closing)
		return;
	guard_release_held(g);
	guard_release_stand(g);
	guard_observe(g);
}

static void
appends_cut(struct guard *g, raft_index index)
{
	for (struct guard_op *op = g->ops; op != NULL; op = op->next)
		if (op->kind == GUARD_OP_APPEND && op->index + op->n > index)
			op->cut = true;
}

static int
io_truncate(struct raft_io *io, raft_index index)
{
	struct guard *g = guard_of(io);

	/* 0.22 asks for that before every append. */
	if (g->failed || index > g->last_index)
		return 0;
	guard_terms_truncate(g, index);
	appends_cut(g, index);
	return guard_check(g, g->inner->truncate(g->inner, index),
	    "cannot truncate the Raft log");
}

static int
io_set_term(struct raft_io *io, raft_term term)
{
	struct guard *g = guard_of(io);

	return g->failed ? 0 : g->inner->set_term(g->inner, term);
}

static int
io_set_vote(struct raft_io *io, raft_id id)
{
	struct guard *g = guard_of(io);

	return g->failed ? 0 : g->inner->set_vote(g->inner, id);
}

/*
 * A snapshot of our own may fail: the next one is tried later.  For one of the
 * leader's the core has already thrown its log away.
 */
static int
io_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
    const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
	struct guard *g = guard_of(io);
	struct guard_op *op;
	int rv;

	op = guard_op_new(g, GUARD_OP_PUT);
	if (op == NULL)
		return RAFT_NOMEM;
	op->installing = compat_installs(g->raft, g->receiving);
	op->index = snapshot->index;
	op->core.put = req;
	op->cb.put = cb;
	op->inner.put.data = op;
	guard_terms_snapshot(g, snapshot->index, snapshot->term, trailing);
	if (op->installing) {
		guard_terms_reset(g, snapshot->index);
		appends_cut(g, 0);
	} else {
		rv = guard_member_snapshot(g, snapshot, &op->snapshot);
		if (rv != 0) {
			guard_fail(g, "out of memory");
			guard_op_free(op);
			return rv;
		}
		snapshot = &op->snapshot;
	}
	if (g->failed)
		return 0;
	rv = g->inner->snapshot_put(g->inner, trailing, &op->inner.put,
	    snapshot, put_done);
	if (rv == 0)
		return 0;
	if (op->installing && guard_on(g, GUARD_FAILSTOP)) {
		/* 0.22 would free it twice: as in io_append(). */
		(void)guard_check(g, rv, "cannot write the leader's snapshot");
		return 0;
	}
	guard_op_free(op);
	return guard_check(g, rv, NULL);
}

static void
put_done(struct raft_io_snapshot_put *req, int status)
{
	struct guard_op *op = req->data;
	struct guard *g = op->guard;
	struct raft_io_snapshot_put *core = op->core.put;
	raft_io_snapshot_put_cb cb = op->cb.put;
	raft_index index = op->index;
	bool installing = op->installing && !g->closing &&
	    guard_on(g, GUARD_FAILSTOP);

	if (status != 0 && installing)
		(void)guard_check(g, status, "cannot write the leader's snapshot");
	if (g->failed && !g->closing)
		return;
	guard_op_free(op);
	cb(core, status);
	if (installing && g->raft->last_stored < index)
		guard_fail(g, "cannot restore the leader's snapshot");
	guard_observe(g);
}

static int
io_get(struct raft_io *io, struct raft_io_snapshot_get *req,
    raft_io_snapshot_get_cb cb)
{
	struct guard *g = guard_of(io);
	struct guard_op *op;
	int rv;

	if (!guard_on(g, GUARD_GET))
		return g->inner->snapshot_get(g->inner, req, cb);
	op = guard_op_new(g, GUARD_OP_GET);
	if (op == NULL)
		return RAFT_NOMEM;
	op->core.get = req;
	op->cb.get = cb;
	op->inner.get.data = op;
	rv = g->inner->snapshot_get(g->inner, &op->inner.get, get_done);
	if (rv != 0)
		guard_op_free(op);
	return 0;
}

/*
 * GET: the core frees what it has never set when it hears of a failure.  It hears
 * nothing then, and sends the snapshot again after a time.  And a newer snapshot
 * than it has asked for would be sent with the older one's term.
 */
static void
get_done(struct raft_io_snapshot_get *req, struct raft_snapshot *snapshot,
    int status)
{
	struct guard_op *op = req->data;
	struct guard *g = op->guard;
	struct raft_io_snapshot_get *core = op->core.get;
	raft_io_snapshot_get_cb cb = op->cb.get;

	guard_op_free(op);
	if (status != 0)
		return;
	g->read_index = snapshot->index;
	g->read_term = snapshot->term;
	cb(core, snapshot, 0);
}

/*
 * TERMBUMP: libraft lets the only voter lead without an election, in a term
 * in which it, or the leader that it follows, may have written other entries.
 */
int
guard_new_term(struct guard *g, raft_term *term, raft_id *voted_for)
{
	int rv;

	rv = io_set_term(&g->io, *term + 1);
	if (rv == 0)
		rv = io_set_vote(&g->io, g->raft->id);
	if (rv != 0 || g->failed)
		return RAFT_IOERR;
	++*term;
	*voted_for = g->raft->id;
	g->stats.bumped++;
	return 0;
}

/* The inner io's failure is the core's, and with FAILSTOP and why our end. */
int
guard_check(struct guard *g, int rv, const char *why)
{
	if (rv == 0)
		return 0;
	memcpy(g->io.errmsg, g->inner->errmsg, sizeof(g->io.errmsg));
	if (guard_on(g, GUARD_FAILSTOP) && why != NULL)
		guard_fail(g, why);
	return rv;
}
