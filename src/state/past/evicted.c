/*
 * evicted.c: see evicted.h.
 */
#include "config.h"

#include "past/evicted.h"

#include <sys/param.h>

#include "command/command.h"
#include "past/retention.h"

uint64_t
past_complete_since(struct store_txn *txn)
{
	uint64_t oldest = past_oldest(txn);
	struct retention state;

	retention_get(txn, &state);
	return MAX(oldest, state.evicted);
}

bool
past_is_partial(struct store_txn *txn, uint64_t rev)
{
	struct retention state;

	retention_get(txn, &state);
	return rev != 0 && rev < state.missing;
}

bool
past_listing_evicted(struct store_txn *txn, uint64_t rev, uint64_t dir)
{
	struct attr a;

	past_look(txn, 0);
	return past_is_partial(txn, rev) &&
	    (hole_covers(txn, dir, HOLE_NAMES, rev) || !past_node_get(txn, rev, dir, &a));
}

bool
past_entry_evicted(struct store_txn *txn, uint64_t rev, uint64_t dir, struct slice name)
{
	struct tree_name entry;
	struct attr a;

	past_look(txn, 0);
	if (!past_is_partial(txn, rev) || name.len > LIMIT_NAME)
		return false;
	if (past_name_get(txn, rev, dir, name, &entry))
		return !past_node_get(txn, rev, entry.ino, &a);
	return past_listing_evicted(txn, rev, dir);
}

bool
past_path_evicted(struct store_txn *txn, uint64_t rev, struct slice path)
{
	struct slice name = path_next(&path), next;
	uint64_t dir = TREE_ROOT;
	struct tree_name entry;

	if (name.len == 0)
		return past_listing_evicted(txn, rev, dir);
	while ((next = path_next(&path)).len != 0 && name.len <= LIMIT_NAME &&
	    past_name_get(txn, rev, dir, name, &entry)) {
		dir = entry.ino;
		name = next;
	}
	return past_entry_evicted(txn, rev, dir, name);
}

/* May a missing record between `rev` and the next retained one have added to the subtree? */
static bool
gap_adds_below(struct store_txn *txn, uint64_t rev, uint64_t dir)
{
	struct dir_loss loss;
	uint64_t next;

	past_look(txn, 0);
	if (!dir_loss_get(txn, dir, &loss) || loss.last_added <= rev)
		return false;
	next = record_after(txn, rev);
	return next == 0 || MAX(loss.first_added, rev + 1) < next;
}

bool
past_time_lacks_entry(struct store_txn *txn, uint64_t rev, uint64_t dir)
{
	struct attr a;

	/* A directory shows a later state only if its own next change is missing. */
	return gap_adds_below(txn, rev, dir) &&
	    (!past_node_get(txn, rev, dir, &a) || a.attr_rev > rev);
}

bool
past_time_lacks_below(struct store_txn *txn, uint64_t rev, struct slice path)
{
	uint64_t node = TREE_ROOT;
	struct tree_name entry;
	struct slice name;

	for (; (name = path_next(&path)).len != 0; node = entry.ino) {
		if (name.len > LIMIT_NAME || !past_name_get(txn, rev, node, name, &entry))
			return past_time_lacks_entry(txn, rev, node);
	}
	return gap_adds_below(txn, rev, node);
}

bool
past_dir_summary(struct store_txn *txn, uint64_t dir, struct past_summary *ret)
{
	struct dir_loss loss;

	if (!dir_loss_get(txn, dir, &loss))
		return false;
	*ret = loss.below;
	return true;
}

bool
past_evicted_below(struct store_txn *txn, uint64_t dir, uint64_t from, uint64_t to)
{
	struct past_summary s;
	struct record r;

	return from < to && past_dir_summary(txn, dir, &s) && s.first <= to && s.last > from &&
	    !(to == from + 1 && record_get(txn, to, &r));
}
