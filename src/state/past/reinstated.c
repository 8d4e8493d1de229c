/*
 * reinstated.c: see reinstated.h.
 */
#include "config.h"

#include "past/reinstated.h"

#include <sys/stat.h>

#include "past/follow.h"
#include "past/past.h"

/* Consecutive rejected writes that are followed back. */
enum { COPIES_MAX = 1024 };

bool
record_reinstates(const struct record *r)
{
	return slice_eq(r->program, slice_str(REINSTATE_PROGRAM));
}

uint64_t
past_original(struct store_txn *txn, uint64_t dir, struct slice name, struct attr *file)
{
	struct tree_name entry;
	struct past_name last;
	struct record r;
	struct attr a;

	if (!tree_name_get(txn, dir, name, &entry))
		return 0;
	for (unsigned i = 0; i < COPIES_MAX && !S_ISDIR(file->mode); i++) {
		if (file->rev > entry.rev || !record_get(txn, entry.rev, &r) ||
		    !record_reinstates(&r))
			break;
		/* The writer's empty file lost the name in entry.rev itself, and is skipped. */
		if (!past_name_before(txn, dir, name, entry.rev - 1, &last) ||
		    !past_has(txn, last.until - 1) ||
		    !past_node_get(txn, last.until - 1, last.ino, &a))
			break;
		if (a.size != file->size || a.mode != file->mode || a.uid != file->uid ||
		    a.gid != file->gid)
			break;
		*file = a;
		entry.rev = last.since;
	}
	return entry.rev;
}
