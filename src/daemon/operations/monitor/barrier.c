/*
 * barrier.c: the "barrier" request.  Afterwards, this host's store has every earlier commit.
 */
#include "config.h"

#include <errno.h>

#include "base/json.h"
#include "operations/files/read.h"
#include "operations/handlers.h"
#include "protocol/operations.h"
#include "rules/partitions.h"

/*
 * This cluster's barrier says nothing about a partition.  Other failures to resolve the path do not
 * matter, so the lookup gets a reply of its own.  It stops at a partition's link, even at one that
 * the caller's allowed paths hide.  A link that leaves the tree may lead to a partition's mount.
 */
static int
refuse_partition(struct query *q, struct slice *ret_bytes)
{
	struct read_cursor cursor = {0};
	struct query lookup = *q;
	struct attr table;
	int err;

	lookup.reply = json_object();
	if (lookup.reply == NULL)
		return -ENOMEM;
	err = read_begin(&cursor, &lookup);
	json_decref(lookup.reply);
	if (explain_partition(q->txn, read_path(&cursor), q->reply))
		return -EXDEV;
	if (err != -EXDEV || !tree_lookup(q->txn, TREE_ROOT, slice_str(PARTITION_TABLE), &table))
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
