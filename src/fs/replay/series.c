/*
 * series.c: one request to the helper for the events of several files in one directory.
 *
 * Only new contents that are already shown form a series, because their events change nothing in
 * the kernel view.  The files stay in replay->due, and each is finished only when its own SETATTR
 * has come and the helper has moved on.  So if the helper stops early, for example after a local
 * rename, the remaining files simply get requests of their own.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <string.h>

#include "base/clock.h"
#include "replay/replay_internal.h"

/* A halt, and a notification that is overdue, wait for a whole series. */
enum { SERIES_MAX = 16 };

/* Would replay_begin() send HELPER_SHOWN for it in that directory, right now? */
static bool
may_follow(struct replay *r, struct store_txn *t, const struct op *op, uint64_t dir)
{
	const struct change *c = &op->change;
	const struct knode *node = kview_find(r->conf.kview, c->node);

	/* The next file is recognized by its node, so two neighbors must differ. */
	if (op->superseded || c->truncated || c->dir != dir || c->node == op->prev->change.node)
		return false;
	if ((node != NULL && node->paged) || merge_until(r, op) > clock_now_ns())
		return false;
	return c->name[0] != '\0' &&
	    kview_lookup(r->conf.kview, t, dir, slice_str(c->name)) == c->node;
}

void
series_plan(struct replay *r)
{
	struct helper_request *q = &r->request;
	const unsigned most = MIN(SERIES_MAX, prune_calls_left(r, q->dir));
	struct store_txn *t;
	size_t used = 0;

	r->n_following = 0;
	if (q->op != HELPER_SHOWN || q->then_renames || r->due->next == NULL)
		return;
	t = engine_view(r->conf.engine);
	for (struct op *op = r->due->next; op != NULL && 1 + r->n_following < most; op = op->next) {
		const size_t size = strlen(op->change.name) + 1;

		if (used + size >= sizeof(q->following) || !may_follow(r, t, op, q->dir))
			break;
		memcpy(q->following + used, op->change.name, size);
		used += size;
		r->n_following++;
	}
	store_abort(t);
}

bool
series_is_next(const struct replay *r, uint64_t ino)
{
	if (!r->in_flight || r->notifying || r->n_following == 0 || !r->moved)
		return false;
	assert(r->due != NULL && r->due->next != NULL);
	return r->due->next->change.node == ino;
}
