/*
 * readers.c: changes that wait for the programs that use a file.
 *
 * The mount decides which files must keep their content (struct replay_conf).  Their changes wait
 * in replay->aside, in order, while the cursor passes them.
 *
 * A running program keeps its file for as long as it runs, and nothing waits for that.  A reader
 * keeps its file for a second at most, and the change is *withheld*: requests that could see the
 * old version wait for it, so other locks need not.  Changes to other files do wait, because the
 * reader and older mappings would see revisions out of order (O3).
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <stdlib.h>

#include <utlist.h>

#include "replay/replay_internal.h"

static struct op *last_aside(const struct replay *, uint64_t ino);
static bool would_pass_withheld(const struct replay *, const struct change *);
static void put_aside(struct replay *, struct op *, struct op *previous, enum hold);
static void set_hold(struct replay *, struct op *, enum hold);
static void expire_attributes(struct replay *, uint64_t ino);
static const struct op *next_withheld(const struct replay *, const struct op *, unsigned *n_seen);

static enum hold
hold_for(enum replay_wait wait)
{
	return wait == REPLAY_NOW ? HOLD_ENDED : wait == REPLAY_LATER ? HOLD_NONE : HOLD_READER;
}

/* The kernel uses names and permissions without asking us, so the cursor must not pass them. */
static bool
may_be_withheld(const struct change *c)
{
	return c->kind == CHANGE_CONTENT || (c->kind == CHANGE_ATTR && c->times_only);
}

enum replay_wait
readers_wait(struct replay *r, struct op *op)
{
	const struct change *c = &op->change;
	struct op *previous;
	enum replay_wait wait;

	if (op->kind != OP_CHANGE || op->shown || op->announces)
		return REPLAY_NOW;
	if (would_pass_withheld(r, c))
		return REPLAY_SOON;
	if (c->kind != CHANGE_CONTENT && c->kind != CHANGE_ATTR)
		return REPLAY_NOW;
	previous = last_aside(r, c->node);
	if (previous != NULL) {
		put_aside(r, op, previous, previous->hold);
		return REPLAY_LATER;
	}
	wait = c->kind == CHANGE_CONTENT ? r->conf.content(r->conf.arg, c->node) : REPLAY_NOW;
	if (wait == REPLAY_READER && r->halting)
		return REPLAY_SOON;
	if (wait == REPLAY_NOW || wait == REPLAY_SOON)
		return wait;
	put_aside(r, op, NULL, hold_for(wait));
	return REPLAY_LATER;
}

void
readers_gone(struct replay *r)
{
	struct op *op, *next, *ready = NULL;
	enum hold hold;

	DL_FOREACH (r->aside, op) {
		if (op->change.kind != CHANGE_CONTENT || op->hold == HOLD_ENDED)
			continue;
		hold = hold_for(r->conf.content(r->conf.arg, op->change.node));
		if (hold == op->hold)
			continue;
		if (op->hold == HOLD_NONE)
			expire_attributes(r, op->change.node);
		DL_FOREACH (r->aside, next)
			if (next->change.node == op->change.node)
				set_hold(r, next, hold);
	}
	if (r->in_flight)
		return; /* the head of the queue is the helper's operation */
	DL_FOREACH_SAFE (r->aside, op, next) {
		if (op->hold != HOLD_ENDED)
			continue;
		DL_DELETE(r->aside, op);
		DL_APPEND(ready, op);
		r->n_queued++;
	}
	DL_CONCAT(ready, r->queue);
	r->queue = ready;
}

void
readers_done(struct replay *r, struct op *op)
{
	if (op->hold != HOLD_NONE)
		set_hold(r, op, HOLD_NONE);
}

uint64_t
replay_complete(const struct replay *r)
{
	uint64_t cursor = replay_cursor(r);
	unsigned n_seen = 0;

	for (const struct op *op = NULL; (op = next_withheld(r, op, &n_seen)) != NULL;)
		cursor = MIN(cursor, op->rev - 1);
	return cursor;
}

uint64_t
replay_cursor_for(const struct replay *r, uint64_t ino, const struct lineage *caller)
{
	uint64_t cursor = replay_cursor(r);
	unsigned n_seen = 0;

	for (const struct op *op = NULL; (op = next_withheld(r, op, &n_seen)) != NULL;) {
		if (op->change.node == ino ||
		    (caller != NULL && r->conf.has_open(r->conf.arg, op->change.node, caller)))
			cursor = MIN(cursor, op->rev - 1);
	}
	return cursor;
}

bool
replay_withholds(const struct replay *r, uint64_t ino)
{
	const struct op *op = r->n_withheld > 0 ? last_aside(r, ino) : NULL;

	return op != NULL && op->hold == HOLD_READER;
}

static struct op *
last_aside(const struct replay *r, uint64_t ino)
{
	struct op *op, *last = NULL;

	DL_FOREACH (r->aside, op)
		if (op->change.node == ino)
			last = op;
	return last;
}

static bool
would_pass_withheld(const struct replay *r, const struct change *c)
{
	const struct op *op;

	if (r->n_withheld == 0)
		return false;
	DL_FOREACH (r->aside, op)
		if (op->hold != HOLD_NONE && (op->change.node != c->node || !may_be_withheld(c)))
			return true;
	return false;
}

/* One event stands for both contents (W3), so a busy file leaves no backlog. */
static void
absorb(struct replay *r, struct op *op, struct op *previous)
{
	struct store_txn *t = engine_view(r->conf.engine);

	op->rev = MIN(op->rev, previous->rev);
	op->queued_ns = previous->queued_ns;
	op->change.truncated &= previous->change.truncated;
	readers_done(r, previous);
	merge_done(r, previous);
	kview_settle(r->conf.kview, t, &previous->change);
	store_abort(t);
	DL_DELETE(r->aside, previous);
	free(previous);
}

static bool
is_new_content(const struct op *op)
{
	return op != NULL && op->change.kind == CHANGE_CONTENT && op->change.old.ino != 0;
}

static void
put_aside(struct replay *r, struct op *op, struct op *previous, enum hold hold)
{
	DL_DELETE(r->queue, op);
	r->n_queued--;
	if (hold == HOLD_ENDED || (hold == HOLD_READER && previous == NULL))
		expire_attributes(r, op->change.node);
	/* An announcement that overtakes this change must not take its event. */
	merge_not(r, op->change.node);
	op->superseded = false;
	if (is_new_content(op) && is_new_content(previous))
		absorb(r, op, previous);
	DL_APPEND(r->aside, op);
	set_hold(r, op, hold);
}

/*
 * The view moves as soon as the readers are done, without the helper: a request that waits for
 * this moment may hold the inode lock that the helper needs, as lseek(SEEK_END) does.
 */
static void
set_hold(struct replay *r, struct op *op, enum hold hold)
{
	struct store_txn *t;

	if (op->hold != HOLD_NONE)
		r->n_withheld--;
	op->hold = hold;
	r->wakes = true;
	if (hold == HOLD_NONE)
		return;
	r->n_withheld++;
	if (hold == HOLD_ENDED) {
		t = engine_view(r->conf.engine);
		kview_move(r->conf.kview, t, &op->change);
		store_abort(t);
	}
}

/* Not during a hold for readers: the kernel would ignore the answers to requests that wait. */
static void
expire_attributes(struct replay *r, uint64_t ino)
{
	if (kview_known(r->conf.kview, ino))
		kview_invalidate(r->conf.kview, ino);
}

/* Withheld changes are aside, or back near the head of the queue.  Begin with NULL and 0. */
static const struct op *
next_withheld(const struct replay *r, const struct op *op, unsigned *n_seen)
{
	if (*n_seen == r->n_withheld)
		return NULL;
	do {
		if (op == NULL)
			op = r->aside != NULL ? r->aside : r->queue;
		else
			op = r->aside != NULL && op == r->aside->prev ? r->queue : op->next;
		assert(op != NULL);
	} while (op->hold == HOLD_NONE);
	++*n_seen;
	return op;
}
