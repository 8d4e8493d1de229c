/*
 * changeset.c: stages files, and encodes how they differ from the base revision.
 */
#include "config.h"

#include "govhistory/changeset.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "govhistory/submit.h"

int
changeset_fail(const char *object, const char *cause)
{
	return gov_fail("%s: nothing was changed: %s", object, cause);
}

int
changeset_too_large(const char *object)
{
	return gov_fail("%s: the change exceeds %u files or %u MiB, the limit for one commit; "
	    "split it, or use cp(1), which is not atomic", object, LIMIT_BATCHED,
	    LIMIT_FILE_MAX >> 20);
}

int
changeset_join(const char *dir, const char *name, char ret[LIMIT_PATH])
{
	struct slice rest = slice_str(name), part;
	size_t len = (size_t)snprintf(ret, LIMIT_PATH, "%s", dir);

	while ((part = path_next(&rest)).len != 0) {
		if (slice_eq(part, slice_str("..")))
			return changeset_fail(name, "a name must not contain '..'");
		if (part.len > LIMIT_NAME || len + 1 + part.len >= LIMIT_PATH)
			return changeset_fail(name, strerror(ENAMETOOLONG));
		if (!slice_eq(part, slice_str(".")))
			len += (size_t)snprintf(ret + len, LIMIT_PATH - len, "%s%.*s",
			    len != 0 ? "/" : "", (int)part.len, (const char *)part.ptr);
	}
	return EXIT_OK;
}

static void
parent_path(const char *path, char ret[LIMIT_PATH])
{
	const char *slash = strrchr(path, '/');

	snprintf(ret, LIMIT_PATH, "%.*s", slash != NULL ? (int)(slash - path) : 0, path);
}

struct staged_file *
changeset_find(struct changeset *set, const char *path)
{
	struct staged_file *f, *parent;
	struct file_meta old = {0};
	char dir[LIMIT_PATH];
	int err = 0;

	HASH_FIND_STR(set->files, path, f);
	if (f != NULL)
		return f;
	parent_path(path, dir);
	HASH_FIND_STR(set->files, dir, parent);
	if (parent == NULL || S_ISDIR(parent->old.mode))
		err = snapshot_stat(&set->base, path, &old);
	if (err != 0 && err != -ENOENT && err != -ENOTDIR && err != -ELOOP) {
		(void)changeset_fail(path, strerror(-err));
		return NULL;
	}
	f = calloc(1, sizeof(*f) + strlen(path) + 1);
	if (f == NULL)
		exit(gov_fail("out of memory"));
	(void)slice_copy(f->path, slice_str(path));
	f->old = f->now = old;
	buf_init(&f->content, SIZE_MAX);
	HASH_ADD_STR(set->files, path, f);
	return f;
}

int
changeset_read(const struct changeset *set, const struct staged_file *f, struct buf *ret)
{
	int err = 0;

	if (f->now.mode == 0 || S_ISDIR(f->now.mode))
		return EXIT_OK;
	if (f->rewritten)
		buf_raw(ret, f->content.ptr, f->content.len);
	else
		err = snapshot_read(&set->base, f->path, ret);
	err = err != 0 ? err : buf_error(ret);
	return err == 0 ? EXIT_OK : changeset_fail(f->path, strerror(-err));
}

static int
check_target(struct changeset *set)
{
	char dir[LIMIT_PATH];
	struct file_meta parent = {0};
	struct buf link;
	int code;

	parent_path(set->top->path, dir);
	if (set->top->old.mode == 0 &&
	    (snapshot_stat(&set->base, dir, &parent) != 0 || !S_ISDIR(parent.mode)))
		return gov_fail("%s: the parent directory does not exist, or holds ephemeral or "
		    "TTL files; write those with 'gov put'", set->target);
	if (!S_ISLNK(set->top->old.mode))
		return EXIT_OK;
	buf_init(&link, LIMIT_PATH);
	code = changeset_read(set, set->top, &link);
	if (code == EXIT_OK)
		code = gov_usage("%s: is a symbolic link; use its target instead, %.*s",
		    set->target, (int)link.len, (const char *)link.ptr);
	buf_fini(&link);
	return code;
}

int
changeset_begin(struct changeset *set, const struct gov_args *args, const char *target)
{
	int err;

	*set = (struct changeset){.args = args, .target = target, .base.place = &set->place};
	if (!gov_find(args, target, &set->place))
		return EXIT_FAILED;
	submit_prepare(&set->place);
	err = gov_sync(&set->place, &set->base.rev);
	if (err != 0)
		return gov_fail_barrier(target, err);
	set->top = changeset_find(set, set->place.rel);
	return set->top != NULL ? check_target(set) : EXIT_FAILED;
}

void
changeset_fini(struct changeset *set)
{
	struct staged_file *f = set->files, *next;

	HASH_CLEAR(hh, set->files);
	for (; f != NULL; f = next) {
		next = f->hh.next;
		buf_fini(&f->content);
		free(f);
	}
	gov_place_fini(&set->place);
}

/* ---- staging ---- */

static bool
same_type(uint32_t a, uint32_t b)
{
	return (a & S_IFMT) == (b & S_IFMT);
}

void
changeset_rewrite(struct changeset *set, struct staged_file *f, struct slice content)
{
	set->n_staged += !f->rewritten;
	set->bytes += content.len - f->content.len;
	f->rewritten = true;
	buf_reset(&f->content);
	buf_raw(&f->content, content.ptr, content.len);
	if (buf_error(&f->content) != 0)
		exit(gov_fail("out of memory"));
}

static bool
is_as_in_base(const struct changeset *set, const struct staged_file *f, struct slice content)
{
	struct buf old;
	bool same = !f->rewritten && same_type(f->old.mode, f->now.mode);

	buf_init(&old, content.len);
	same = same && (S_ISDIR(f->old.mode) ||
	    (snapshot_read(&set->base, f->path, &old) == 0 && slice_eq(buf_slice(&old), content)));
	buf_fini(&old);
	return same;
}

bool
changeset_amend(struct changeset *set, struct staged_file *f, struct slice content)
{
	set->n_staged -= f->rewritten;
	set->bytes -= f->content.len;
	f->rewritten = false;
	buf_reset(&f->content);
	/* After a merge, the tree no longer has the content of the base. */
	if (set->merged || !is_as_in_base(set, f, content))
		changeset_rewrite(set, f, content);
	return f->rewritten;
}

static void
stage_meta(struct staged_file *f, const struct file_meta *source, enum stage_policy policy)
{
	uint32_t type = source->mode & S_IFMT;

	if (!same_type(f->now.mode, type))
		f->now = same_type(f->old.mode, type) ? f->old :
		    (struct file_meta){.mode = type | submit_default_mode(type)};
	if (policy == STAGE_SYNC && S_ISREG(type) && ((f->now.mode ^ source->mode) & S_IXUSR))
		f->now.mode = source->mode & S_IXUSR ? f->now.mode | (f->now.mode & 0444) >> 2 :
		    f->now.mode & ~0111U;
	if (policy == STAGE_EXACT && geteuid() == 0)
		f->now = *source;
	else if (policy == STAGE_EXACT)
		f->now.mode = source->mode;
}

static int
stage_one(struct changeset *set, const char *path, const struct file_meta *source,
    struct slice content, enum stage_policy policy)
{
	struct staged_file *f = changeset_find(set, path);

	if (f == NULL)
		return EXIT_FAILED;
	if (!S_ISDIR(source->mode) && !S_ISREG(source->mode) && !S_ISLNK(source->mode))
		return changeset_fail(path,
		    "only regular files, directories and symbolic links are supported");
	if (S_ISLNK(source->mode) && (content.len == 0 || content.len > LIMIT_SYMLINK ||
	    memchr(content.ptr, '\0', content.len) != NULL))
		return changeset_fail(path, "the target of the symbolic link is invalid");
	if ((policy == STAGE_CONTENT || f->wanted) && f->now.mode != 0 &&
	    S_ISDIR(f->now.mode) != S_ISDIR(source->mode))
		return changeset_fail(path, S_ISDIR(f->now.mode) ?
		    "the target is a directory, but the source is not" : S_ISLNK(f->now.mode) ?
		    "the source is a directory, but the target is a symbolic link" :
		    "the source is a directory, but the target is a file");
	f->wanted = true;
	stage_meta(f, source, policy);
	if (!is_as_in_base(set, f, content))
		changeset_rewrite(set, f, content);
	return set->n_staged > LIMIT_BATCHED || set->bytes > LIMIT_FILE_MAX ?
	    changeset_too_large(set->target) : EXIT_OK;
}

int
changeset_stage(struct changeset *set, const char *path, const struct file_meta *source,
    struct slice content, enum stage_policy policy)
{
	char dir[LIMIT_PATH];
	int code = EXIT_OK;

	gov_job_count(HASH_COUNT(set->files), 0);
	for (const char *slash = path + strlen(set->top->path);
	    code == EXIT_OK && (slash = strchr(slash, '/')) != NULL; slash++) {
		snprintf(dir, sizeof(dir), "%.*s", (int)(slash - path), path);
		code = stage_one(set, dir, &(const struct file_meta){.mode = S_IFDIR}, SLICE_EMPTY,
		    policy == STAGE_CONTENT ? policy : STAGE_SYNC);
	}
	return code != EXIT_OK ? code : stage_one(set, path, source, content, policy);
}

/* ---- the rest of the target ---- */

static int
compare_staged(const struct staged_file *a, const struct staged_file *b)
{
	return strcmp(a->path, b->path);
}

static int
load_entries(struct changeset *set, const char *dir)
{
	char path[LIMIT_PATH];
	struct buf names;
	int err, code = EXIT_OK;

	buf_init(&names, SIZE_MAX);
	err = snapshot_list(&set->base, dir, &names);
	if (err != 0)
		code = changeset_fail(dir, strerror(-err));
	for (size_t at = 0; code == EXIT_OK && at < names.len;) {
		const char *name = (const char *)names.ptr + at;

		if (changeset_join(dir, name, path) != EXIT_OK || changeset_find(set, path) == NULL)
			code = EXIT_FAILED;
		at += strlen(name) + 1;
	}
	buf_fini(&names);
	return code;
}

int
changeset_load(struct changeset *set)
{
	/* New files are appended, so the loop reaches them too. */
	for (const struct staged_file *f = set->files; f != NULL; f = f->hh.next) {
		if (S_ISDIR(f->old.mode) && *f->path != '\0' &&
		    load_entries(set, f->path) != EXIT_OK)
			return EXIT_FAILED;
	}
	HASH_SORT(set->files, compare_staged);
	return EXIT_OK;
}

static struct staged_file *
last_staged(const struct changeset *set)
{
	struct staged_file *f = set->top;

	while (f->hh.next != NULL)
		f = f->hh.next;
	return f;
}

bool
changeset_is_git(const struct changeset *set, const char *path)
{
	struct slice rest = slice_str(path + strlen(set->top->path));

	while (rest.len != 0) {
		if (slice_eq(path_next(&rest), slice_str(".git")))
			return true;
	}
	return false;
}

int
changeset_prune(struct changeset *set, enum stage_policy policy)
{
	struct staged_file *parent;
	char dir[LIMIT_PATH];

	if (changeset_load(set) != EXIT_OK)
		return EXIT_FAILED;
	for (struct staged_file *f = last_staged(set); f != NULL; f = f->hh.prev) {
		if (!f->wanted && policy == STAGE_SYNC)
			f->wanted = changeset_is_git(set, f->path) ||
			    (!S_ISDIR(f->old.mode) && snapshot_is_ephemeral(&set->base, f->path));
		parent_path(f->path, dir);
		HASH_FIND_STR(set->files, dir, parent);
		if (!f->wanted)
			f->now.mode = 0;
		else if (parent != NULL && !S_ISDIR(parent->now.mode))
			return changeset_fail(f->path, "this file must stay, but the source "
			    "replaces its directory; remove the file first");
		else if (parent != NULL)
			parent->wanted = true;
	}
	return EXIT_OK;
}

/* ---- encoding ---- */

/* Does the old node remain?  A symbolic link cannot be changed in place. */
static bool
keeps_node(const struct staged_file *f)
{
	return same_type(f->old.mode, f->now.mode) && !(S_ISLNK(f->old.mode) && f->rewritten);
}

static uint32_t
changed_attributes(const struct staged_file *f)
{
	const struct file_meta old = keeps_node(f) ? f->old :
	    (struct file_meta){.mode = f->now.mode};
	bool chown = geteuid() == 0 && (old.uid != f->now.uid || old.gid != f->now.gid);

	return (chown ? SETATTR_UID | SETATTR_GID : 0) |
	    (old.mode != f->now.mode && !S_ISLNK(old.mode) ? SETATTR_MODE : 0);
}

static void
encode_staged(const struct staged_file *f, enum apply_what what, struct buf *ret)
{
	apply_add(ret, &(const struct apply_item){.what = what, .path = slice_str(f->path),
	    .flags = what == APPLY_ATTR ? changed_attributes(f) : 0, .mode = f->now.mode & 07777,
	    .uid = f->now.uid, .gid = f->now.gid, .content =
		what == APPLY_FILE || what == APPLY_LINK ? buf_slice(&f->content) : SLICE_EMPTY});
}

/* Modes change last, because a new mode may forbid the other changes. */
int
changeset_encode(struct changeset *set, struct buf *ret)
{
	const struct staged_file *f;

	HASH_SORT(set->files, compare_staged);
	for (f = last_staged(set); f != NULL; f = f->hh.prev) {
		if (f->old.mode != 0 && !keeps_node(f))
			encode_staged(f, APPLY_REMOVE, ret);
	}
	for (f = set->files; f != NULL; f = f->hh.next) {
		if (f->now.mode != 0 && f->rewritten)
			encode_staged(f, S_ISDIR(f->now.mode) ? APPLY_DIR :
			    S_ISLNK(f->now.mode) ? APPLY_LINK : APPLY_FILE, ret);
	}
	for (f = last_staged(set); f != NULL; f = f->hh.prev) {
		if (f->now.mode != 0 && changed_attributes(f) != 0)
			encode_staged(f, APPLY_ATTR, ret);
	}
	return buf_error(ret) == 0 ? EXIT_OK : changeset_too_large(set->target);
}
