/*
 * reloads.c: see reloads.h.
 */
#include "config.h"

#include "trace/reloads.h"

#include <unistd.h>

#include "tree/tree.h"

/* Two lists for reload_paths_next(). */
struct changed_paths {
	struct buf edited;   /* the node has new content or attributes */
	struct buf replaced; /* created, removed or renamed, which also affects the paths below */
	unsigned n_examined;
};

static void
add_changed_path(struct store_txn *txn, struct changed_paths *paths, enum change_kind kind,
    uint64_t dir, const char *name)
{
	const bool is_edit = kind == CHANGE_CONTENT || kind == CHANGE_ATTR;
	char bytes[LIMIT_PATH];
	struct slice path;

	if (dir == 0 || paths->n_examined == LIMIT_TRACED_PATHS)
		return;
	paths->n_examined++;
	if (tree_name_path(txn, dir, slice_str(name), bytes, sizeof(bytes), &path))
		buf_slice16(is_edit ? &paths->edited : &paths->replaced, path);
}

static void
list_changed_paths(struct store_txn *txn, const struct outcome *o, uint64_t host,
    struct changed_paths *paths)
{
	const bool is_moved = outcome_moves_host(o, host);
	const unsigned n = is_moved ? o->n_ring_changes : o->n_changes;

	for (unsigned i = 0; i < n && paths->n_examined < LIMIT_TRACED_PATHS; i++) {
		const struct change *ch = is_moved ? &o->ring_changes[i] : &o->changes[i];

		if (ch->kind == CHANGE_GRANT || ch->kind == CHANGE_LOCKS)
			continue;
		add_changed_path(txn, paths, ch->kind, ch->dir, ch->name);
		add_changed_path(txn, paths, ch->kind, ch->dir2, ch->name2);
	}
}

static bool
is_reloader_affected(struct store_txn *txn, const struct tree_reloader *r,
    const struct changed_paths *paths)
{
	return reloader_may_any(txn, r, buf_slice(&paths->edited), R_OK) ||
	    reloader_reads_within(txn, r, buf_slice(&paths->replaced));
}

void
reloads_visit(struct engine *engine, const struct outcome *o, reloads_visit_fn *visit, void *arg)
{
	const size_t max_bytes = LIMIT_TRACED_PATHS * (LIMIT_PATH + sizeof(uint16_t));
	struct store_txn *txn = store_begin(engine_store(engine), STORE_READ);
	const uint64_t host = engine_self(engine);
	struct changed_paths paths = {0};
	struct tree_reloader r = {0};
	bool is_found = tree_reloader_next(txn, host, &r);

	buf_init(&paths.edited, max_bytes);
	buf_init(&paths.replaced, max_bytes);
	if (is_found)
		list_changed_paths(txn, o, host, &paths);
	for (; is_found; is_found = tree_reloader_next(txn, host, &r)) {
		if (!r.is_dead && is_reloader_affected(txn, &r, &paths))
			visit(arg, &r);
	}
	buf_fini(&paths.replaced);
	buf_fini(&paths.edited);
	store_abort(txn);
}
