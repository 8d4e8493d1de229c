/*
 * changeset_patch.c: stages the files that a patch changes.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/json.h"
#include "changes/items.h"
#include "changes/patchfile.h"
#include "command/spaces.h"
#include "govhistory/changeset.h"

struct patch_source {
	struct changeset *set;
	const char *name;
	int strip;
	bool is_crlf;
	json_t *copied; /* by path: the sources of copies, as they were before this commit */
};

static int
fail_patch(const struct patch_source *p, const char *file, const char *cause)
{
	return gov_fail("%s: nothing was changed: not a patch that applies to %s with -p%d (%s: "
	    "%s); it may be applied already, or need another -p level", p->name, p->set->target,
	    p->strip, file, cause);
}

/* *ret stays NULL if stripping leaves no relative name. */
static int
find_patched(const struct patch_source *p, const char *name, struct staged_file **ret)
{
	char path[LIMIT_PATH];

	name = patch_strip_name(name, p->strip);
	if (*name == '\0' || *name == '/')
		return EXIT_OK;
	if (changeset_join(p->set->top->path, name, path) != EXIT_OK)
		return EXIT_FAILED;
	*ret = changeset_find(p->set, path);
	return *ret != NULL ? EXIT_OK : EXIT_FAILED;
}

/* For "diff f.orig f", patch(1) takes the file that exists, or else the shorter name. */
static struct staged_file *
better_candidate(struct staged_file *a, struct staged_file *b)
{
	if (a == NULL || b == NULL)
		return a != NULL ? a : b;
	if ((a->now.mode != 0) != (b->now.mode != 0))
		return a->now.mode != 0 ? a : b;
	return strlen(a->path) <= strlen(b->path) ? a : b;
}

/* A patch that was saved with CRLF does not say which line ends the file has. */
static unsigned
apply_hunks(const struct patch_source *p, const struct patch_file *f, struct slice old,
    struct buf *ret)
{
	struct buf plain, patched;
	unsigned failed;

	buf_init(&plain, SIZE_MAX);
	buf_init(&patched, SIZE_MAX);
	if (p->is_crlf && patchfile_strip_cr(old, &plain))
		failed = patchfile_apply(f, buf_slice(&plain), &patched);
	else
		failed = patchfile_apply(f, old, ret);
	for (size_t i = 0; i < patched.len; i++) {
		if (patched.ptr[i] == '\n')
			buf_u8(ret, '\r');
		buf_u8(ret, patched.ptr[i]);
	}
	buf_fini(&plain);
	buf_fini(&patched);
	return failed;
}

static int
patched_content(const struct patch_source *p, const struct patch_file *f,
    const struct staged_file *from, struct buf *ret)
{
	char cause[48];
	struct buf old;
	unsigned failed;
	int code = EXIT_OK;

	buf_init(&old, LIMIT_FILE_MAX);
	if (!f->copies ||
	    json_get_bytes(json_object_get(p->copied, from->path), "content", &old) != 0)
		code = changeset_read(p->set, from, &old);
	failed = apply_hunks(p, f, buf_slice(&old), ret);
	snprintf(cause, sizeof(cause), "hunk %u does not match", failed);
	if (code == EXIT_OK && f->creates && old.len != 0)
		code = fail_patch(p, from->path, "the file already exists");
	else if (code == EXIT_OK && failed != 0)
		code = fail_patch(p, from->path, cause);
	else if (code == EXIT_OK && f->deletes && ret->len != 0)
		code = fail_patch(p, from->path, "the file to delete has other content");
	else if (code == EXIT_OK && buf_error(ret) != 0)
		code = changeset_too_large(p->name);
	buf_fini(&old);
	return code;
}

static void
copy_attribute(struct staged_file *to, const char *name, const char *text)
{
	uint8_t bytes[LIMIT_KEY_NAME];
	const struct slice value = items_attribute_bytes(slice_str(text), bytes);

	changeset_set_attribute(to, name, &value);
}

/*
 * A renamed or copied file admits the same users as its source.  Only root can keep the owner.
 * The group is kept wherever it matters, even if govfsd then refuses the change.
 */
static void
copy_access(const struct changeset *set, const struct staged_file *from, struct file_meta meta,
    struct staged_file *to)
{
	json_t *attributes = json_object_get(from->facts, "attributes"), *value;
	struct apply_item item;
	const char *name;
	struct reader r;

	if (set->uid != 0)
		meta.uid = set->uid;
	if (set->uid != 0 && (meta.mode >> 3 & 07) == (meta.mode & 07) && !group_member(meta.gid))
		meta.gid = set->gid;
	to->now = meta;
	to->restored = true;
	json_object_foreach(attributes, name, value)
		copy_attribute(to, name, json_string_value(value));
	/* An earlier commit of the series has renamed it too. */
	for (reader_init(&r, buf_slice(&from->attributes)); apply_next(&r, &item) > 0;) {
		item.path = slice_str(to->path);
		apply_add(&to->attributes, &item);
	}
}

/* git records only whether a file is executable.  Any other mode was written on purpose. */
static bool
is_git_mode(uint32_t mode)
{
	return mode == 0 || mode == 0644 || mode == 0755;
}

static int
stage_patched(const struct patch_source *p, const struct patch_file *f, struct staged_file *from,
    struct staged_file *to)
{
	struct file_meta meta = from->now;
	struct buf content;
	int code;

	if (meta.mode == 0)
		meta.mode = f->is_symlink ? S_IFLNK : S_IFREG;
	buf_init(&content, LIMIT_FILE_MAX);
	code = patched_content(p, f, from, &content);
	if (f->deletes || f->renames)
		from->now.mode = 0;
	if (code == EXIT_OK && !f->deletes)
		code = changeset_stage(p->set, to->path, &meta, buf_slice(&content), STAGE_CONTENT);
	buf_fini(&content);
	if (code != EXIT_OK || f->deletes)
		return code;
	if (from != to)
		copy_access(p->set, from, meta, to);
	if (f->mode == 0 || !S_ISREG(to->now.mode))
		return EXIT_OK;
	if (is_git_mode(f->old_mode) && is_git_mode(f->mode))
		changeset_set_executable(to, f->mode == 0755);
	else
		to->now.mode = S_IFREG | f->mode;
	return EXIT_OK;
}

/* git describes a copy relative to the file before its commit, which may also change that file. */
static int
keep_copied(struct patch_source *p, const struct patch_file *first)
{
	int code = EXIT_OK;

	json_object_clear(p->copied);
	for (const struct patch_file *f = first;
	    code == EXIT_OK && f != NULL && (f == first || !f->begins_commit); f = f->next) {
		struct staged_file *from = NULL;
		struct buf content;
		json_t *kept;

		if (f->copies)
			code = find_patched(p, f->old, &from);
		if (from == NULL)
			continue;
		buf_init(&content, LIMIT_FILE_MAX);
		code = changeset_read(p->set, from, &content);
		kept = json_object();
		(void)json_set_bytes(kept, "content", buf_slice(&content));
		json_object_set_new_nocheck(p->copied, from->path, kept);
		buf_fini(&content);
	}
	return code;
}

static int
apply_file_patch(const struct patch_source *p, const struct patch_file *f)
{
	struct staged_file *from = NULL, *to = NULL;

	if (find_patched(p, f->old, &from) != EXIT_OK || find_patched(p, f->now, &to) != EXIT_OK)
		return EXIT_FAILED;
	if (!f->renames && !f->copies)
		from = to = better_candidate(from, to);
	if (from == NULL || to == NULL)
		return fail_patch(p, *f->now != '\0' ? f->now : f->old, "no relative name is left");
	if (from->now.mode == 0 &&
	    (from != to || (!f->creates && (f->hunks == NULL || f->hunks->old.n != 0))))
		return fail_patch(p, from->path, "the file does not exist");
	if (S_ISDIR(from->now.mode) ||
	    (S_ISLNK(from->now.mode) && !f->is_symlink && f->hunks != NULL))
		return fail_patch(p, from->path, "not a regular file");
	if (from != to && to->now.mode != 0)
		return fail_patch(p, to->path, "the file already exists");
	return stage_patched(p, f, from, to);
}

static bool
is_emptied(struct changeset *set, const struct staged_file *dir)
{
	const struct staged_file *f;
	json_t *entries = json_array();
	bool empty = !dir->wanted && snapshot_list(&set->base, dir->path, entries) == 0;

	for (size_t i = 0; empty && i < json_array_size(entries); i++) {
		char *path = gov_json_path(json_array_get(entries, i), "path");

		f = changeset_find(set, path);
		empty = f != NULL && f->now.mode == 0;
		free(path);
	}
	json_decref(entries);
	return empty;
}

/* Like patch(1) and git, removes a directory together with its last file. */
static void
remove_emptied(struct changeset *set)
{
	char path[LIMIT_PATH], previous[LIMIT_PATH] = "", *slash;
	struct staged_file *dir;

	for (const struct staged_file *f = set->files; f != NULL; f = f->hh.next) {
		if (f->old.mode == 0 || f->now.mode != 0)
			continue;
		snprintf(path, sizeof(path), "%s", f->path);
		while ((slash = strrchr(path, '/')) != NULL) {
			*slash = '\0';
			if (strcmp(path, previous) == 0)
				break;
			memcpy(previous, path, sizeof(path));
			dir = changeset_find(set, path);
			if (dir == NULL || dir->now.mode == 0 || !is_emptied(set, dir))
				break;
			dir->now.mode = 0;
		}
	}
}

int
changeset_add_patch(struct changeset *set, struct slice text, const char *source, int strip)
{
	struct patch_source p = {.set = set, .name = source, .strip = strip,
	    .copied = json_object()};
	struct patchfile patch;
	int err = patchfile_parse(text, &patch), code = EXIT_OK;

	if (err == -ENODATA)
		code = gov_fail("%s: nothing was changed: the patch lacks the content of %.*s; "
		    "apply a directory or a tar file instead", source, (int)patch.omitted.len,
		    (const char *)patch.omitted.ptr);
	else if (err == -E2BIG)
		code = changeset_too_large(source);
	else if (err != 0 && ((const char *)text.ptr)[text.len - 1] != '\n')
		code = changeset_fail(source, "the patch is truncated, or its last line lacks a "
		    "newline; add the newline if the patch is complete");
	else if (err != 0)
		code = gov_fail("%s: nothing was changed: the patch is truncated or malformed near "
		    "line %zu", source, patch.line);
	else if (patch.files == NULL)
		code = changeset_fail(source,
		    "not a directory, a tar file, or a unified or context diff");
	else if (strip < 0)
		code = patch_strip_level(set, &patch, source, &p.strip);
	p.is_crlf = patch.is_crlf;
	for (const struct patch_file *f = patch.files; code == EXIT_OK && f != NULL; f = f->next) {
		if (f == patch.files || f->begins_commit)
			code = keep_copied(&p, f);
		if (code == EXIT_OK)
			code = apply_file_patch(&p, f);
	}
	if (code == EXIT_OK)
		remove_emptied(set);
	json_decref(p.copied);
	patchfile_fini(&patch);
	return code;
}
