/*
 * patch.c: differences as git prints them.
 */
#include "config.h"

#include "govhistory/difference.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "govhistory/lines.h"

enum { CONTEXT = 3 };

/* Where it goes, and how. */
struct output {
	FILE *f;
	bool colours;
};

#define BOLD "\033[1m"
#define RED "\033[31m"
#define GREEN "\033[32m"
#define CYAN "\033[36m"

static void
begin_colour(const struct output *o, const char *colour)
{
	if (o->colours)
		fputs(colour, o->f);
}

static void
end_line(const struct output *o)
{
	if (o->colours)
		fputs("\033[m", o->f);
	putc('\n', o->f);
}

/* ---- lines ---- */

static void
put_line(const struct output *o, char mark, struct slice line)
{
	const char *p = line.ptr;
	bool ends = line.len > 0 && p[line.len - 1] == '\n';

	begin_colour(o, mark == '+' ? GREEN : mark == '-' ? RED : "");
	putc(mark, o->f);
	text_print(p, line.len - ends, o->colours, o->f);
	end_line(o);
	if (!ends)
		fputs("\\ No newline at end of file\n", o->f);
}

static void
put_range(FILE *f, char mark, size_t at, size_t n)
{
	/* Of none, the line before. */
	fprintf(f, " %c%zu", mark, n > 0 ? at + 1 : at);
	if (n != 1)
		fprintf(f, ",%zu", n);
}

/* Some hunks, so near to each other that the lines between them are shown. */
static void
put_group(const struct output *o, const struct lines *old, const struct lines *new,
    const struct hunk *h, size_t n)
{
	const struct hunk *last = &h[n - 1];
	size_t before = h->from < CONTEXT ? h->from : CONTEXT;
	size_t rest = old->n - last->from - last->n, after = rest < CONTEXT ? rest : CONTEXT;
	size_t at = h->from - before;

	begin_colour(o, CYAN);
	fputs("@@", o->f);
	put_range(o->f, '-', at, last->from + last->n + after - at);
	put_range(o->f, '+', h->to - before, last->to + last->m + after - (h->to - before));
	fputs(" @@", o->f);
	end_line(o);
	for (size_t i = 0; i < n; i++) {
		for (; at < h[i].from; at++)
			put_line(o, ' ', old->at[at]);
		for (; at < h[i].from + h[i].n; at++)
			put_line(o, '-', old->at[at]);
		for (size_t j = 0; j < h[i].m; j++)
			put_line(o, '+', new->at[h[i].to + j]);
	}
	for (; after > 0; after--, at++)
		put_line(o, ' ', old->at[at]);
}

static void
put_hunks(const struct output *o, const struct lines *old, const struct lines *new,
    const struct hunks *hunks)
{
	const struct hunk *h = hunks->at;
	size_t i = 0, n;

	for (; i < hunks->n; i += n) {
		for (n = 1; i + n < hunks->n && h[i + n].from - h[i + n - 1].from -
		    h[i + n - 1].n <= 2 * CONTEXT; n++)
			;
		put_group(o, old, new, &h[i], n);
	}
}

/* ---- files ---- */

/* "a/path", quoted as a whole; git puts a tab behind names that have blanks. */
static void
put_name(FILE *f, const char *side, const char *path, bool tab)
{
	char *name;

	if (asprintf(&name, "%s%s", side, path) == -1)
		exit(gov_fail("out of memory"));
	path_print(name, f);
	if (tab && strchr(path, ' ') != NULL)
		putc('\t', f);
	free(name);
}

static void
put_head_line(const struct output *o, const char *text, const char *path)
{
	begin_colour(o, BOLD);
	fputs(text, o->f);
	if (path != NULL)
		path_print(path, o->f);
	end_line(o);
}

/* As git has them: of permissions no more than whether it can be run. */
static unsigned
mode_of(const json_t *side)
{
	unsigned mode = (unsigned)gov_int(side, "mode");

	return S_ISLNK(mode) ? 0120000 : 0100000 | (mode & 0777);
}

static bool
is_renamed(const struct difference *d)
{
	return d->from != NULL && *d->from != '\0';
}

static void
put_head(const struct output *o, const struct difference *d)
{
	const char *from = is_renamed(d) ? d->from : d->path;
	char text[64];

	begin_colour(o, BOLD);
	fputs("diff --git ", o->f);
	put_name(o->f, "a/", from, false);
	putc(' ', o->f);
	put_name(o->f, "b/", d->path, false);
	end_line(o);
	if (d->was == NULL || d->is == NULL) {
		snprintf(text, sizeof(text), "%s file mode %06o", d->was == NULL ? "new" :
		    "deleted", mode_of(d->was == NULL ? d->is : d->was));
		put_head_line(o, text, NULL);
		return;
	}
	if (mode_of(d->was) != mode_of(d->is)) {
		snprintf(text, sizeof(text), "old mode %06o", mode_of(d->was));
		put_head_line(o, text, NULL);
		snprintf(text, sizeof(text), "new mode %06o", mode_of(d->is));
		put_head_line(o, text, NULL);
	}
	if (from != d->path) {
		put_head_line(o, "rename from ", from);
		put_head_line(o, "rename to ", d->path);
	}
}

static void
put_names(const struct output *o, const struct difference *d)
{
	const char *from = is_renamed(d) ? d->from : d->path;

	begin_colour(o, BOLD);
	fputs("--- ", o->f);
	put_name(o->f, d->was == NULL ? "" : "a/", d->was == NULL ? "/dev/null" : from, true);
	end_line(o);
	begin_colour(o, BOLD);
	fputs("+++ ", o->f);
	put_name(o->f, d->is == NULL ? "" : "b/", d->is == NULL ? "/dev/null" : d->path, true);
	end_line(o);
}

static void
put_texts(const struct output *o, const struct difference *d, struct slice old,
    struct slice new)
{
	struct lines a, b;
	struct hunks hunks;
	int err;

	if (!lines_are_text(old) || !lines_are_text(new)) {
		fputs("Binary files ", o->f);
		put_name(o->f, d->was == NULL ? "" : "a/", d->was == NULL ? "/dev/null" : d->path,
		    false);
		fputs(" and ", o->f);
		put_name(o->f, d->is == NULL ? "" : "b/", d->is == NULL ? "/dev/null" : d->path,
		    false);
		fputs(" differ\n", o->f);
		return;
	}
	lines_of(old, &a);
	lines_of(new, &b);
	err = lines_compare(&a, &b, &hunks);
	if (err != 0)
		gov_fail("diff(1): %s", strerror(-err));
	if (hunks.n > 0) {
		put_names(o, d);
		put_hunks(o, &a, &b, &hunks);
	}
	hunks_fini(&hunks);
	lines_fini(&a);
	lines_fini(&b);
}

void
patch_print_texts(char *path, struct slice old, struct slice now, bool colours, FILE *f)
{
	const struct difference d = {.path = path, .was = json_true(), .is = json_true()};

	put_texts(&(const struct output){f, colours}, &d, old, now);
}

static void
put_comment(const struct gov_place *place, const struct difference *d, FILE *f)
{
	fputs("# ", f);
	difference_print(place, d, f);
	putc('\n', f);
}

/* What is there before and after with the same content, as the same kind, has no place in a
 * patch. */
static void
put_file_patch(const struct gov_place *place, const struct output *o, const struct difference *d)
{
	struct buf old, new;
	int err = 0;

	buf_init(&old, LIMIT_FILE_MAX);
	buf_init(&new, LIMIT_FILE_MAX);
	if (difference_in_content(d)) {
		err = difference_content(place, d, false, &old);
		err = err != 0 ? err : difference_content(place, d, true, &new);
	}
	if (err != 0 || d->was == NULL || d->is == NULL || is_renamed(d) ||
	    mode_of(d->was) != mode_of(d->is) || !slice_eq(buf_slice(&old), buf_slice(&new))) {
		put_head(o, d);
		if (err == 0)
			put_texts(o, d, buf_slice(&old), buf_slice(&new));
		else
			fprintf(o->f, "# %s\n", err == -ENODATA ?
			    "the file's content is no longer retained, or you lack permission to "
			    "read it" :
			    strerror(-err));
	} else {
		put_comment(place, d, o->f);
	}
	buf_fini(&old);
	buf_fini(&new);
}

/* What has become another kind of file goes, and comes. */
static void
put_kinds(const struct gov_place *place, const struct output *o, const struct difference *d)
{
	struct difference was = *d, is = *d;

	if (d->was == NULL || d->is == NULL ||
	    ((gov_int(d->was, "mode") ^ gov_int(d->is, "mode")) & S_IFMT) == 0) {
		put_file_patch(place, o, d);
		return;
	}
	was.is = is.was = NULL;
	was.path = is_renamed(d) ? d->from : d->path;
	was.from = is.from = NULL;
	if (!S_ISDIR(gov_int(d->was, "mode")))
		put_file_patch(place, o, &was);
	if (!S_ISDIR(gov_int(d->is, "mode")))
		put_file_patch(place, o, &is);
}

/* Of a directory that came or went its files tell. */
static bool
has_files(const struct differences *d, size_t i)
{
	size_t len = strlen(d->at[i].path);

	return i + 1 < d->n && strncmp(d->at[i].path, d->at[i + 1].path, len) == 0 &&
	    d->at[i + 1].path[len] == '/';
}

static bool
is_dir_change(const struct difference *d)
{
	return S_ISDIR(gov_int(d->is != NULL ? d->is : d->was, "mode"));
}

/* Can a patch have any of it? */
static bool
is_for_patch(const struct difference *d)
{
	if (d->was == NULL || d->is == NULL)
		return !is_dir_change(d);
	if (S_ISDIR(gov_int(d->was, "mode")) != S_ISDIR(gov_int(d->is, "mode")))
		return true;
	return !is_dir_change(d) && (difference_in_content(d) || is_renamed(d) ||
	    mode_of(d->was) != mode_of(d->is));
}

/* Is there anything that it can't have? */
static bool
has_more(const struct differences *all, size_t i)
{
	const struct difference *d = &all->at[i];

	if (d->was == NULL || d->is == NULL)
		return is_dir_change(d) && !has_files(all, i);
	if (gov_int(d->was, "uid") != gov_int(d->is, "uid") ||
	    gov_int(d->was, "gid") != gov_int(d->is, "gid") ||
	    !json_equal(json_object_get(d->was, "attributes"),
		json_object_get(d->is, "attributes")))
		return true;
	return !is_dir_change(d) ? !is_for_patch(d) :
	    is_renamed(d) || gov_int(d->was, "mode") != gov_int(d->is, "mode");
}

void
patch_print(const struct gov_place *place, const struct differences *all, bool colours, FILE *f)
{
	struct output o = {f, colours};

	for (size_t i = 0; i < all->n && !ferror(f); i++) {
		const struct difference *d = &all->at[i];

		if (has_more(all, i))
			put_comment(place, d, f);
		if (is_for_patch(d))
			put_kinds(place, &o, d);
	}
}
