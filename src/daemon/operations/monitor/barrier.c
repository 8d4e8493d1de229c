/*
 * barrier.c: the "barrier" request.  Afterwards, this host's store has every earlier commit.
 */
#include "config.h"

#include <errno.h>

#include "base/container.h"
#include "base/json.h"
#include "command/command.h"
#include "operations/files/read.h"
#include "operations/handlers.h"
#include "past/past.h"
#include "protocol/operations.h"
#include "tree/partitions.h"

struct sync_lookup {
	struct read_cursor cursor;
	bool names_partition; /* the path, or the target of a link on it */
};

static bool
has_partition_name(struct store_txn *txn, struct slice path)
{
	struct slice name;

	while ((name = path_next(&path)).len != 0) {
		if (tree_is_partition_link(txn, name))
			return true;
	}
	return false;
}

static void
note_link(struct read_cursor *c)
{
	struct sync_lookup *l = container_of(c, struct sync_lookup, cursor);
	struct slice target;

	if (past_content(c->query->txn, c->node.ino, &target) == 0)
		l->names_partition |= has_partition_name(c->query->txn, target);
}

/*
 * This cluster's barrier says nothing about a partition.  Other failures to resolve the path do not
 * matter, so the lookup gets a reply of its own.  It stops at a partition's link, even at one that
 * the caller's allowed paths hide.  A link that leaves the tree and names a partition may lead to
 * its mount, whose path differs between hosts.
 */
static int
refuse_partition(struct query *q, struct slice *ret_bytes)
{
	struct sync_lookup l = {.cursor.on_link = note_link};
	struct query lookup = *q;
	char path[LIMIT_PATH];
	size_t len;
	int err;

	if (history_get_path(q->request, "path", path, sizeof(path), &len))
		l.names_partition = has_partition_name(q->txn, slice_of(path, len));
	lookup.reply = json_object();
	if (lookup.reply == NULL)
		return -ENOMEM;
	err = read_begin(&l.cursor, &lookup);
	json_decref(lookup.reply);
	if (explain_partition(q->txn, read_path(&l.cursor), q->reply))
		return -EXDEV;
	if (err != -EXDEV || !l.names_partition)
		return 0;
	return ctl_refuse(q->reply, -EXDEV, "the path leads out of this cluster's tree; if it "
	    "leads to a partition, use that partition's own API or mount");
}

static int
report_revision(struct ctl_call *c, json_t *request, json_t *reply)
{
	json_set_number(reply, "rev", engine_rev(c->ctl->engine));
	if (!schema_is_given(operation_argument(c->operation, "path"), request))
		return 0;
	return query_begin(c, refuse_partition, request, reply);
}

int
answer_barrier(struct ctl_call *c, json_t *request, json_t *reply)
{
	return ctl_barrier(c, report_revision);
}
