/*
 * patch.c: differences as git prints them.
 */
#include "config.h"

#include "actions/difference.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"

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
put_head(const struct diff_output *o, const struct difference *d)
{
	const char *from = is_renamed(d) ? d->from : d->path;
	char text[64];

	unified_print_title(o, from, d->path);
	if (d->was == NULL || d->is == NULL) {
		snprintf(text, sizeof(text), "%s file mode %06o", d->was == NULL ? "new" :
		    "deleted", mode_of(d->was == NULL ? d->is : d->was));
		unified_print_header(o, text, NULL);
		return;
	}
	if (mode_of(d->was) != mode_of(d->is)) {
		snprintf(text, sizeof(text), "old mode %06o", mode_of(d->was));
		unified_print_header(o, text, NULL);
		snprintf(text, sizeof(text), "new mode %06o", mode_of(d->is));
		unified_print_header(o, text, NULL);
	}
	if (from != d->path) {
		unified_print_header(o, "rename from ", from);
		unified_print_header(o, "rename to ", d->path);
	}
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
put_file_patch(const struct gov_place *place, const struct diff_output *o,
    const struct difference *d)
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
			unified_print(o, d->was == NULL ? NULL : is_renamed(d) ? d->from : d->path,
			    buf_slice(&old), d->is == NULL ? NULL : d->path, buf_slice(&new));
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
put_kinds(const struct gov_place *place, const struct diff_output *o, const struct difference *d)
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
	struct diff_output o = {f, colours};

	for (size_t i = 0; i < all->n && !ferror(f); i++) {
		const struct difference *d = &all->at[i];

		if (difference_is_evicted(d)) {
			put_comment(place, d, f);
			continue;
		}
		if (has_more(all, i))
			put_comment(place, d, f);
		if (is_for_patch(d))
			put_kinds(place, &o, d);
	}
}

json_t *
patch_json(const struct gov_place *place, struct difference *d)
{
	json_t *o = difference_json(place, d);
	char *text = NULL;
	size_t len = 0;
	FILE *f;

	if (difference_is_evicted(d))
		return o;
	f = open_memstream(&text, &len);
	if (f == NULL)
		exit(gov_fail("out of memory"));
	patch_print(place, &(const struct differences){d, 1}, false, f);
	fclose(f);
	json_object_set_new(o, "diff", json_stringn(text, len));
	free(text);
	return o;
}
