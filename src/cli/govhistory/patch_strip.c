/*
 * patch_strip.c: chooses the -p level of patch(1) from the file names in a patch.
 *
 * The level never depends on where the hunks happen to apply: a patch for staging/db.conf
 * that is already applied there may still match ./db.conf.  When the names allow two
 * readings, the user must pass --strip.
 */
#include "config.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "govhistory/draft.h"

enum { UNDECIDED = -1, AMBIGUOUS = -2 };

/* The names of one patched file.  A name is empty if the header says /dev/null. */
struct header {
	char old[PATH_MAX], new[PATH_MAX];
};

/* Copies the name that starts at `text', undoing the C-style quoting of git and diff(1). */
static void
read_name(const char *text, const char *end, char ret[PATH_MAX])
{
	static const char letters[] = "abtnvfr";
	bool quoted = *text == '"';
	size_t n = 0;

	text += quoted;
	while (text < end && n < PATH_MAX - 1 && strchr(quoted ? "\"" : "\t\r\n", *text) == NULL) {
		char c = *text++;

		if (quoted && c == '\\' && strspn(text, "01234567") >= 3) {
			c = (char)((text[0] - '0') << 6 | (text[1] - '0') << 3 | (text[2] - '0'));
			text += 3;
		} else if (quoted && c == '\\' && text < end) {
			c = *text++;
			if (strchr(letters, c) != NULL)
				c = (char)('\a' + (strchr(letters, c) - letters));
		}
		if (c != '/' || n == 0 || ret[n - 1] != '/') /* patch(1) counts "//" once */
			ret[n++] = c;
	}
	ret[n] = '\0';
	if (strcmp(ret, "/dev/null") == 0)
		*ret = '\0';
}

static bool
begins(const char *text, const char *prefix)
{
	return slice_begins(slice_str(text), prefix);
}

/* Renames, mode changes and empty files have no header except "diff --git OLD NEW". */
static void
read_git_names(const char *names, struct header *ret)
{
	const char *end = names + strcspn(names, "\r\n"), *blank = names + (end - names) / 2;

	if (strstr(names, " \"") != NULL)
		blank = strstr(names, " \"");
	else if (strstr(names, " b/") != NULL)
		blank = strstr(names, " b/");
	else if (*blank != ' ')
		blank = names + strcspn(names, " \r\n");
	read_name(names, blank, ret->old);
	read_name(blank + (blank < end), end, ret->new);
}

/* Finds the next git, unified or context header.  Returns false at the end of the file. */
static bool
next_header(FILE *f, struct header *ret)
{
	unsigned n_names = 0;
	bool found = false;
	char *line = NULL;
	size_t size = 0;

	while (!found && getline(&line, &size, f) > 0) {
		if (begins(line, "diff --git ")) {
			read_git_names(line + strlen("diff --git "), ret);
			found = true;
		} else if (begins(line, "--- ") || begins(line, "+++ ") || begins(line, "*** ")) {
			memcpy(ret->old, ret->new, sizeof(ret->old));
			read_name(line + 4, line + strlen(line), ret->new);
			n_names++;
		} else {
			found = n_names >= 2 && (begins(line, "@@ -") || begins(line, "********"));
			n_names = 0;
		}
	}
	free(line);
	return found;
}

static int
count_slashes(const char *name)
{
	int n = 0;

	for (; *name != '\0'; name++)
		n += *name == '/';
	return n;
}

/* Returns "" if the name has too few components; patch(1) then ignores the name. */
static const char *
strip_name(const char *name, int level)
{
	for (; level > 0 && *name != '\0'; name++)
		level -= *name == '/';
	return name;
}

static bool
is_below(const char *name, const char *dir)
{
	return begins(name, dir) && name[strlen(dir)] == '/';
}

static bool
same_directory(const char *a, const char *b)
{
	size_t len = (size_t)(strip_name(a, count_slashes(a)) - a);

	return count_slashes(a) == count_slashes(b) && strncmp(a, b, len) == 0;
}

static bool
has_git_prefixes(const struct header *h)
{
	return (*h->old == '\0' || is_below(h->old, "a")) &&
	    (*h->new == '\0' || is_below(h->new, "b"));
}

/* Is the first component of `name' present in the directory? */
static bool
starts_in(const char *dir, const char *name)
{
	char path[2 * PATH_MAX];
	struct stat st;

	snprintf(path, sizeof(path), "%s/%.*s", dir, (int)strcspn(name, "/"), name);
	return lstat(path, &st) == 0;
}

/* The level that removes "a/" and "b/", or the two directories that diff -r compared. */
static int
prefix_level(const struct header *h)
{
	int level = 0;

	if (has_git_prefixes(h))
		return 1;
	if (*h->old == '\0' || *h->new == '\0')
		return count_slashes(h->old) + count_slashes(h->new) == 0 ? 0 : UNDECIDED;
	if (count_slashes(h->old) != count_slashes(h->new))
		return AMBIGUOUS;
	while (!same_directory(strip_name(h->old, level), strip_name(h->new, level)))
		level++;
	return level;
}

/* The level that one header calls for. */
static int
header_level(const struct tree_draft *d, const struct header *h)
{
	char target[2 * PATH_MAX];
	int level = prefix_level(h);
	const char *name = strip_name(*h->new != '\0' ? h->new : h->old, level);

	snprintf(target, sizeof(target), "%s/%s", d->place.mount, d->place.rel);
	if (is_below(h->old, target) || is_below(h->new, target))
		return count_slashes(target) + 1;
	if (level < 0 || !is_below(name, d->place.rel))
		return level;
	/* gov diff names files from the root of the tree.  A rename may leave the target. */
	if (starts_in(d->was, name) ||
	    (*h->old != '\0' && !is_below(strip_name(h->old, level), d->place.rel)))
		return AMBIGUOUS;
	return level + count_slashes(d->place.rel) + 1;
}

/* A hunk that creates a file applies anywhere.  This detects a patch that was made above the
 * target, which would create TARGET/config/app/f or app/etc/app/f. */
static bool
starts_above_target(const struct tree_draft *d, const char *name)
{
	const char *base = strip_name(d->place.rel, count_slashes(d->place.rel));

	if (count_slashes(name) == 0 || starts_in(d->was, name))
		return *name == '/';
	for (const char *rest = name; *rest != '\0'; rest = strip_name(rest, 1)) {
		if (is_below(rest, base))
			return true;
	}
	return starts_in(d->place.mount, name);
}

static bool
header_agrees(const struct tree_draft *d, const struct header *h, int level)
{
	const char *old = strip_name(h->old, level), *new = strip_name(h->new, level);
	int own = header_level(d, h);

	if (level < 0 || (own != level && own != UNDECIDED))
		return false;
	/* Given names in two directories, patch(1) would pick whichever file exists. */
	if (*old != '\0' && *new != '\0' && !has_git_prefixes(h) && !same_directory(old, new))
		return false;
	return own > prefix_level(h) || !starts_above_target(d, new);
}

int
patch_strip_level(const struct tree_draft *d, const char *file, const char *source, int *ret)
{
	int level = UNDECIDED, code = EXIT_OK;
	FILE *f = fopen(file, "re");
	struct header h = {0};

	if (f == NULL)
		return gov_fail_errno(file, -errno);
	while (level == UNDECIDED && next_header(f, &h))
		level = header_level(d, &h);
	rewind(f);
	while (code == EXIT_OK && next_header(f, &h)) {
		if (!header_agrees(d, &h, level))
			code = gov_fail("%s: nothing was changed: cannot tell which file in %s the "
			    "name '%s' refers to; pass -p N to strip N leading path components",
			    source, d->path, *h.new != '\0' ? h.new : h.old);
	}
	fclose(f);
	if (code == EXIT_OK && level < 0)
		code = gov_fail("%s: nothing was changed: not a directory, a tar file, or a "
		    "unified or context diff; other patch formats need -p N", source);
	if (code == EXIT_OK)
		*ret = level;
	return code;
}
