/*
 * cmd_show.c: gov show and gov blame.
 */
#include "config.h"

#include "govhistory/govhistory.h"
#include "govhistory/proposal.h"

static int
show_run(const struct gov_args *args)
{
	if (args->value[0] == NULL)
		return action_show(args);
	return args->argc == 0 ? proposal_show(args, args->value[0]) :
	    gov_misuse("show: specify either a revision or --proposal, not both");
}

const struct cmd cmd_show = {
	.name = "show",
	.args = "[REVISION]",
	.help = "show one change and its diff (default: the latest change)",
	.example = "gov show 4711",
	.max_args = 1,
	.options = { { 'p', "proposal", "N", "show proposal N (a change submitted for approval) "
	    "instead of a revision" } },
	.run = show_run,
};

const struct cmd cmd_blame = {
	.name = "blame",
	.args = "FILE [REVISION]",
	.help = "show who last changed each line of a file, and when",
	.example = "gov blame /gov/config/app.conf",
	.min_args = 1,
	.max_args = 2,
	.run = action_blame,
};
