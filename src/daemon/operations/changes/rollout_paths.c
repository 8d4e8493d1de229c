/*
 * rollout_paths.c: see rollout_paths.h.
 *
 * To see a rollout, a caller needs to read only the nodes that exist before and after it.  Each
 * new or deleted node is therefore checked here, by its own mode and ACL.
 */
#include "config.h"

#include "operations/changes/rollout_paths.h"

#include <sys/stat.h>

#include "base/json.h"
#include "changes/unified_json.h"
#include "ctl/sight.h"
#include "operations/files/read.h"
#include "past/past.h"
#include "tree/rollouts.h"
#include "tree/shadow.h"

static bool
sees_changed_name(const struct principal *caller, struct store_txn *txn,
    const struct shadow_path *p)
{
	const struct shadow_node *old = &p->sides[SHADOW_OLD], *now = &p->sides[SHADOW_NEW];

	return old->dir == now->dir ||
	    sight_lists(caller, txn, 0, now->ino != 0 ? now->dir : old->dir, p->name);
}

static bool
reads_both_sides(const struct principal *caller, struct store_txn *txn,
    const struct shadow_path *p)
{
	const uint64_t old = p->sides[SHADOW_OLD].ino, now = p->sides[SHADOW_NEW].ino;

	if (old != 0 && !sight_reads(caller, txn, 0, old))
		return false;
	return now == 0 || sight_reads_staged(caller, txn, now, SLICE_EMPTY);
}

static int
set_path_diff(json_t *file, struct store_txn *txn, const struct shadow_path *p)
{
	const struct shadow_node *old = &p->sides[SHADOW_OLD], *now = &p->sides[SHADOW_NEW];
	const char *path = json_string_value(json_object_get(file, "path"));
	const struct slice before = S_ISREG(old->mode) ? tree_content(txn, old->ino) : SLICE_EMPTY;
	struct slice after;

	tree_view_as(txn, SHADOW_ANY_HOST);
	after = tree_content(txn, now->ino);
	past_look(txn, 0);
	if (S_ISLNK(now->mode)) {
		json_set_path(file, "symlink", after);
		after = SLICE_EMPTY;
	}
	if (slice_eq(before, after))
		return 0;
	return json_object_set_new(file, "diff", unified_json(S_ISREG(old->mode) ? path : NULL,
	    before, S_ISREG(now->mode) ? path : NULL, after)) == 0 ? 0 : -ENOMEM;
}

static json_t *
changed_path_json(const struct shadow_path *p)
{
	const uint32_t old = p->sides[SHADOW_OLD].mode, now = p->sides[SHADOW_NEW].mode;
	json_t *file = json_object();

	json_set_path(file, "path", p->path);
	json_set_text(file, "what", old == 0 ? "created" : now == 0 ? "removed" : "changed");
	json_set_text(file, "type", node_type_name(now != 0 ? now : old));
	if (now != 0 && now != old && !S_ISLNK(now))
		json_object_set_new(file, "mode", json_sprintf("%04o", now & 07777));
	return file;
}

int
rollout_paths_describe(json_t *o, const struct principal *caller, struct store_txn *txn,
    uint64_t id, bool with_diff)
{
	json_t *list = json_array(), *file;
	struct shadow_path p;
	int err = 0;

	for (unsigned i = 0; err == 0 && shadow_path_get(txn, id, i, &p); i++) {
		if (!sees_changed_name(caller, txn, &p))
			continue;
		if (json_array_size(list) == 0)
			json_set_path(o, "path", p.path);
		file = changed_path_json(&p);
		if (with_diff && reads_both_sides(caller, txn, &p))
			err = set_path_diff(file, txn, &p);
		else if (with_diff)
			json_object_set_new(file, "hidden", json_true());
		json_array_append_new(list, file);
	}
	json_object_set_new(o, "files", list);
	return err;
}

bool
rollout_paths_include(const struct principal *caller, struct store_txn *txn, uint64_t id,
    struct slice path)
{
	struct shadow_path p;

	for (unsigned i = 0; shadow_path_get(txn, id, i, &p); i++) {
		if (slice_eq(p.path, path))
			return sees_changed_name(caller, txn, &p);
	}
	return false;
}
