/*
 * cmd_undelete.c: what was removed comes back.
 */
#include "config.h"

#include "govhistory/govhistory.h"
#include "govhistory/restore.h"

enum { OPT_DRY_RUN, OPT_MESSAGE };

static int
undelete_run(const struct gov_args *args)
{
	struct restore_how r = {.absent = true, .dry_run = args->value[OPT_DRY_RUN] != NULL};

	return restore_past(args, &r);
}

const struct cmd cmd_undelete = {
	.name = "undelete",
	.args = "PATH...",
	.help = "bring back what was removed, as it was last",
	.min_args = 1,
	.max_args = -1,
	.options = {
		[OPT_DRY_RUN] = { 'n', "dry-run", NULL, "show what would change" },
		[OPT_MESSAGE] = GOV_OPTION_MESSAGE,
	},
	.run = undelete_run,
};
