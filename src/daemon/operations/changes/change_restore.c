/*
 * change_restore.c: compiles "restore" and "undelete", and answers "previous".
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>

#include "base/json.h"
#include "base/rollout_link.h"
#include "batch/batch.h"
#include "operations/changes/change.h"
#include "operations/history/history.h"
#include "past/past.h"
#include "tree/rollouts.h"


/* The caller must be able to search the parent directories that still exist. */
static int
get_reachable_path(const struct compilation *c, json_t *o, char ret[LIMIT_PATH])
{
	const struct tree_user user = sight_user(c->who);
	int err = change_get_path(c, o, "path", ret);
	struct slice rest = slice_str(ret);
	struct attr a;
	bool exists = tree_node_get(c->txn, TREE_ROOT, &a);

	while (err == 0 && exists && S_ISDIR(a.mode) && rest.len != 0) {
		if (!tree_permits(c->txn, &a, &user, X_OK))
			return -EACCES;
		exists = tree_lookup(c->txn, a.ino, path_next(&rest), &a);
	}
	return err;
}

static int
find_last_change(const struct compilation *c, const char *path, const json_t *request,
    struct last_change *ret)
{
	*ret = past_last_change(c->txn, slice_str(path), change_flag(request, "content_only"));
	if (ret->overlap == 0)
		return 0;
	json_set_path(c->reply, "path", slice_str(path));
	return ctl_refuse(c->reply, -EBUSY, "the last change (revision %" PRIu64 ") overlaps with "
	    "another one (revision %" PRIu64 "); restore its files by name, or undo both with "
	    "'--to %" PRIu64 "'", ret->rev, ret->overlap, ret->before);
}

int
query_previous(struct query *q, struct slice *ret_bytes)
{
	const struct compilation c = {.txn = q->txn, .who = &q->caller, .reply = q->reply};
	char path[LIMIT_PATH];
	struct last_change last;
	int err = get_reachable_path(&c, q->request, path);

	if (err != 0)
		return err;
	err = find_last_change(&c, path, q->request, &last);
	json_set_number(q->reply, "to", last.before);
	json_set_number(q->reply, "last", last.rev);
	return err;
}

/* Rollouts below feature level 9 replace the file by a symlink, which would now dangle. */
static uint64_t
before_rollout_links(struct store_txn *txn, const char *path, uint64_t rev)
{
	struct attr a;

	while (rev != 0 && past_has(txn, rev)) {
		past_look(txn, rev);
		if (!tree_node_get(txn, tree_lookup_path(txn, slice_str(path)), &a) ||
		    !S_ISLNK(a.mode) || !is_rollout_target(tree_content(txn, a.ino)))
			break;
		past_look(txn, 0);
		rev = a.rev - 1;
	}
	past_look(txn, 0);
	return rev;
}

static int
add_restored_path(struct compilation *c, const json_t *request, json_t *one, struct buf *paths)
{
	uint64_t rev = change_number(one, "to", change_number(request, "to", 0));
	char path[LIMIT_PATH];
	json_t *restored;
	int err;

	err = get_reachable_path(c, one, path);
	if (err != 0)
		return err;
	if (!change_flag(request, "shallow") &&
	    explain_partition(c->txn, slice_str(path), c->reply))
		return -EXDEV;
	/* Even if the tree needs no change, the rollout's hosts would keep the new version. */
	if (rollout_holds(c->txn, tree_lookup_path(c->txn, slice_str(path)))) {
		json_set_path(c->reply, "path", slice_str(path));
		return ctl_refuse_as(c->reply, REFUSAL_rollout_in_progress);
	}
	if (rev == 0) {
		struct last_change last;

		err = find_last_change(c, path, request, &last);
		if (err != 0)
			return err;
		rev = before_rollout_links(c->txn, path, last.before);
	}
	if (rev == 0) {
		json_set_path(c->reply, "path", slice_str(path));
		return ctl_refuse(c->reply, -ENOENT,
		    "no earlier version exists in the retained history");
	}
	if (!change_flag(request, "shallow"))
		change_name_leftovers(c, path, rev);
	if (c->base != CHANGE_ANY_REV)
		restore_add(paths, c->base, slice_str(path));
	restore_add(paths, rev, slice_str(path));
	restored = json_pack("{s:I}", "to", (json_int_t)rev);
	json_set_path(restored, "path", slice_str(path));
	json_array_append_new(json_object_get(c->reply, "restored"), restored);
	return buf_error(paths) != 0 ? -E2BIG : 0;
}

struct survey {
	struct compilation *c;
	uint64_t existing; /* the last node seen that exists; it stands in for new directories */
	int err;
};

static void
observe_access(void *arg, const struct access *old, const struct access *wanted, uint64_t node,
    enum restore_effect effect)
{
	struct survey *s = arg;

	if (node < BATCH_UNUSED_INO)
		s->existing = node;
	if (s->err == 0)
		s->err = access_compare(s->c, wanted, s->existing, effect);
	if (effect == RESTORE_CREATES)
		access_compare_recreated(s->c, old, wanted);
}

/* The state machine reports a plan that fails. */
static int
plan_restore(struct compilation *c, uint32_t flags, bool as_items)
{
	struct buf paths = c->data;
	struct command restore = {.kind = COMMAND_restore, .flags = flags,
	    .data = buf_slice(&paths)};
	struct survey survey = {.c = c};
	const char *why = NULL;
	int err;

	principal_stamp(c->who, c->meta.level, &restore.stamp);
	if (restore_survey(c->txn, &restore, observe_access, &survey) != 0) {
		json_object_clear(c->regaining);
		json_object_clear(c->new_readers);
		json_object_clear(c->disowned);
	}
	if (survey.err != 0 || !as_items)
		return survey.err;
	buf_init(&c->data, paths.max);
	err = restore_as_items(c->txn, &restore, &c->data, &why);
	buf_fini(&paths);
	c->base = c->meta.rev;
	return why != NULL ? ctl_refuse(c->reply, err, "%s", why) : err;
}

int
change_compile_restore(struct compilation *c, json_t *request, bool as_items, uint32_t *flags)
{
	const json_t *list = json_object_get(request, "paths");
	int err = 0;

	if (json_array_size(list) > LIMIT_BATCHED)
		return -E2BIG;
	c->base = change_number(request, "if_rev", c->base);
	if (c->base != CHANGE_ANY_REV && c->meta.level < LEVEL_RESTORE_EXPECT)
		return ctl_refuse_as(c->reply, REFUSAL_upgrade_needed);
	*flags |= (c->base != CHANGE_ANY_REV ? RESTORE_EXPECT : 0) |
	    (c->content_only ? RESTORE_CONTENT : 0) |
	    (change_flag(request, "shallow") ? RESTORE_ALONE : 0);
	json_object_set_new(c->reply, "restored", json_array());
	if (json_array_size(list) == 0)
		err = add_restored_path(c, request, request, &c->data);
	for (size_t i = 0; err == 0 && i < json_array_size(list); i++)
		err = add_restored_path(c, request, json_array_get(list, i), &c->data);
	if (err == 0)
		err = plan_restore(c, *flags, as_items);
	if (err != 0) {
		json_object_del(c->reply, "restored");
		json_object_del(c->reply, "skipped");
	}
	return err;
}
