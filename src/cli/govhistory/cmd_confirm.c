/*
 * cmd_confirm.c: gov confirm.
 */
#include "config.h"

#include "govhistory/govhistory.h"

enum { OPT_REV, OPT_UNDO, OPT_MESSAGE };

static int
confirm_run(const struct gov_args *args)
{
	return action_confirm(args, args->value[OPT_REV], args->value[OPT_UNDO] != NULL);
}

const struct cmd cmd_confirm = {
	.name = "confirm",
	.args = "[PATH]",
	.help = "confirm a change made with --confirm, or roll it back now",
	.example = "gov confirm /gov/config/firewall",
	.max_args = 1,
	.options = {
		[OPT_REV] = { 'r', "rev", "N",
		    "select the change by its revision (default: your only pending change)" },
		[OPT_UNDO] = { 'u', "undo", NULL, "roll the pending change back now instead of "
		    "confirming it" },
		[OPT_MESSAGE] = GOV_OPTION_MESSAGE,
	},
	.socket_only = true,
	.run = confirm_run,
};
