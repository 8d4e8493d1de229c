/*
 * guard_op.h: a request of the core that the guard has made its own.
 */
#ifndef RAFT_GUARD_OP_H
#define RAFT_GUARD_OP_H

#include "raft/guard_internal.h"

enum guard_op_kind { GUARD_OP_APPEND, GUARD_OP_PUT, GUARD_OP_GET };

struct guard_op {
	struct guard *guard;
	struct guard_op *prev, *next; /* newest first */
	enum guard_op_kind kind;
	raft_index index; /* append: first entry; put: the snapshot's */
	bool cut;	  /* append: some of its entries were truncated */
	unsigned n;	  /* append: entries */
	bool installing;  /* put: the leader's, not our own */
	struct raft_snapshot snapshot; /* put: see guard_member_snapshot() */
	union {
		struct raft_io_append append;
		struct raft_io_snapshot_put put;
		struct raft_io_snapshot_get get;
	} inner; /* what the inner io is given */
	union {
		struct raft_io_append *append;
		struct raft_io_snapshot_put *put;
		struct raft_io_snapshot_get *get;
	} core; /* what the core gave */
	union {
		raft_io_append_cb append;
		raft_io_snapshot_put_cb put;
		raft_io_snapshot_get_cb get;
	} cb; /* the core's */
};

/* Linked into guard->ops; NULL: no memory. */
struct guard_op *guard_op_new(struct guard *, enum guard_op_kind);
void guard_op_free(struct guard_op *); /* unlinks from guard->ops */
/* An append is under way whose entries the log has lost meanwhile. */
bool guard_op_any_cut(const struct guard *);

#endif
