/*
 * draft_merge.c: what others have changed since comes into the draft, by diff3(1).
 */
#include "config.h"

#include "govhistory/draft.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "command/command.h"

/* One file of the draft, and what it was in the tree, then and now. */
struct three {
	char mine[PATH_MAX], then[PATH_MAX], now[PATH_MAX];
};

static bool
name_them(const struct tree_draft *d, uint64_t now, const char *path, struct three *ret)
{
	int a = snprintf(ret->mine, PATH_MAX, "%s%s", d->top, path + strlen(d->place.rel));
	int b = snprintf(ret->then, PATH_MAX, "%s/.gov/rev/%" PRIu64 "/%s", d->place.mount,
	    d->since, path);
	int c = snprintf(ret->now, PATH_MAX, "%s/.gov/rev/%" PRIu64 "/%s", d->place.mount,
	    now, path);

	return a < PATH_MAX && b < PATH_MAX && c < PATH_MAX;
}

/* Between then and now.  Both may be merged with a third if they are files, and what was
 * read is in the tree: revisions don't change. */
static bool
has_changed_since(const struct tree_draft *d, uint64_t now, const char *path, bool *ret_files)
{
	struct stat a = {0}, b = {0};
	struct buf was, is;
	bool ret;
	int err;

	buf_init(&was, LIMIT_FILE_MAX);
	buf_init(&is, LIMIT_FILE_MAX);
	err = draft_read(d, d->since, path, &a, &was);
	ret = err != draft_read(d, now, path, &b, &is) ||
	    (a.st_mode & S_IFMT) != (b.st_mode & S_IFMT) ||
	    !slice_eq(buf_slice(&was), buf_slice(&is));
	*ret_files = S_ISREG(a.st_mode) && S_ISREG(b.st_mode);
	buf_fini(&was);
	buf_fini(&is);
	return ret;
}

/* 0: both are in the file now; 1: so they are, with marks where they meet. */
static int
merge_file(const struct three *t)
{
	const char *const argv[] = {"sh", "-c",
	    "diff3 -m -L mine -L before -L theirs -- \"$1\" \"$2\" \"$3\" > \"$1.merged\"\n"
	    "status=$?\n"
	    "[ $status -gt 1 ] || cat \"$1.merged\" > \"$1\"\n"
	    "rm -f \"$1.merged\"; exit $status", "sh", t->mine, t->then, t->now, NULL};

	return gov_run(NULL, argv);
}

int
draft_merge(struct tree_draft *d, struct slice changes, uint64_t now, bool try)
{
	struct apply_item i;
	struct reader r;
	struct three t;
	char path[LIMIT_PATH + 1];
	int code = EXIT_OK, status;
	bool files;

	for (reader_init(&r, changes); apply_next(&r, &i) > 0;) {
		snprintf(path, sizeof(path), "%.*s", (int)i.path.len, (const char *)i.path.ptr);
		if (i.what == APPLY_ATTR || i.what == APPLY_DIR ||
		    !name_them(d, now, path, &t) || !has_changed_since(d, now, path, &files))
			continue;
		status = try && files && i.what == APPLY_FILE ? merge_file(&t) : 2;
		if (status == 0)
			continue;
		code = EXIT_CONFLICT;
		if (!try)
			gov_fail("%s: conflict: another writer has also changed this file", path);
		else
			gov_fail("%s: %s", path, status == 1 ? "merge conflict: both sides changed "
			    "the same lines; see the conflict markers" :
			    "the two versions cannot be merged automatically");
	}
	return code;
}
