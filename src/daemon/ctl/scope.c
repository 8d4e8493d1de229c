/*
 * scope.c: enforces the scope of a token, so that no handler has to.
 *
 * A request passes scope_admit() before its handler runs, and each command that the handler submits
 * passes scope_check_command().  What a handler finds in the tree is filtered by sight.h.
 */
#include "config.h"

#include <assert.h>
#include <string.h>

#include "base/json.h"
#include "ctl/ctl_internal.h"
#include "protocol/operations.h"
#include "tree/proposals.h"
#include "tree/rollouts.h"
#include "tree/trials.h"

/* Some handlers ignore the key's hexadecimal form, so its text must pass on its own too. */
static bool
covers_argument(const struct scope *scope, json_t *object, const char *key, json_t *reply)
{
	const char *text = json_string_value(json_object_get(object, key));
	char bytes[LIMIT_PATH];
	struct slice path = {bytes, 0};

	if (!history_get_path(object, key, bytes, sizeof(bytes), &path.len))
		return false;
	if (scope_covers(scope, path) && (text == NULL || scope_covers(scope, slice_str(text))))
		return true;
	json_set_path(reply, "path", path);
	return false;
}

/* The target of a symbolic link is only content, until a read follows the link. */
static bool
covers_given_paths(const struct scope *scope, json_t *object, json_t *reply)
{
	static const char *const keys[] = {"path", "from", "hardlink"};

	for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++) {
		if (schema_is_given(schema_find(&schema_Change, keys[i]), object) &&
		    !covers_argument(scope, object, keys[i], reply))
			return false;
	}
	return true;
}

/* A request with neither a path nor a list of paths refers to the whole tree. */
static bool
covers_request(const struct ctl_call *c, json_t *reply)
{
	const char *key = operation_argument(c->operation, "changes") != NULL ? "changes" : "paths";
	const struct scope *scope = &c->caller.scope;
	json_t *list = NULL, *element;
	size_t i;

	/* Its handler finds the paths, and sight.h hides those outside the scope. */
	if (operation_argument(c->operation, "revert") != NULL &&
	    json_object_get(c->request, "revert") != NULL)
		return true;
	if (operation_argument(c->operation, key) != NULL)
		list = json_object_get(c->request, key);
	if (list == NULL && !covers_argument(scope, c->request, "path", reply))
		return false;
	if (operation_argument(c->operation, "restores") != NULL &&
	    schema_is_given(operation_argument(c->operation, "restores"), c->request) &&
	    !covers_argument(scope, c->request, "restores", reply))
		return false;
	json_array_foreach(list, i, element) {
		if (!covers_given_paths(scope, element, reply))
			return false;
	}
	return covers_given_paths(scope, c->request, reply);
}

static bool
is_allowed_dry_run(const struct ctl_call *c)
{
	return c->caller.scope.validates && strcmp(c->operation->name, "apply") == 0 &&
	    json_is_true(json_object_get(c->request, "dry_run"));
}

enum refusal
scope_admit(struct ctl_call *c, json_t *reply)
{
	const struct operation *op = c->operation;
	struct scope *scope = &c->caller.scope;

	if (scope_is_metrics_only(scope)) {
		if (strcmp(op->name, "metrics") == 0)
			scope->paths_len = 0; /* file permissions still select the series */
		else if (strcmp(op->name, "whoami") != 0)
			return REFUSAL_out_of_scope;
	}
	if (op->scope == SCOPE_OWN)
		return REFUSAL_NONE;
	if (op->effect != EFFECT_READS && scope->read_only && !is_allowed_dry_run(c))
		return REFUSAL_read_only_token;
	if (scope->paths_len == 0 || op->scope == SCOPE_BY_HANDLER)
		return REFUSAL_NONE;
	if (op->scope == SCOPE_BY_PATH && covers_request(c, reply))
		return REFUSAL_NONE;
	return REFUSAL_out_of_scope;
}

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

/* A kind of command that is not listed here is refused to every token that has allowed paths. */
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
		if (c->flags & PROPOSE_WITHOUT_ROLLOUT)
			return covers_apply(scope, c->data) && covers_rollout(scope, txn, c->node);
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

enum refusal
scope_check_command(const struct ctl_call *c, const struct command *command)
{
	const bool changes_nothing =
	    command->kind == COMMAND_propose && (command->flags & PROPOSE_DRY_RUN);
	struct store_txn *txn;
	bool covered;

	if (c->operation->scope == SCOPE_OWN) {
		assert(command->kind == COMMAND_credential_put ||
		    command->kind == COMMAND_credential_del);
		return REFUSAL_NONE;
	}
	if (c->caller.scope.read_only && !(changes_nothing && is_allowed_dry_run(c)))
		return REFUSAL_read_only_token;
	txn = store_begin(engine_store(c->ctl->engine), STORE_READ);
	covered = scope_covers_command(&c->caller.scope, txn, command);
	store_abort(txn);
	return covered ? REFUSAL_NONE : REFUSAL_out_of_scope;
}
