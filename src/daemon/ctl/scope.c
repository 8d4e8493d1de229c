/*
 * scope.c: decides whether a command stays within a token's allowed paths.
 *
 * A kind of command that is not listed here is refused to every token that has allowed paths.
 */
#include "config.h"

#include "ctl/ctl_internal.h"
#include "tree/proposals.h"
#include "tree/rollouts.h"
#include "tree/trials.h"

static bool
covers_node(const struct scope *scope, struct store_txn *txn, uint64_t node)
{
	char bytes[LIMIT_PATH];
	struct slice path;

	return tree_node_path(txn, node, bytes, sizeof(bytes), &path) && scope_covers(scope, path);
}

static bool
covers_name(const struct scope *scope, struct store_txn *txn, uint64_t dir, struct slice name)
{
	char bytes[LIMIT_PATH];
	struct slice path;

	return tree_name_path(txn, dir, name, bytes, sizeof(bytes), &path) &&
	    scope_covers(scope, path);
}

static bool
covers_apply(const struct scope *scope, struct slice data)
{
	struct apply_item item;
	struct reader r;
	int more;

	reader_init(&r, data);
	while ((more = apply_next(&r, &item)) > 0 && scope_covers(scope, item.path) &&
	    ((item.what != APPLY_RENAME && item.what != APPLY_HARDLINK) ||
		scope_covers(scope, item.content)))
		continue;
	return more == 0;
}

static bool
covers_restore(const struct scope *scope, struct slice data)
{
	struct slice path;
	struct reader r;
	uint64_t rev;
	int more;

	reader_init(&r, data);
	while ((more = restore_next(&r, &rev, &path)) > 0 && scope_covers(scope, path))
		continue;
	return more == 0;
}

static bool
covers_proposal(const struct scope *scope, struct store_txn *txn, uint64_t id)
{
	struct command proposed;

	return command_decode(tree_proposed(txn, id), &proposed) == 0 &&
	    covers_apply(scope, proposed.data);
}

static bool
covers_rollout(const struct scope *scope, struct store_txn *txn, uint64_t id)
{
	struct tree_rollout r;
	bool covered = tree_rollout_get(txn, id, &r);

	for (uint32_t i = 0; covered && i < r.n_files; i++)
		covered = covers_node(scope, txn, r.files[i]);
	return covered;
}

bool
scope_is_metrics_only(const struct scope *scope)
{
	return slice_eq(slice_of(scope->paths, scope->paths_len),
	    slice_of(METRICS_SCOPE, sizeof(METRICS_SCOPE)));
}

bool
scope_covers_command(const struct scope *scope, struct store_txn *txn, const struct command *c)
{
	struct tree_trial trial;

	if (scope->paths_len == 0)
		return true;
	switch (c->kind) {
	case COMMAND_apply:
	case COMMAND_trial:
		return covers_apply(scope, c->data);
	case COMMAND_propose:
		return covers_apply(scope, c->data) &&
		    (c->node == 0 || covers_proposal(scope, txn, c->node));
	case COMMAND_review:
		return covers_proposal(scope, txn, c->expect);
	case COMMAND_confirm:
		return tree_trial_get(txn, c->expect, &trial) &&
		    covers_node(scope, txn, trial.node);
	case COMMAND_rollout_promote:
	case COMMAND_rollout_abort:
	case COMMAND_rollout_check:
		return covers_rollout(scope, txn, c->expect);
	case COMMAND_restore:
		return covers_restore(scope, c->data);
	case COMMAND_create:
	case COMMAND_birth:
	case COMMAND_mkdir:
	case COMMAND_symlink:
	case COMMAND_unlink:
	case COMMAND_rmdir:
		return covers_name(scope, txn, c->dir, c->name);
	default:
		return (command_object(c->kind) == ON_NODE || command_object(c->kind) == ON_USE) &&
		    covers_node(scope, txn, c->node);
	}
}
