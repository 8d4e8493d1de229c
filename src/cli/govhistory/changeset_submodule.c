/*
 * changeset_submodule.c: keeps --delete from emptying a git submodule.
 *
 * A submodule that was not checked out is an empty directory, and so is each in a git archive.
 * Other directories may be emptied on purpose, so only .gitmodules can tell the difference.
 */
#include "config.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "govhistory/changeset.h"

/* Does the checkout have a submodule whose path ends with `suffix'?  Closes its .gitmodules. */
static bool
lists_submodule(FILE *f, const char *checkout, const char *suffix, bool is_whole)
{
	char line[PATH_MAX], name[PATH_MAX], path[3 * PATH_MAX];
	const size_t suffix_len = strlen(suffix);
	bool found = false;

	if (f == NULL)
		return false;
	while (!found && fgets(line, sizeof(line), f) != NULL) {
		size_t len;

		if (sscanf(line, " path = \"%[^\"]", name) != 1 &&
		    sscanf(line, " path = %[^\r\n]", name) != 1)
			continue;
		len = (size_t)snprintf(path, sizeof(path), "%s/%s", checkout, name);
		found = len >= suffix_len &&
		    strcmp(is_whole ? path : path + len - suffix_len, suffix) == 0;
	}
	fclose(f);
	return found;
}

static bool
has_submodule(const char *checkout, const char *suffix, bool is_whole)
{
	char path[PATH_MAX + sizeof("/.gitmodules")];

	snprintf(path, sizeof(path), "%s/.gitmodules", checkout);
	return lists_submodule(fopen(path, "re"), checkout, suffix, is_whole);
}

/* The archive of a whole repository brings its own .gitmodules. */
static bool
is_staged_submodule(const struct changeset *set, const char *below)
{
	const struct staged_file *f;
	char path[LIMIT_PATH + sizeof("/.gitmodules")];
	struct buf text;
	bool found;

	snprintf(path, sizeof(path), "%s%s.gitmodules", set->top->path,
	    *set->top->path == '\0' ? "" : "/");
	HASH_FIND_STR(set->files, path, f);
	if (f == NULL || !S_ISREG(f->now.mode))
		return false;
	buf_init(&text, LIMIT_FILE_MAX);
	found = changeset_read(set, f, &text) == EXIT_OK && text.len != 0 &&
	    lists_submodule(fmemopen(text.ptr, text.len, "r"), "", below, true);
	buf_fini(&text);
	return found;
}

/*
 * `below' is the directory's path in the source, with a leading slash.  A tar file does not say
 * where it was made, so any submodule around the working directory with that ending counts.
 */
static bool
is_submodule(const char *source, const char *below)
{
	char checkout[PATH_MAX], whole[PATH_MAX + LIMIT_PATH + 1];
	struct stat st;
	const bool is_dir = strcmp(source, "-") != 0 && stat(source, &st) == 0 &&
	    S_ISDIR(st.st_mode);

	if (realpath(is_dir ? source : ".", checkout) == NULL)
		return false;
	snprintf(whole, sizeof(whole), "%s%s", checkout, below);
	/* The checkout may be inside the source. */
	if (is_dir && realpath(whole, checkout) == NULL)
		return false;
	for (char *end = checkout + strlen(checkout); end != NULL; end = strrchr(checkout, '/')) {
		*end = '\0';
		if (has_submodule(checkout, is_dir ? whole : below, is_dir))
			return true;
	}
	return false;
}

/* The set of the paths of the directories that have an entry after the change. */
static json_t *
list_filled_directories(const struct changeset *set)
{
	json_t *filled = json_object();

	for (const struct staged_file *f = set->files; f != NULL; f = f->hh.next) {
		const struct staged_file *dir = changeset_parent(set, f);

		if (dir != NULL && f->wanted && !changeset_is_git(set, f->path))
			json_object_set_new_nocheck(filled, dir->path, json_true());
	}
	return filled;
}

int
changeset_check_submodules(const struct changeset *set, const char *source)
{
	json_t *skipped = list_filled_directories(set);
	int code = EXIT_OK;

	for (const struct staged_file *f = set->files; code == EXIT_OK && f != NULL;
	    f = f->hh.next) {
		const struct staged_file *dir = changeset_parent(set, f);
		const bool is_deleted = f->old.mode != 0 && f->now.mode == 0;
		char below[LIMIT_PATH + 1];

		if (!is_deleted || dir == NULL || !S_ISDIR(dir->now.mode))
			continue;
		if (json_object_get(skipped, dir->path) != NULL)
			continue;
		json_object_set_new_nocheck(skipped, dir->path, json_true());
		snprintf(below, sizeof(below), "%s%s", *set->top->path == '\0' ? "/" : "",
		    dir->path + strlen(set->top->path));
		if (is_submodule(source, below) || is_staged_submodule(set, below))
			code = changeset_fail(dir->path, "the source lacks the files of this git "
			    "submodule; run 'git submodule update --init --recursive', and deploy "
			    "the directory instead of a git archive");
	}
	json_decref(skipped);
	return code;
}
