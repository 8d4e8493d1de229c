/*
 * cmd_undelete.c: what was removed comes back.
 */
#include "config.h"

#include "actions/restore.h"
#include "govhistory/changeset.h"
#include "govhistory/govhistory.h"

enum { OPT_DRY_RUN, OPT_MESSAGE, OPT_GLASS, OPT_CONFIRM, OPT_FOR, OPT_PUBLISH };

static int
undelete_run(const struct gov_args *args)
{
	struct restore_how r = {.absent = true, .dry_run = args->value[OPT_DRY_RUN] != NULL,
	    .publishes = args->value[OPT_PUBLISH] != NULL};
	int code = commit_parse_rollback(args->value[OPT_CONFIRM], args->value[OPT_FOR], &r.commit);

	return code != EXIT_OK ? code : restore_past(args, &r);
}

const struct cmd cmd_undelete = {
	.name = "undelete",
	.args = "PATH...",
	.help = "restore deleted files or directories",
	.example = "gov undelete /gov/config/app.conf",
	.min_args = 1,
	.max_args = -1,
	.options = {
		[OPT_DRY_RUN] = { 'n', "dry-run", NULL,
		    "show the diff without changing anything" },
		[OPT_MESSAGE] = GOV_OPTION_MESSAGE,
		[OPT_GLASS] = GOV_OPTION_GLASS,
		[OPT_CONFIRM] = CHANGESET_OPTION_CONFIRM,
		[OPT_FOR] = CHANGESET_OPTION_FOR,
		[OPT_PUBLISH] = RESTORE_OPTION_PUBLISH,
	},
	.socket_only = true,
	.run = undelete_run,
};
