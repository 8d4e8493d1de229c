/*
 * window.c: the newest entries, as many bytes as the tree has.
 */
#include "config.h"

#include "engine/window.h"

#include "tree/tree.h"

static uint64_t window_part(struct store *);

void
window_entry(struct window *w, struct group *group, struct store *store,
    uint64_t index, size_t len)
{
	w->bytes += len;
	if (w->bytes < LIMIT_LOG_MEMORY / WINDOW_MARKS || w->bytes < window_part(store))
		return;
	w->bytes = 0;
	if (group != NULL)
		window_forget(w, group);
	w->marks[w->n++ % WINDOW_MARKS] = index;
}

void
window_forget(const struct window *w, struct group *group)
{
	if (w->n >= WINDOW_MARKS)
		group_forget(group, w->marks[w->n % WINDOW_MARKS]);
}

static uint64_t
window_part(struct store *store)
{
	struct store_txn *txn = store_begin(store, STORE_READ);
	struct tree_meta meta = {0};

	(void)tree_meta_get(txn, &meta);
	store_abort(txn);
	return meta.bytes / WINDOW_MARKS;
}
