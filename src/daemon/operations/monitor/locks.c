/*
 * locks.c: the "locks" request, which lists the locks and freezes of the paths that the caller may
 * read.  The status report is shared by all users, so it has only the world-readable ones.
 */
#include "config.h"

#include <sys/stat.h>

#include "ctl/sight.h"
#include "operations/handlers.h"
#include "status/lock_json.h"
#include "tree/tree.h"

/* A file can be readable through another hard link, so the reported name is checked too. */
static bool
may_see_node(const void *caller, struct store_txn *txn, uint64_t node, uint64_t dir,
    struct slice name)
{
	struct attr a;

	return tree_node_get(txn, node, &a) && sight_reads(caller, txn, 0, node) &&
	    (S_ISDIR(a.mode) || sight_lists(caller, txn, 0, dir, name));
}

int
query_locks(struct query *q, struct slice *ret_bytes)
{
	monitor_add_locks(q->txn, q->now_ns, q->caller.privileged ? NULL : may_see_node, &q->caller,
	    q->reply);
	return 0;
}
