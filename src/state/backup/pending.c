/*
 * pending.c: see pending.h.  The paths are visited in the order of machine/withdraw.c, so a
 * directory is removed after its entries, and returns before them.
 */
#include "config.h"

#include "backup/pending.h"

#include <sys/stat.h>

#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#include "base/idmap.h"
#include "machine/trial.h"
#include "tree/name_map.h"

struct pending {
	struct pending_path *all;
	struct name_map removed;   /* by directory and name */
	struct name_map returning; /* by path */
	struct idmap first_child;  /* by existing directory: a list of returning paths */
	struct idmap changed;	   /* by inode */
};

/* A directory stays if somebody else has put a file into it. */
static bool
becomes_empty(const struct pending *all, struct store_txn *txn, uint64_t dir)
{
	struct slice name = SLICE_EMPTY;
	struct tree_name entry;

	while (tree_name_next(txn, dir, name, &name, &entry)) {
		if (!pending_removes(all, dir, name))
			return false;
	}
	return true;
}

static void
add_returning(struct pending *all, struct pending_path *p, uint64_t dir)
{
	const size_t dir_len = (size_t)((const char *)p->name.ptr - p->path);
	struct pending_path *parent = dir_len == 0 ? NULL :
	    name_map_find(&all->returning, 0, slice_of(p->path, dir_len - 1));

	if (name_map_find(&all->returning, 0, slice_str(p->path)) != NULL)
		return;
	if (dir != 0 && (p->next = idmap_find(&all->first_child, dir)) != NULL)
		idmap_remove(&all->first_child, dir);
	if (dir != 0)
		idmap_add(&all->first_child, dir, p);
	else if (parent != NULL && S_ISDIR(parent->was.mode))
		LL_PREPEND(parent->children, p);
	name_map_put(&all->returning, 0, slice_str(p->path), p);
}

static bool
add_path(struct pending *all, struct store_txn *txn, const struct tree_trial *t, uint32_t idx,
    struct buf *scratch)
{
	struct pending_path *p;
	struct trial_path old;
	struct trial_spot at;

	if (!tree_trial_path_get(txn, t->rev, idx, scratch, &old) ||
	    !withdraw_would_change(txn, t, idx, &old, &at))
		return true;
	assert(at.name.len != 0 && at.name.len <= old.path.len);
	p = calloc(1, sizeof(*p) + old.path.len + 1);
	if (p == NULL)
		return false;
	*p = (struct pending_path){.rev = t->rev, .idx = idx, .was = old.was, .older = all->all};
	all->all = p;
	(void)slice_copy(p->path, old.path);
	p->name = slice_of(p->path + old.path.len - at.name.len, at.name.len);
	if (at.attr.ino == old.was.ino) {
		if (pending_change(all, at.attr.ino) == NULL)
			idmap_add(&all->changed, at.attr.ino, p);
		return true;
	}
	if (S_ISDIR(at.attr.mode) && !becomes_empty(all, txn, at.attr.ino))
		return true;
	if (at.attr.ino != 0)
		name_map_put(&all->removed, at.dir, p->name, p);
	if (old.was.ino != 0)
		add_returning(all, p, at.dir);
	return true;
}

struct pending *
pending_read(struct store_txn *txn)
{
	struct pending *all = calloc(1, sizeof(*all));
	struct tree_trial open[LIMIT_TRIALS], t = {0};
	bool has_memory = all != NULL;
	struct buf scratch;
	unsigned n = 0;

	while (n < LIMIT_TRIALS && tree_trial_next(txn, t.rev, &t)) {
		if (t.state == TRIAL_OPEN)
			open[n++] = t;
	}
	buf_init(&scratch, SIZE_MAX);
	while (n-- > 0) {
		for (uint32_t i = open[n].n_paths; has_memory && i > 0; i--)
			has_memory = add_path(all, txn, &open[n], i - 1, &scratch);
	}
	buf_fini(&scratch);
	if (!has_memory)
		pending_free(all);
	return has_memory ? all : NULL;
}

void
pending_free(struct pending *all)
{
	if (all == NULL)
		return;
	name_map_fini(&all->removed);
	name_map_fini(&all->returning);
	idmap_fini(&all->first_child);
	idmap_fini(&all->changed);
	for (struct pending_path *p; (p = all->all) != NULL; free(p))
		all->all = p->older;
	free(all);
}

bool
pending_removes(const struct pending *all, uint64_t dir, struct slice name)
{
	return name_map_find(&all->removed, dir, name) != NULL;
}

const struct pending_path *
pending_change(const struct pending *all, uint64_t ino)
{
	return idmap_find(&all->changed, ino);
}

static int
compare_names(const struct pending_path *a, const struct pending_path *b)
{
	return slice_cmp(a->name, b->name);
}

struct pending_path *
pending_returning(const struct pending *all, uint64_t dir, const struct pending_path *parent)
{
	struct pending_path *list;

	assert((dir == 0) == (parent != NULL));
	list = dir != 0 ? idmap_find(&all->first_child, dir) : parent->children;
	LL_SORT(list, compare_names);
	return list;
}
