/*
 * history_evicted.c: how the log reports evicted history.
 *
 * The state after a change is stored in the file's next record.  If that record was evicted, the
 * change would look like a removal, so the log falls back on what the change's own record says.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/stat.h>

#include "base/json.h"
#include "operations/history/history.h"
#include "past/evicted.h"
#include "past/follow.h"
#include "past/past.h"
#include "tree/tree.h"

static void
set_evicted_side(json_t *o, const char *key, uint64_t node, uint32_t mode)
{
	json_t *side;

	if (node == 0)
		return;
	side = json_pack("{s:b, s:i}", "evicted", true, "mode", (int)mode);
	json_set_id(side, "node", node);
	json_object_set_new(o, key, side);
}

json_t *
history_tell_evicted(const struct principal *s, struct store_txn *txn, uint64_t rev,
    const struct changed_name *n)
{
	char buf[LIMIT_PATH];
	struct slice path;
	json_t *o = NULL;

	if (!sight_lists(s, txn, rev, n->dir, n->name))
		return NULL;
	past_look(txn, rev);
	if (tree_name_path(txn, n->dir, n->name, buf, sizeof(buf) - 1, &path)) {
		o = json_object();
		json_set_path(o, "path", path);
		set_evicted_side(o, "was", n->was, n->mode);
		set_evicted_side(o, "is", n->is, n->mode);
	}
	past_look(txn, 0);
	return o;
}

/* Could the caller see the changes of that revision: below the followed directory, or else of the
 * followed name?  The permissions before the retained history are unknown, and may predate a
 * grant. */
static bool
saw_revision(const struct principal *s, struct store_txn *txn, const struct follow *f,
    bool is_below, uint64_t rev)
{
	if (rev < past_oldest(txn) && !s->privileged)
		return false;
	rev = MAX(rev, past_oldest(txn));
	return is_below ? sight_reads(s, txn, rev, f->node) :
	    sight_lists(s, txn, rev, f->dir, slice_of(f->name, f->name_len));
}

static bool
is_record_missing(const struct principal *s, struct store_txn *txn, const struct follow *f,
    uint64_t rev)
{
	return rev > past_oldest(txn) && past_evicted_below(txn, f->dir, rev - 1, rev) &&
	    saw_revision(s, txn, f, false, rev);
}

static json_t *
describe_summary(const struct past_summary *summary)
{
	json_t *o = json_object(), *authors = json_array();

	json_set_number(o, "first", summary->first);
	json_set_number(o, "last", summary->last);
	json_set_number(o, "count", summary->count);
	for (unsigned i = 0; i < summary->n_uids; i++)
		json_array_append_new(authors,
		    json_pack("{s:I}", "uid", (json_int_t)summary->uids[i]));
	json_object_set_new(o, "authors", authors);
	return o;
}

void
history_set_evicted(const struct principal *s, struct store_txn *txn, const struct follow *f,
    json_t *reply)
{
	struct past_summary summary;
	const bool is_below = past_dir_summary(txn, f->node, &summary);
	struct attr a;

	if (is_below || past_name_summary(txn, f->dir, slice_of(f->name, f->name_len), &summary)) {
		const bool saw_first = saw_revision(s, txn, f, is_below, summary.first);
		const bool saw_last = saw_revision(s, txn, f, is_below, summary.last);

		/* A summary cannot be split at a change of access, so a part has no details. */
		if (saw_first || saw_last)
			json_object_set_new(reply, "evicted",
			    saw_first && saw_last ? describe_summary(&summary) : json_object());
	} else if (is_record_missing(s, txn, f, f->since) ||
	    (tree_node_get(txn, f->node, &a) && is_record_missing(s, txn, f, a.rev))) {
		/* The count went with the name's last record. */
		json_object_set_new(reply, "evicted", json_object());
	}
}
