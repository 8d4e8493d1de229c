/*
 * barrier.c: the "barrier" request.  Afterwards, this host's store has every earlier commit.
 */
#include "config.h"

#include <errno.h>
#include <string.h>

#include "base/container.h"
#include "base/json.h"
#include "command/command.h"
#include "operations/files/read.h"
#include "operations/handlers.h"
#include "past/past.h"
#include "protocol/operations.h"
#include "rules/partitions.h"

struct sync_lookup {
	struct read_cursor cursor;
	bool returns; /* the last link has this partition's name, as in /gov/NAME/config */
};

static void
note_link(struct read_cursor *c)
{
	struct sync_lookup *l = container_of(c, struct sync_lookup, cursor);
	const char *own = partition_of_mount(c->query->ctl->host.root);
	struct slice target, name;

	l->returns = false;
	if (own == NULL || past_content(c->query->txn, c->node.ino, &target) != 0)
		return;
	while ((name = path_next(&target)).len != 0)
		l->returns |= slice_eq(name, slice_str(own));
}

/*
 * This cluster's barrier says nothing about a partition, and any link that cannot be resolved here
 * may lead into one.  A path that the caller may not look up is refused whether it has a link or
 * not, so that the reply reveals nothing.  A missing file does not matter, so the lookup gets a
 * reply of its own.  It stops at a partition's link, even at one that the allowed paths hide.
 */
static int
refuse_partition(struct query *q, struct slice *ret_bytes)
{
	struct sync_lookup l = {.cursor = {.may_begin_above = true, .on_link = note_link}};
	struct query lookup = *q;
	int err;

	lookup.reply = json_object();
	if (lookup.reply == NULL)
		return -ENOMEM;
	err = read_begin(&l.cursor, &lookup);
	json_decref(lookup.reply);
	if (explain_partition(q->txn, read_path(&l.cursor), q->reply))
		return -EXDEV;
	if (err == -EXDEV && !l.returns)
		return ctl_refuse(q->reply, err, "the path leads out of this cluster's tree; if it "
		    "leads to a partition, use that partition's own API or mount");
	if (err == -EACCES || err == -ELOOP)
		return ctl_refuse(q->reply, err, "cannot tell whether the path leads into a "
		    "partition: %s; to wait only for this cluster, omit the path", strerror(-err));
	return 0;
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
