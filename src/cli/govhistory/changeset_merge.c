/*
 * changeset_merge.c: merges a change set or a proposal with later changes to the same files.
 */
#include "config.h"

#include "changes/rebase.h"
#include "govhistory/changeset.h"

static void
print_conflict(void *arg, const char *path, const char *text, bool has_markers)
{
	gov_fail("%s: %s", path, text);
}

int
items_rebase(struct slice items, const struct tree_snapshot *from, uint64_t to, bool merge,
    struct buf *ret)
{
	const struct tree_snapshot then = {from->place, .rev = from->rev};
	const struct tree_snapshot now = {from->place, .rev = to};
	const struct rebase rebase = {.then = snapshot_origin(&then), .now = snapshot_origin(&now),
	    .merges = merge, .on_conflict = print_conflict};
	int n_conflicts = rebase_items(&rebase, items, ret);

	if (n_conflicts < 0)
		return gov_complain(EXIT_CONFLICT, REBASE_PRECONDITION_TEXT);
	if (buf_error(ret) != 0)
		return changeset_too_large("the merged files");
	return n_conflicts > 0 ? EXIT_CONFLICT : EXIT_OK;
}
