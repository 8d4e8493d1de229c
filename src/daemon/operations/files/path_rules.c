/*
 * path_rules.c: the "rules" request, which describes what a write to a path must satisfy.
 */
#include "config.h"

#include <sys/stat.h>

#include "base/clock.h"
#include "base/json.h"
#include "command/deal.h"
#include "operations/history/history.h"
#include "operations/files/read.h"
#include "status/lock_json.h"
#include "status/trial_json.h"
#include "tree/freezes.h"
#include "tree/rules.h"
#include "tree/trials.h"


/* Appends the object to a list of the reply.  A hard link can bring in the rules of a directory
 * that the caller cannot see, whose path is then left out. */
static void
add_with_path(const struct read_cursor *c, const char *list, uint64_t node, json_t *o /* takes */)
{
	const struct query *q = c->query;
	char bytes[LIMIT_PATH];
	struct slice path = SLICE_EMPTY;
	bool is_above;

	(void)tree_node_path(q->txn, node, bytes, sizeof(bytes), &path);
	is_above = key_is_within(slice_of(c->path, c->path_len), path);
	if (is_above || sight_reads(&q->caller, q->txn, 0, node))
		json_set_path(o, "path", path);
	json_array_append_new(json_object_get(q->reply, list), o);
}

static void
add_rule(const struct read_cursor *c, uint64_t node, const char *name, struct slice value)
{
	add_with_path(c, "rules", node,
	    json_pack("{s:s, s:o}", "rule", name, "value", json_of_text(value)));
}

/* file: the name that validators are matched against; empty for a directory. */
static void
add_directory_rules(const struct read_cursor *c, uint64_t dir, struct slice file)
{
	const struct query *q = c->query;
	const json_int_t now_s = (json_int_t)(q->now_ns / NS_PER_S);
	struct slice value, check;

	for (enum rule_kind kind = 0; kind < N_RULES; kind++) {
		if (!tree_rule(q->txn, dir, kind, &value))
			continue;
		int64_t left_s = kind == RULE_FREEZE ? rule_frozen_for(value, now_s) : 0;

		add_rule(c, dir, rule_names[kind], value);
		if (left_s > 0)
			add_with_path(c, "freezes", dir,
			    json_pack("{s:b, s:I}", "window", true, "until_s", now_s + left_s));
		while (kind == RULE_CHECK && file.len > 0 && rule_next_check(&value, file, &check))
			json_array_append_new(json_object_get(q->reply, "validators"),
			    json_of_text(check));
	}
}

static void
add_guards(const struct read_cursor *c)
{
	struct store_txn *txn = c->query->txn;
	struct slice rest = read_path(c), name, value;
	struct attr node = {.ino = TREE_ROOT};

	do {
		if (tree_xattr_get(txn, node.ino, slice_str("gov.guard"), &value))
			add_rule(c, node.ino, "gov.guard", value);
		name = path_next(&rest);
	} while (name.len > 0 && tree_lookup(txn, node.ino, name, &node));
}

static void
allow_if(const struct query *q, const char *action, bool condition)
{
	if (condition && !q->caller.scope.read_only)
		json_array_append_new(json_object_get(q->reply, "allowed"), json_string(action));
}

static bool
is_owner(const struct principal *who, const struct attr *node)
{
	return who->privileged || who->uid == node->uid;
}

static bool
may_remove(const struct read_cursor *c)
{
	const struct query *q = c->query;
	const char *slash = memrchr(c->path, '/', c->path_len);
	const uint64_t parent = slash == NULL ? TREE_ROOT :
	    tree_lookup_path(q->txn, slice_of(c->path, (size_t)(slash - c->path)));
	struct attr dir;

	if (c->path_len == 0 || !tree_node_get(q->txn, parent, &dir))
		return false;
	return sight_may(&q->caller, q->txn, &dir, W_OK | X_OK) && (!(dir.mode & S_ISVTX) ||
	    is_owner(&q->caller, &dir) || is_owner(&q->caller, &c->node));
}

/* Only a forecast for user interfaces: the state machine decides when the action is submitted. */
static void
add_allowed(const struct read_cursor *c)
{
	const struct query *q = c->query;
	const bool owns = is_owner(&q->caller, &c->node);

	allow_if(q, "remove", may_remove(c));
	allow_if(q, "set_mode", owns && c->path_len > 0);
	allow_if(q, "set_owner", q->caller.privileged && c->path_len > 0);
	allow_if(q, "set_rules", owns && c->path_len > 0 && S_ISDIR(c->node.mode) &&
	    tree_host_may_rule(q->txn, q->caller.host));
	allow_if(q, "freeze", !S_ISLNK(c->node.mode) && (owns || q->caller.is_operator));
	allow_if(q, "break_lock", owns || q->caller.is_operator);
}

static void
describe_rules(const struct read_cursor *c, struct slice file)
{
	const struct query *q = c->query;
	const struct stamp overriding = {.uid = q->caller.uid, .privileged = q->caller.privileged,
	    .host = q->caller.host, .author.message = slice_str(RULES_GLASS "any reason")};
	struct tree_freeze freeze;
	struct ruled ruled = {0};
	struct ruling ruling;

	if (S_ISDIR(c->node.mode))
		tree_ruled_in(q->txn, c->node.ino, &ruled);
	else
		tree_ruled_above(q->txn, c->node.ino, &ruled);
	for (unsigned i = 0; i < ruled.n; i++)
		add_directory_rules(c, ruled.dirs[i], file);
	add_guards(c);
	if (tree_frozen(q->txn, c->node.ino, q->now_ns, &freeze))
		add_with_path(c, "freezes", freeze.node, json_pack("{s:b, s:I, s:o, s:I, s:o}",
		    "window", false, "until_s", (json_int_t)(freeze.until_ns / NS_PER_S),
		    "by", json_of_text(slice_str(freeze.by)), "uid", (json_int_t)freeze.uid,
		    "why", json_of_text(slice_str(freeze.why))));
	tree_ruling(q->txn, &ruled, &overriding, q->now_ns, &ruling);
	allow_if(q, "break_glass", ruling.may_break && (ruling.needs > 0 || ruling.frozen));
	json_set_number(q->reply, "approvals", ruling.needs);
	json_object_set_new(q->reply, "frozen",
	    json_boolean(json_array_size(json_object_get(q->reply, "freezes")) > 0));
}

static bool
trial_changes(const struct read_cursor *c, const struct tree_trial *t)
{
	bool found = t->node == c->node.ino;
	struct trial_path changed;
	struct buf room;

	buf_init(&room, 2 * (size_t)LIMIT_FILE_MAX);
	for (uint32_t i = 0; !found && i < t->n_paths; i++) {
		found = tree_trial_path_get(c->query->txn, t->rev, i, &room, &changed) &&
		    slice_eq(changed.path, read_path(c));
	}
	buf_fini(&room);
	return found;
}

/* The status report names only the paths that every user can read. */
static void
add_trials(const struct read_cursor *c)
{
	const struct query *q = c->query;
	struct tree_trial t = {0};

	if (!sight_reads(&q->caller, q->txn, 0, c->node.ino))
		return;
	while (tree_trial_next(q->txn, t.rev, &t)) {
		if (t.state == TRIAL_OPEN && trial_changes(c, &t))
			add_with_path(c, "trials", t.node,
			    monitor_trial_json(q->txn, &t, q->now_ns));
	}
}

/* The status report omits the locks of private paths too. */
static void
add_lock(struct read_cursor *c)
{
	json_t *lock = read_allowed(c) ? monitor_lock_json(c->query->txn, c->node.ino) : NULL;

	if (lock == NULL)
		return;
	json_set_path(lock, "path", read_path(c));
	json_object_set_new(c->query->reply, "lock", lock);
}

/* For a path that does not exist, the cursor stays on the nearest directory that does. */
int
query_rules(struct query *q, struct slice *ret_bytes)
{
	struct read_cursor c = {.may_begin_above = true};
	struct slice rest, name, file = SLICE_EMPTY;
	char asked[LIMIT_PATH];
	int err = json_object_get(q->request, "at") != NULL ? -EINVAL : read_begin(&c, q);

	if (err != 0 && err != -ENOENT)
		return err;
	rest = read_path(&c);
	if (err != 0 && history_get_path(q->request, "path", asked, sizeof(asked), &rest.len))
		rest.ptr = asked;
	json_object_update_new(q->reply, json_pack("{s:[], s:[], s:[], s:[], s:[], s:b}", "rules",
	    "validators", "freezes", "trials", "allowed", "writable", !q->caller.scope.read_only &&
	    scope_covers(&q->caller.scope, rest) && sight_may(&q->caller, q->txn, &c.node, W_OK)));
	while ((err != 0 || !S_ISDIR(c.node.mode)) && (name = path_next(&rest)).len != 0)
		file = name;
	describe_rules(&c, file);
	if (err != 0)
		return 0;
	add_trials(&c);
	if (read_in_scope(&c))
		add_allowed(&c);
	add_lock(&c);
	return 0;
}
