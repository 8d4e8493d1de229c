/*
 * barrier.c: the "barrier" request.  Afterwards, this host's store has every earlier commit.
 */
#include "config.h"

#include <errno.h>

#include "base/json.h"
#include "operations/files/read.h"
#include "operations/handlers.h"
#include "protocol/operations.h"

/*
 * This cluster's barrier says nothing about a partition.  No other failure to resolve the path
 * matters, so the lookup gets a reply of its own.  It stops at a partition's link, even at one that
 * the caller's allowed paths hide.
 */
static int
refuse_partition(struct query *q, struct slice *ret_bytes)
{
	struct read_cursor cursor = {0};
	struct query lookup = *q;

	lookup.reply = json_object();
	if (lookup.reply == NULL)
		return -ENOMEM;
	(void)read_begin(&cursor, &lookup);
	json_decref(lookup.reply);
	return explain_partition(q->txn, read_path(&cursor), q->reply) ? -EXDEV : 0;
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
