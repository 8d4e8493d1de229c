/*
 * cmd_diff.c: what differs between two revisions, as git prints it.
 */
#include "config.h"

#include <sys/stat.h>

#include <string.h>

#include "actions/difference.h"
#include "govhistory/govhistory.h"

static int	diff_run(const struct gov_args *);

const struct cmd cmd_diff = {
	.name = "diff",
	.args = "[REVISION [REVISION]] [PATH]",
	.help = "show the differences between revisions as a patch",
	.example = "gov diff yesterday /gov/config",
	.max_args = 3,
	.run = diff_run,
};

/* A revision where it can be one; a path where it looks like one, or is there. */
static bool
is_path(const struct gov_args *args, const char *text)
{
	struct gov_place place;
	struct stat st;
	bool ret;

	if (strchr(text, '/') != NULL || strcmp(text, ".") == 0)
		return true;
	if (!gov_find_in_tree(args, "", &place))
		return false;
	ret = !gov_is_revision(&place, text) || (*text != '@' && lstat(text, &st) == 0);
	gov_place_fini(&place);
	return ret;
}

/* The last change there is. */
static int
diff_last(const struct gov_args *args, const struct gov_place *place)
{
	json_t *change = changes_last(place, place->rel, 0, false);
	struct differences d;
	int code = EXIT_FAILED;

	if (change == NULL)
		return code;
	if (changes_differences(change, &d)) {
		pager_begin();
		code = changes_print_diff(args, place, &d);
	}
	differences_fini(&d);
	json_decref(change);
	return code;
}

static int
diff_since(const struct gov_args *args, const struct gov_place *place, const char *from,
    const char *to)
{
	struct differences d;
	uint64_t a = 0, b = 0;
	int code = gov_revision_of(place, place->rel, from, &a);

	if (code == EXIT_OK)
		code = gov_revision_of(place, place->rel, to, &b);
	if (code != EXIT_OK)
		return code;
	if (!compare_revisions(place, a, b, place->rel, &d))
		return EXIT_FAILED;
	pager_begin();
	code = changes_print_diff(args, place, &d);
	differences_fini(&d);
	return code;
}

static int
diff_run(const struct gov_args *args)
{
	int n = args->argc;
	const char *path = n > 0 && is_path(args, args->argv[n - 1]) ? args->argv[--n] : "";
	struct gov_place place;
	int code;

	if (n > 2)
		return gov_usage("%s: no such path (at most two revisions can be given)",
		    args->argv[2]);
	if (!gov_find_in_tree(args, path, &place) || !gov_follow_parents(args, path, &place))
		return EXIT_FAILED;
	gov_note_link(args, path, &place);
	code = n == 0 ? diff_last(args, &place) : diff_since(args, &place, args->argv[0],
	    n == 2 ? args->argv[1] : "now");
	gov_place_fini(&place);
	return code;
}
