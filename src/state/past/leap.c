/*
 * leap.c: revisions that nobody made here.
 *
 * A tree that began with another cluster's goes on a long way behind the last revision that
 * it has of that one, which may have made more.  So no number ever means two things, and who
 * asks for one in between is told.  The first revision behind it has a record that says so;
 * releases that don't know its kind pass over it.
 */
#include "config.h"

#include <stdlib.h>

#include "past/past_internal.h"
#include "past/recorder.h"

void
past_leap(struct store_txn *txn, struct tree_meta *meta, uint64_t rev, uint64_t now_ns)
{
	const struct change leap = {.kind = (enum change_kind)RECORD_LEAP, .node = meta->rev};
	struct outcome out = {.n_changes = 1, .changes = (struct change *)(uintptr_t)&leap};
	struct record r = {.rev = rev, .time_ns = now_ns};
	struct buf ops;

	buf_init(&ops, SIZE_MAX);
	record_ops(&out, false, &ops, &r.n_ops);
	if (buf_error(&ops) != 0)
		abort(); /* as in recorder.c */
	if (meta->past.oldest != 0)
		record_put(txn, meta, &r, buf_slice(&ops));
	meta->rev = rev;
	buf_fini(&ops);
}

bool
record_is_leap(const struct record *record)
{
	struct record r = *record;
	struct record_op op;

	return r.nodes.len == 0 && record_op(&r, &op) && op.kind == (enum change_kind)RECORD_LEAP;
}

bool
past_gap(struct store_txn *txn, uint64_t rev, struct past_gap *ret)
{
	struct record_op op;
	struct record r;

	if (!record_next(txn, rev, &r) || !record_op(&r, &op) ||
	    op.kind != (enum change_kind)RECORD_LEAP || rev <= op.node)
		return false;
	*ret = (struct past_gap){.last = op.node, .next = r.rev};
	return true;
}
