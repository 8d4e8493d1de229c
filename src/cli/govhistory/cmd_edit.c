/*
 * cmd_edit.c: a copy to work in, which takes its place all at once.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "govhistory/changeset.h"
#include "govhistory/govhistory.h"

enum { OPT_CHECK, OPT_MERGE, OPT_CONFIRM, OPT_FOR, OPT_MESSAGE, OPT_GLASS };

/* As crontab(1) and git(1) do; without an editor a directory gets a shell. */
static int
run_editor(const struct working_copy *d, const char *target)
{
	const char *editor = getenv("VISUAL"), *shell = getenv("SHELL");
	const char *argv[] = {"sh", "-c", "eval \"$1 \\\"\\$2\\\"\"", "sh", NULL, ".", NULL};
	struct stat st;
	bool is_dir = stat(d->top, &st) == 0 && S_ISDIR(st.st_mode);

	editor = editor != NULL && *editor != '\0' ? editor : getenv("EDITOR");
	argv[4] = editor != NULL && *editor != '\0' ? editor : "vi";
	if (!is_dir)
		argv[5] = d->top;
	if (is_dir && (editor == NULL || *editor == '\0')) {
		fprintf(stderr, "This shell is in a copy of %s. Run 'exit' to commit your changes, "
		    "or 'exit 1' to discard them.\n",
		    target);
		argv[0] = shell != NULL && *shell != '\0' ? shell : "sh";
		argv[1] = NULL;
	}
	return gov_run(is_dir ? d->top : d->dir, argv);
}

/* After a merge, the copy to keep is the one with the conflict markers. */
static void
keep_edits(struct changeset *set, struct working_copy *copy)
{
	struct working_copy merged = {0};
	struct working_copy *kept = set->merged && working_copy_create(set, &merged) == EXIT_OK ?
	    &merged : copy;

	gov_fail("your edits are saved in %s", kept->top);
	*kept->dir = '\0';
	working_copy_remove(&merged);
}

static int
edit_copy(struct changeset *set, struct working_copy *copy, const struct commit_options *end)
{
	int code, status = run_editor(copy, set->target);

	if (status != 0)
		return gov_fail("%s: nothing was changed: the editor exited with status %d",
		    set->target, status);
	code = changeset_replace(set, copy->dir, copy->name);
	if (code == EXIT_OK)
		code = changeset_check_links(set, false);
	if (code == EXIT_OK)
		code = changeset_commit(set, end);
	if (code != EXIT_OK && code != EXIT_PROPOSED)
		keep_edits(set, copy);
	return code;
}

static int
edit_run(const struct gov_args *args)
{
	struct commit_options end = {.check = args->value[OPT_CHECK],
	    .merge = args->value[OPT_MERGE] != NULL, .ask = true};
	struct working_copy copy = {0};
	struct changeset set;
	int code = commit_parse_rollback(args->value[OPT_CONFIRM], args->value[OPT_FOR], &end);

	if (code != EXIT_OK)
		return code;
	code = changeset_begin(&set, args, args->argv[0]);
	if (code == EXIT_OK && *set.place.rel == '\0')
		code = gov_usage("%s: cannot change the whole mount at once; give a file or "
		    "subdirectory", set.target);
	if (code == EXIT_OK)
		code = working_copy_create(&set, &copy);
	if (code == EXIT_OK)
		code = edit_copy(&set, &copy, &end);
	working_copy_remove(&copy);
	changeset_fini(&set);
	return code;
}

const struct cmd cmd_edit = {
	.name = "edit",
	.args = "PATH",
	.help = "edit a copy of a file or directory, then commit it atomically",
	.example = "gov edit --message INC-8 --confirm 10m /gov/config/firewall",
	.min_args = 1,
	.max_args = 1,
	.options = {
		[OPT_CHECK] = { 'c', "check", "CMD",
		    "run this shell command in a temporary copy that contains the change, and "
		    "commit only if the command succeeds" },
		[OPT_MERGE] = { 'm', "merge", NULL,
		    "if another writer has changed the same files, merge both changes instead of "
		    "failing with exit status 4" },
		[OPT_CONFIRM] = CHANGESET_OPTION_CONFIRM,
		[OPT_FOR] = CHANGESET_OPTION_FOR,
		[OPT_MESSAGE] = CHANGESET_OPTION_MESSAGE,
		[OPT_GLASS] = GOV_OPTION_GLASS,
	},
	.socket_only = true,
	.run = edit_run,
};
