/*
 * guard.c: the raft_io in front, and its clock.
 *
 * libraft 0.15 elects candidates while its disk is busy (directed.c: B8).
 */
#include "config.h"

#include "raft/guard.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "base/container.h"
#include "raft/compat.h"
#include "raft/guard_op.h"

static int io_init(struct raft_io *, raft_id, const char *);
static void io_close(struct raft_io *, raft_io_close_cb);
static void io_closed(struct raft_io *inner);
static int io_start(struct raft_io *, unsigned, raft_io_tick_cb,
    raft_io_recv_cb);
static raft_time io_time(struct raft_io *);
static int io_random(struct raft_io *, int, int);
static bool timer_expired(const struct guard *);
static void timer_hold(struct guard *);
static void barrier_submit(struct guard *);
static void barrier_done(struct raft_barrier *, int status);

void
guard_attach(struct guard *g, struct raft *r, struct raft_io *inner,
    const struct guard_conf *conf)
{
	assert(conf->fatal != NULL && r->io == inner);
	memset(g, 0, sizeof(*g));
	g->inner = inner;
	g->raft = r;
	g->conf = *conf;
	g->state = RAFT_UNAVAILABLE;
	raft_configuration_init(&g->committed_conf);
	g->io = (struct raft_io){
	    .version = inner->version,
	    .data = r,
	    .impl = inner->impl,
	    .init = io_init,
	    .close = io_close,
	    .start = io_start,
	    .send = guard_send,
	    .time = io_time,
	    .random = io_random,
	};
	guard_disk_attach(&g->io);
	inner->data = r;
	r->io = &g->io;
}

void
guard_fini(struct guard *g)
{
	while (g->ops != NULL)
		guard_op_free(g->ops);
	raft_configuration_close(&g->committed_conf);
	free(g->runs);
	memset(g, 0, sizeof(*g));
}

void
guard_turn(struct guard *g)
{
	compat_call_back(g->raft);
	if (g->failed || g->closing || !g->started)
		return;
	guard_observe(g);
	if (g->barrier_wanted && !g->barrier_running)
		barrier_submit(g);
	if (g->blank)
		guard_blank_turn(g);
	if (g->changed) {
		g->changed = false;
		if (g->conf.role != NULL)
			g->conf.role(g->conf.ctx);
	}
}

bool
guard_leader_ready(const struct guard *g)
{
	const struct raft *r = g->raft;

	return g->started && !g->failed && r->state == RAFT_LEADER &&
	    guard_term_of(g, r->commit_index) == r->current_term;
}

void
guard_fail(struct guard *g, const char *why)
{
	if (g->failed)
		return;
	g->failed = true;
	g->conf.fatal(g->conf.ctx, why);
}

void
guard_observe(struct guard *g)
{
	const struct raft *r = g->raft;

	if (g->failed || g->closing || !g->started)
		return;
	if (r->state == RAFT_UNAVAILABLE) {
		if (guard_on(g, GUARD_FAILSTOP))
			guard_fail(g, "libraft stopped after an internal error");
		return;
	}
	guard_member_save(g);
	if (g->state == r->state && g->term == r->current_term)
		return;
	g->state = r->state;
	g->term = r->current_term;
	g->changed = true;
	guard_drop_held(g);
	g->barrier_wanted = r->state == RAFT_LEADER &&
	    guard_on(g, GUARD_BARRIER);
	if (g->conf.defer != NULL)
		g->conf.defer(g->conf.ctx);
}

/* An entry of the leader's own term, without which nothing older commits. */
static void
barrier_submit(struct guard *g)
{
	struct raft *r = g->raft;

	if (r->state != RAFT_LEADER ||
	    guard_term_of(g, g->last_index) == r->current_term) {
		g->barrier_wanted = false;
		return;
	}
	/* NOTLEADER while leadership is handed over: the next turn asks again. */
	g->barrier_running = true;
	if (raft_barrier(r, &g->barrier, barrier_done) != 0) {
		g->barrier_running = false;
		return;
	}
	g->barrier_wanted = false;
	g->stats.barriers++;
}

static void
barrier_done(struct raft_barrier *req, int status)
{
	struct guard *g;

	(void)status; /* lost leadership: the next leader writes its own */
	g = container_of(req, struct guard, barrier);
	g->barrier_running = false;
}

/* ---- clock ---- */

static void
on_tick(struct raft_io *inner)
{
	struct raft *r = inner->data;
	struct guard *g = guard_of(r->io);

	if (g->failed || g->closing)
		return;
	guard_blank_tick(g);
	if (r->state == RAFT_FOLLOWER && timer_expired(g)) {
		if (guard_on(g, GUARD_INFLIGHT) &&
		    (g->n_appends > 0 || compat_snapshot_busy(r))) {
			timer_hold(g);
		} else if (guard_on(g, GUARD_TERMBUMP) &&
		    guard_member_sole_voter(g) &&
		    guard_new_term(g, &r->current_term, &r->voted_for) != 0) {
			return;
		}
	}
	g->tick(&g->io);
	guard_observe(g);
}

static bool
timer_expired(const struct guard *g)
{
	const struct raft *r = g->raft;

	return g->inner->time(g->inner) - r->election_timer_start >=
	    r->follower_state.randomized_election_timeout;
}

/* INFLIGHT: it expires as soon as the disk is done, and not before. */
static void
timer_hold(struct guard *g)
{
	struct raft *r = g->raft;

	r->election_timer_start = io_time(&g->io) -
	    r->follower_state.randomized_election_timeout + 1;
	g->stats.postponed++;
}

static int
io_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick,
    raft_io_recv_cb recv)
{
	struct guard *g = guard_of(io);
	int rv;

	g->tick = tick;
	g->recv = recv;
	guard_member_start(g);
	rv = guard_check(g, g->inner->start(g->inner, msecs, on_tick, guard_recv),
	    "cannot start Raft storage and networking");
	if (rv != 0)
		return rv;
	g->started = true;
	guard_blank_start(g);
	return rv;
}

/* ---- the end ---- */

static void
io_close(struct raft_io *io, raft_io_close_cb cb)
{
	struct guard *g = guard_of(io);

	g->closing = true;
	g->close_cb = cb;
	g->inner->close(g->inner, io_closed);
}

static void
io_closed(struct raft_io *inner)
{
	struct raft *r = inner->data;
	struct guard *g = guard_of(r->io);

	if (g->failed)
		guard_disk_cancel(g);
	if (g->close_cb != NULL)
		g->close_cb(&g->io);
}

/* ---- passed on ---- */

static int
io_init(struct raft_io *io, raft_id id, const char *address)
{
	struct guard *g = guard_of(io);

	return g->inner->init(g->inner, id, address);
}

static raft_time
io_time(struct raft_io *io)
{
	struct guard *g = guard_of(io);

	return g->inner->time(g->inner);
}

static int
io_random(struct raft_io *io, int min, int max)
{
	struct guard *g = guard_of(io);

	return g->inner->random(g->inner, min, max);
}

/* ---- requests of our own ---- */

struct guard_op *
guard_op_new(struct guard *g, enum guard_op_kind kind)
{
	struct guard_op *op = calloc(1, sizeof(*op));

	if (op == NULL) {
		guard_fail(g, "out of memory");
		return NULL;
	}
	op->guard = g;
	op->kind = kind;
	DL_PREPEND(g->ops, op);
	return op;
}

void
guard_op_free(struct guard_op *op)
{
	if (op->kind == GUARD_OP_APPEND)
		op->guard->n_appends--;
	if (op->kind == GUARD_OP_PUT)
		raft_configuration_close(&op->snapshot.configuration);
	DL_DELETE(op->guard->ops, op);
	free(op);
}

bool
guard_op_any_cut(const struct guard *g)
{
	for (const struct guard_op *op = g->ops; op != NULL; op = op->next)
		if (op->cut)
			return true;
	return false;
}
