/*
 * merge.c: contents that follow each other so fast that one event tells of several.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/carry.h"
#include "base/clock.h"
#include "replay/replay_internal.h"

/* A file whose content changes: as long as one of its new contents is queued. */
struct merge {
	uint64_t ino;
	struct op *newest;  /* queued change of it, if that is of its content */
	uint64_t silent_ns; /* new contents raise no event since; 0 */
	UT_hash_handle hh;
};

static struct merge *
find_merge(const struct replay *r, uint64_t ino)
{
	struct merge *m;

	HASH_FIND(hh, r->merges, &ino, sizeof ino, m);
	return m;
}

static struct merge *
get_merge(struct replay *r, uint64_t ino)
{
	struct merge *m = find_merge(r, ino);

	if (m != NULL)
		return m;
	m = calloc(1, sizeof *m);
	assert(m != NULL);
	m->ino = ino;
	HASH_ADD(hh, r->merges, ino, sizeof m->ino, m);
	return m;
}

static void
drop_unused(struct replay *r, struct merge *m)
{
	if (m->newest != NULL || m->silent_ns != 0)
		return;
	HASH_DEL(r->merges, m);
	free(m);
}

/*
 * Of a file written again before its last write was begun the older content is
 * shown in its turn, like any other, but one event may do for both: the newer's.
 */
void
merge_into(struct replay *r, struct op *op)
{
	struct merge *m = get_merge(r, op->change.node);

	if (m->newest != NULL) {
		m->newest->superseded = true;
		op->change.truncated &= m->newest->change.truncated;
	}
	m->newest = op;
}

void
merge_event_begins(struct replay *r, const struct op *op)
{
	struct merge *m = find_merge(r, op->change.node);

	if (m != NULL)
		m->silent_ns = 0;
}

/* Watchers of a file that is written all the time hear of it now and then. */
bool
merge_is_silent(struct replay *r, const struct op *op)
{
	const struct knode *node = kview_find(r->conf.kview, op->change.node);
	uint64_t now = clock_now_ns();
	struct merge *m;

	if (!op->superseded || node->paged) { /* the pages go by an event */
		merge_event_begins(r, op);
		return false;
	}
	m = get_merge(r, op->change.node);
	if (m->silent_ns == 0)
		m->silent_ns = now;
	if (now - m->silent_ns < LIMIT_REPLAY_SILENT_MS * NS_PER_MS)
		return true;
	m->silent_ns = 0;
	return false;
}

/*
 * Who raises events late has too much to do, and with each he takes time from
 * those who write.  So they wait for a while, and tell of more.  But not where a
 * change waits behind them that can't be shown before they are through.
 */
uint64_t
merge_until(struct replay *r, const struct op *op)
{
	if (r->queue != NULL || r->behind_rev != 0)
		return 0;
	if (r->n_queued < LIMIT_REPLAY_FEW)
		r->merges_more = false;
	else if (clock_now_ns() - op->queued_ns >
	    LIMIT_REPLAY_LATE_MS * NS_PER_MS)
		r->merges_more = true;
	return r->merges_more
	    ? op->queued_ns + LIMIT_REPLAY_SILENT_MS * NS_PER_MS
	    : 0;
}

void
merge_not(struct replay *r, uint64_t ino)
{
	struct merge *m = ino == 0 ? NULL : find_merge(r, ino);

	if (m == NULL)
		return;
	m->newest = NULL;
	drop_unused(r, m);
}

void
merge_done(struct replay *r, const struct op *op)
{
	struct merge *m = find_merge(r, op->change.node);

	if (m == NULL)
		return;
	if (m->newest == op)
		m->newest = NULL;
	if (op->change.kind == CHANGE_CONTENT && !op->superseded)
		m->silent_ns = 0;
	drop_unused(r, m);
}

/* Of an operation that is carried itself. */
void
merge_carry(struct replay *r, struct carry *c, struct op *op)
{
	struct merge *m = find_merge(r, op->change.node);
	bool newest = m != NULL && m->newest == op;
	uint64_t silent_ns = m != NULL ? m->silent_ns : 0;

	carry_bool(c, &newest);
	carry_u64(c, &silent_ns);
	if (!carry_reads(c) || (!newest && silent_ns == 0))
		return;
	m = get_merge(r, op->change.node);
	m->silent_ns = silent_ns;
	if (newest)
		m->newest = op;
}
