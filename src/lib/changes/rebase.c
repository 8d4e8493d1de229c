/*
 * rebase.c: see rebase.h.
 */
#include "config.h"

#include "changes/rebase.h"

#include <sys/stat.h>

#include <errno.h>

#include "changes/xdiff.h"

struct file_version {
	uint32_t mode; /* 0: the path does not exist */
	struct buf content;
	bool known;
};

static void
read_file_version(const struct items_origin *origin, const char *path, struct file_version *ret)
{
	int err;

	ret->mode = 0;
	buf_init(&ret->content, LIMIT_FILE_MAX);
	err = origin->read(origin->arg, path, &ret->mode, &ret->content);
	ret->known = err == 0 || err == -ENOENT;
}

/* Returns as xdiff_merge(). */
static int
merge_versions(const struct apply_item *item, const struct file_version *then,
    const struct file_version *now, struct buf *ret)
{
	if (item->what != APPLY_FILE || !then->known || !now->known || !S_ISREG(then->mode) ||
	    !S_ISREG(now->mode))
		return -EILSEQ;
	return xdiff_merge(buf_slice(&then->content), item->content, buf_slice(&now->content), ret);
}

static const char *
explain_conflict(int status)
{
	if (status > 0)
		return "merge conflict: both sides changed the same lines";
	if (status == -ESTALE)
		return "conflict: another writer has also changed this file";
	if (status == -ELIBACC)
		return "cannot load libgit2 to merge the file; install it";
	return "the two versions cannot be merged automatically";
}

/* Returns false for a conflict. */
static bool
rebase_item(const struct rebase *r, struct apply_item item, struct buf *ret)
{
	char path[LIMIT_PATH + 1] = "";
	struct file_version then, now;
	struct buf merged;
	int status = 0;

	(void)slice_copy(path, item.path);
	read_file_version(&r->then, path, &then);
	read_file_version(&r->now, path, &now);
	buf_init(&merged, LIMIT_FILE_MAX);
	if (!then.known || !now.known || ((then.mode ^ now.mode) & S_IFMT) != 0 ||
	    !slice_eq(buf_slice(&then.content), buf_slice(&now.content))) {
		status = r->merges ? merge_versions(&item, &then, &now, &merged) : -ESTALE;
		if (status >= 0)
			item.content = buf_slice(&merged);
	}
	if (status != 0)
		r->on_conflict(r->arg, path, explain_conflict(status), status > 0);
	apply_add(ret, &item);
	buf_fini(&merged);
	buf_fini(&then.content);
	buf_fini(&now.content);
	return status == 0;
}

int
rebase_items(const struct rebase *rebase, struct slice items, struct buf *ret)
{
	struct apply_item item;
	struct reader r;
	int n_conflicts = 0;

	for (reader_init(&r, items); apply_next(&r, &item) > 0;) {
		if (item.what == APPLY_UNCHANGED)
			return -ENOTSUP;
		if (item.what == APPLY_ATTR || item.what == APPLY_DIR || item.what == APPLY_MTIME)
			apply_add(ret, &item);
		else if (!rebase_item(rebase, item, ret))
			n_conflicts++;
	}
	return n_conflicts;
}
