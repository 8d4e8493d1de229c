/*
 * history_last.c: the last change of each file in a listing.
 *
 * Reading each file's log would examine every name of every record, so a directory that one commit
 * has created would take quadratic time.  A file and its name know their last revisions instead.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <inttypes.h>
#include <stdio.h>

#include "base/json.h"
#include "operations/history/history.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/tree.h"

/* As in the log, the caller must have been able to list the name at that revision.  A file with
 * several names may have been written through another one, which only the record's names tell. */
static bool
may_know_change(const struct principal *caller, struct store_txn *txn,
    const struct history_name *n, uint64_t node)
{
	struct attr then;

	if (principal_sees_all(caller))
		return true;
	return past_node_get(txn, n->rev, node, &then) && then.nlink == 1 &&
	    sight_lists(caller, txn, n->rev, n->dir, n->name);
}

static json_t *
describe_once(struct store_txn *txn, uint64_t rev, json_t *described)
{
	char key[sizeof("18446744073709551615")];
	struct record r;

	snprintf(key, sizeof(key), "%" PRIu64, rev);
	if (json_object_get(described, key) == NULL && record_get(txn, rev, &r))
		json_object_set_new(described, key, history_describe_record(&r));
	return json_object_get(described, key);
}

json_t *
history_last_change(const struct principal *caller, struct store_txn *txn, uint64_t dir,
    struct slice name, json_t *described)
{
	struct history_name n = {.dir = dir, .name = name};
	struct tree_name entry;
	json_t *change = NULL;
	struct attr file;

	if (!past_name_get(txn, 0, dir, name, &entry) || !tree_node_get(txn, entry.ino, &file) ||
	    S_ISDIR(file.mode))
		return NULL;
	n.rev = MAX(file.rev, entry.rev);
	/* An ephemeral file has a revision but no record, and a record can have been evicted. */
	if (past_has(txn, n.rev) && record_before(txn, file.ino, n.rev + 1) == n.rev &&
	    may_know_change(caller, txn, &n, file.ino))
		change = describe_once(txn, n.rev, described);
	record_release(txn);
	return change;
}
