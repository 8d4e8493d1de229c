/*
 * departed.c: see departed.h.
 *
 * A trusted host has a row.  It is a zero byte, followed by the host's last allowed paths once the
 * host is deleted.
 */
#include "config.h"

#include "hosts/departed.h"

#include <assert.h>

#include "tree/proposals.h"
#include "tree/rollouts.h"
#include "tree/schema.h"

static bool
is_enabled(struct store_txn *txn)
{
	struct tree_meta meta;

	return tree_meta_get(txn, &meta) && meta.level >= LEVEL_OPEN_CHANGES;
}

static void
put_rights(struct store_txn *txn, uint64_t host, struct slice paths)
{
	uint8_t bytes[1 + LIMIT_ALLOWED];
	struct buf row = schema_value(bytes, sizeof(bytes));

	buf_u8(&row, 0);
	buf_raw(&row, paths.ptr, paths.len);
	schema_put(txn, FAMILY_DEPARTED, host, 0, &row);
}

void
departed_trust(struct store_txn *txn, uint64_t host)
{
	if (is_enabled(txn))
		put_rights(txn, host, SLICE_EMPTY);
}

void
departed_distrust(struct store_txn *txn, uint64_t host)
{
	if (is_enabled(txn))
		schema_del(txn, FAMILY_DEPARTED, host, 0);
}

void
departed_save_rights(struct store_txn *txn, uint64_t host)
{
	struct slice paths;
	struct reader row;

	if (schema_get(txn, FAMILY_DEPARTED, host, 0, &row) && tree_allowed_get(txn, host, &paths))
		put_rights(txn, host, paths);
}

static bool
came_through(struct slice command, uint64_t host)
{
	struct command c;

	return command.len != 0 && command_decode(command, &c) == 0 && c.stamp.host == host;
}

bool
departed_needs_bar(struct store_txn *txn, uint64_t host)
{
	if (!is_enabled(txn))
		return false;
	for (struct tree_rollout r = {0}; tree_rollout_next_open(txn, r.id, &r);) {
		if (came_through(tree_rollout_author(txn, r.id), host))
			return true;
	}
	for (struct tree_proposal p = {0}; tree_proposal_next(txn, p.id, &p);) {
		if (came_through(tree_proposed(txn, p.id), host))
			return true;
	}
	return false;
}

void
departed_prune(struct store_txn *txn)
{
	struct tree_member member;
	struct slice bar;
	struct reader row;

	for (uint64_t host = 0; schema_next(txn, FAMILY_DEPARTED, host, &host, &row);) {
		if (!tree_member_get(txn, host, &member) && !tree_allowed_get(txn, host, &bar))
			schema_del(txn, FAMILY_DEPARTED, host, 0);
	}
}

struct host_bar
departed_lift_bar(struct store_txn *txn, uint64_t host)
{
	struct host_bar bar = {.host = host};
	uint8_t copy[LIMIT_ALLOWED];
	struct tree_member member;
	struct slice text;
	struct reader row;

	if (tree_member_get(txn, host, &member) || !tree_allowed_get(txn, host, &text) ||
	    !schema_get(txn, FAMILY_DEPARTED, host, 0, &row))
		return (struct host_bar){0};
	(void)reader_u8(&row);
	assert(text.len <= sizeof(bar.text) && reader_left(&row) <= sizeof(copy));
	bar.len = slice_copy(bar.text, text).len;
	tree_allowed_put(txn, host, slice_copy(copy, reader_rest(&row)));
	return bar;
}

void
departed_restore_bar(struct store_txn *txn, const struct host_bar *bar)
{
	if (bar->host != 0)
		tree_allowed_put(txn, bar->host, slice_of(bar->text, bar->len));
}
