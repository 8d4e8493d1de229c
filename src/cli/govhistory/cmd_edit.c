/*
 * cmd_edit.c: a copy to work in, which takes its place all at once.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "govhistory/draft.h"
#include "govhistory/govhistory.h"

enum { OPT_CHECK, OPT_MERGE, OPT_CONFIRM, OPT_FOR, OPT_MESSAGE, OPT_GLASS };

/* As crontab(1) and git(1) do; without an editor a directory gets a shell. */
static int
run_editor(const struct tree_draft *d)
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
		    d->path);
		argv[0] = shell != NULL && *shell != '\0' ? shell : "sh";
		argv[1] = NULL;
	}
	return gov_run(is_dir ? d->top : d->dir, argv);
}

static int
edit_run(const struct gov_args *args)
{
	struct draft_end end = {.check = args->value[OPT_CHECK],
	    .merge = args->value[OPT_MERGE] != NULL, .ask = true};
	struct tree_draft d;
	int code = draft_parse_trial(args->value[OPT_CONFIRM], args->value[OPT_FOR], &end), status;

	if (code == EXIT_OK)
		code = draft_begin(args, args->argv[0], &d);
	if (code != EXIT_OK)
		return code;
	code = draft_populate(&d);
	if (code == EXIT_OK && (status = run_editor(&d)) != 0) {
		code = gov_fail("%s: nothing was changed: the editor exited with status %d",
		    args->argv[0], status);
	} else if (code == EXIT_OK && (code = draft_publish(args, &d, &end)) != EXIT_OK &&
	    code != EXIT_PROPOSED) {
		/* Nobody's work is thrown away. */
		gov_fail("your edits are saved in %s", d.top);
		free(d.dir);
		d.dir = NULL;
	}
	draft_fini(&d);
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
		[OPT_CONFIRM] = DRAFT_OPTION_CONFIRM,
		[OPT_FOR] = DRAFT_OPTION_FOR,
		[OPT_MESSAGE] = DRAFT_OPTION_MESSAGE,
		[OPT_GLASS] = GOV_OPTION_GLASS,
	},
	.run = edit_run,
};
