/*
 * xdiff.c: see xdiff.h.
 */
#include "config.h"

#include "changes/xdiff.h"

#include <errno.h>
#include <git2.h>
#include <pthread.h>

#include "base/library.h"

#define FUNCTIONS(F) \
	F(git_libgit2_init) F(git_diff_buffers) F(git_merge_file) F(git_merge_file_result_free)

static struct {
	FUNCTIONS(LIBRARY_FIELD)
	bool ready;
} lib;

struct hunk_sink {
	xdiff_hunk_fn *add;
	void *arg;
};

static void
load_libgit2(void)
{
#ifdef LINK_LIBGIT2 /* the binary archive: each distribution has another soname */
#define BIND(name) lib.name = name;
	FUNCTIONS(BIND)
	lib.ready = lib.git_libgit2_init() > 0;
#else
	const struct library_symbol symbols[] = {FUNCTIONS(LIBRARY_SYMBOL) {NULL, NULL}};

	lib.ready = library_load("libgit2.so." LIBGIT2_SOVERSION, symbols) &&
	    lib.git_libgit2_init() > 0;
#endif
}

static bool
have_libgit2(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, load_libgit2);
	return lib.ready;
}

/* Lines count from 1, and an empty range names the line before it. */
static int
on_git_hunk(const git_diff_delta *delta, const git_diff_hunk *h, void *arg)
{
	const struct hunk_sink *sink = arg;
	const struct hunk hunk = {
	    .from = (size_t)h->old_start - (h->old_lines > 0), .n = (size_t)h->old_lines,
	    .to = (size_t)h->new_start - (h->new_lines > 0), .m = (size_t)h->new_lines};

	sink->add(sink->arg, &hunk);
	return 0;
}

int
xdiff_compare(struct slice old, struct slice now, xdiff_hunk_fn *add, void *arg)
{
	const git_diff_options options = {.version = GIT_DIFF_OPTIONS_VERSION,
	    .flags = GIT_DIFF_FORCE_TEXT};
	struct hunk_sink sink = {add, arg};

	if (!have_libgit2())
		return -ELIBACC;
	return lib.git_diff_buffers(old.ptr, old.len, NULL, now.ptr, now.len, NULL, &options, NULL,
	    NULL, on_git_hunk, NULL, &sink) == 0 ? 0 : -ENOMEM;
}

static git_merge_file_input
merge_input(struct slice text)
{
	return (git_merge_file_input){.version = GIT_MERGE_FILE_INPUT_VERSION,
	    .ptr = text.len != 0 ? text.ptr : "", .size = text.len};
}

int
xdiff_merge(struct slice ancestor, struct slice mine, struct slice theirs, struct buf *ret)
{
	const git_merge_file_input in[] = {merge_input(ancestor), merge_input(mine),
	    merge_input(theirs)};
	const git_merge_file_options options = {.version = GIT_MERGE_FILE_OPTIONS_VERSION,
	    .ancestor_label = "before", .our_label = "mine", .their_label = "theirs",
	    .flags = GIT_MERGE_FILE_STYLE_DIFF3};
	git_merge_file_result result;
	bool conflicts;

	if (!lines_are_text(ancestor) || !lines_are_text(mine) || !lines_are_text(theirs))
		return -EILSEQ;
	if (!have_libgit2())
		return -ELIBACC;
	if (lib.git_merge_file(&result, &in[0], &in[1], &in[2], &options) != 0)
		return -ENOMEM;
	buf_raw(ret, result.ptr, result.len);
	conflicts = !result.automergeable;
	lib.git_merge_file_result_free(&result);
	return buf_error(ret) != 0 ? -EFBIG : conflicts;
}
