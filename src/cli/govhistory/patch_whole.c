/*
 * patch_whole.c: what a patch leaves out.
 *
 * diff(1) and its like say so in a line of their own.  In a hunk no line begins as these do.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "govhistory/draft.h"

enum { NAME_BYTES = 2 * LIMIT_PATH };

static const struct {
	const char *begins, *ends; /* ends NULL: the file was named by a line before */
} left_out[] = {
	{"Binary files ", " differ"},
	{"Binary file ", " has changed"},
	{"Only in ", ""},
	{"GIT binary patch", NULL},
	{"Cannot display: file marked as a binary type.", NULL},
};

/* What a line says behind `begins` and before `ends`; false: it is another one. */
static bool
text_between(const char *line, const char *begins, const char *ends, char ret[NAME_BYTES])
{
	size_t len = strlen(line), b = strlen(begins), e = strlen(ends);

	if (len < b + e || strncmp(line, begins, b) != 0 || strcmp(line + len - e, ends) != 0)
		return false;
	snprintf(ret, NAME_BYTES, "%.*s", (int)(len - b - e), line + b);
	return true;
}

/* Does the line say that something is left out?  `name` is of the file that the last ones
 * were about. */
static bool
is_left_out(const char *line, char name[NAME_BYTES])
{
	for (size_t i = 0; i < sizeof(left_out) / sizeof(*left_out); i++) {
		if (left_out[i].ends == NULL ? strcmp(line, left_out[i].begins) == 0 :
		    text_between(line, left_out[i].begins, left_out[i].ends, name))
			return true;
	}
	if (!text_between(line, "diff --git ", "", name))
		(void)text_between(line, "Index: ", "", name);
	return false;
}

int
patch_whole(const char *file, const char *source)
{
	unsigned n_files = 0, heads = 0; /* lines of a head: ---, +++, @@ */
	char name[NAME_BYTES] = "", *line = NULL;
	FILE *f = fopen(file, "re");
	int code = EXIT_OK;
	size_t size = 0;
	ssize_t len;

	if (f == NULL)
		return gov_fail("%s: %s", file, strerror(errno));
	while (code == EXIT_OK && (len = getline(&line, &size, f)) > 0) {
		while (len > 0 && (line[len - 1] == '\n' || line[len - 1] == '\r'))
			line[--len] = '\0';
		if (is_left_out(line, name))
			code = gov_fail("%s: nothing was changed: the patch lacks the content of "
			    "%s; apply a directory or a tar file instead",
			    source, name);
		n_files += heads == 2 && strncmp(line, "@@ -", 4) == 0;
		heads = strncmp(line, "--- ", 4) == 0 ? 1 :
		    heads == 1 && strncmp(line, "+++ ", 4) == 0 ? 2 : 0;
		if (n_files > LIMIT_BATCHED)
			code = bring_too_many(source);
	}
	free(line);
	fclose(f);
	return code;
}
