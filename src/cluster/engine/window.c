/*
 * window.c: the newest entries, as many bytes as the tree has.
 */
#include "config.h"

#include "engine/window.h"

#include "tree/tree.h"

void
window_entry(struct window *w, struct group *group, struct store *store,
    uint64_t index, size_t len)
{
	w->bytes += len;
	if (w->bytes < LIMIT_LOG_MEMORY / WINDOW_MARKS ||
	    w->bytes < tree_meta_now(store).bytes / WINDOW_MARKS)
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
