/*
 * changeset_merge.c: merges a change set or a proposal with later changes to the same files.
 */
#include "config.h"

#include <errno.h>

#include "changes/xdiff.h"
#include "govhistory/changeset.h"

struct file_version {
	uint32_t mode;
	struct buf content;
	bool known;
};

static void
read_file_version(const struct gov_place *place, uint64_t rev, const char *path,
    struct file_version *ret)
{
	const struct tree_snapshot snapshot = {place, .rev = rev};
	int err;

	ret->mode = 0;
	buf_init(&ret->content, LIMIT_FILE_MAX);
	err = snapshot_origin(&snapshot).read(&snapshot, path, &ret->mode, &ret->content);
	ret->known = err == 0 || err == -ENOENT;
}

/* Returns the explanation of a conflict, or NULL. */
static const char *
merge_versions(struct apply_item *item, const struct file_version *then,
    const struct file_version *now, struct buf *merged)
{
	int status = -EILSEQ;

	if (item->what == APPLY_FILE && then->known && now->known && S_ISREG(then->mode) &&
	    S_ISREG(now->mode))
		status = xdiff_merge(buf_slice(&then->content), item->content,
		    buf_slice(&now->content), merged);
	if (status < 0)
		return status == -ELIBACC ? "cannot load libgit2 to merge the file; install it" :
		    "the two versions cannot be merged automatically";
	item->content = buf_slice(merged);
	return status == 0 ? NULL : "merge conflict: both sides changed the same lines";
}

static bool
rebase_item(struct apply_item item, const struct tree_snapshot *from, uint64_t to, bool merge,
    struct buf *ret)
{
	char path[LIMIT_PATH + 1] = "";
	const char *conflict = NULL;
	struct file_version then, now;
	struct buf merged;

	(void)slice_copy(path, item.path);
	read_file_version(from->place, from->rev, path, &then);
	read_file_version(from->place, to, path, &now);
	buf_init(&merged, LIMIT_FILE_MAX);
	if (!then.known || !now.known || ((then.mode ^ now.mode) & S_IFMT) != 0 ||
	    !slice_eq(buf_slice(&then.content), buf_slice(&now.content)))
		conflict = merge ? merge_versions(&item, &then, &now, &merged) :
		    "conflict: another writer has also changed this file";
	if (conflict != NULL)
		gov_fail("%s: %s", path, conflict);
	apply_add(ret, &item);
	buf_fini(&merged);
	buf_fini(&then.content);
	buf_fini(&now.content);
	return conflict == NULL;
}

int
items_rebase(struct slice items, const struct tree_snapshot *from, uint64_t to, bool merge,
    struct buf *ret)
{
	struct apply_item item;
	struct reader r;
	int code = EXIT_OK;

	for (reader_init(&r, items); apply_next(&r, &item) > 0;) {
		if (item.what == APPLY_UNCHANGED) /* the precondition would be lost */
			return gov_complain(EXIT_CONFLICT,
			    "a change with preconditions cannot be merged");
		if (item.what == APPLY_ATTR || item.what == APPLY_DIR || item.what == APPLY_MTIME)
			apply_add(ret, &item);
		else if (!rebase_item(item, from, to, merge, ret))
			code = EXIT_CONFLICT;
	}
	return buf_error(ret) == 0 ? code : changeset_too_large("the merged files");
}
