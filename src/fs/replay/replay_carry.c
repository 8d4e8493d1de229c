/*
 * replay_carry.c: changes that wait, for the process that serves this mount next.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include <utlist.h>

#include "base/carry.h"
#include "replay/replay_internal.h"

void
replay_halt(struct replay *r, bool halts)
{
	r->halting = halts;
}

/* The next daemon would know neither which changes are withheld, nor who their readers are. */
bool
replay_may_halt(const struct replay *r)
{
	return r->halting && r->behind_rev == 0 && r->n_withheld == 0;
}

bool
replay_halted(const struct replay *r)
{
	return replay_may_halt(r) && !r->in_flight;
}

static void
op_carry(struct replay *r, struct carry *c, struct op *op)
{
	bool is_change = op->kind == OP_CHANGE;

	carry_bool(c, &is_change);
	op->kind = is_change ? OP_CHANGE : OP_RECONCILE;
	carry_u64(c, &op->rev);
	carry_u64(c, &op->queued_ns);
	change_carry(c, &op->change);
	carry_bool(c, &op->has_content);
	carry_bool(c, &op->superseded);
	carry_bool(c, &op->force);
	carry_bool(c, &op->opened);
	merge_carry(r, c, op);
	if (carry_reads(c) && is_change)
		kview_expect(r->conf.kview, &op->change);
}

static unsigned
ops_carry(struct replay *r, struct carry *c, struct op **list)
{
	struct op *op = *list;
	unsigned n = 0;

	for (; carry_more(c, op != NULL); n++) {
		if (carry_reads(c)) {
			op = calloc(1, sizeof *op);
			assert(op != NULL);
		}
		op_carry(r, c, op);
		if (carry_reads(c)) {
			DL_APPEND(*list, op);
			op = NULL;
		} else {
			op = op->next;
		}
	}
	return n;
}

void
replay_carry(struct replay *r, struct carry *c)
{
	struct op *op;

	assert(r->behind_rev == 0 && !r->in_flight);
	DL_FOREACH (r->due, op)
		op->shown = false; /* nobody minds if it is shown again */
	DL_CONCAT(r->due, r->queue);
	r->queue = r->due;
	r->due = NULL;
	carry_u64(c, &r->cursor);
	r->reported = r->cursor;
	r->n_queued = ops_carry(r, c, &r->queue);
	(void)ops_carry(r, c, &r->aside);
}
