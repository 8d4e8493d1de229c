/*
 * cmd_apply.c: several files at once, from a directory, a tar file or a patch.
 */
#include "config.h"

#include "base/limits.h"
#include "govhistory/draft.h"
#include "govhistory/govhistory.h"

enum { OPT_CHECK, OPT_MERGE, OPT_DRY_RUN, OPT_CONFIRM, OPT_FOR, OPT_MESSAGE, OPT_GLASS, OPT_STRIP };

static int
apply_run(const struct gov_args *args)
{
	struct draft_end end = {.check = args->value[OPT_CHECK],
	    .merge = args->value[OPT_MERGE] != NULL,
	    .dry_run = args->value[OPT_DRY_RUN] != NULL};
	const char *strip = args->value[OPT_STRIP];
	struct tree_draft d;
	uint64_t level = 0;
	int code = draft_parse_trial(args->value[OPT_CONFIRM], args->value[OPT_FOR], &end);

	if (strip != NULL && (!gov_parse_rev(strip, &level) || level > LIMIT_PATH))
		return gov_usage("-p %s: expected a number of path components", strip);
	if (code == EXIT_OK)
		code = draft_begin(args, args->argv[1], &d);
	if (code != EXIT_OK)
		return code;
	gov_job_begin(&d.place, "apply");
	gov_job_step("copying files");
	code = bring(&d, args->argv[0], strip != NULL ? (int)level : -1);
	if (code == EXIT_OK)
		code = draft_publish(args, &d, &end);
	draft_fini(&d);
	return code;
}

const struct cmd cmd_apply = {
	.name = "apply",
	.args = "DIR|FILE.tar|PATCH|- TARGET",
	.help = "atomically change files from a directory, tar file or patch",
	.example = "git diff | gov apply --message 'release 42' - /gov/config/app",
	.min_args = 2,
	.max_args = 2,
	.options = {
		[OPT_CHECK] = { 'c', "check", "CMD",
		    "run this shell command in a temporary copy that contains the change, and "
		    "commit only if the command succeeds" },
		[OPT_MERGE] = { 'm', "merge", NULL,
		    "if another writer has changed the same files, merge both changes instead of "
		    "failing with exit status 4" },
		[OPT_DRY_RUN] = { 'n', "dry-run", NULL,
		    "show the diff without changing anything" },
		[OPT_CONFIRM] = DRAFT_OPTION_CONFIRM,
		[OPT_FOR] = DRAFT_OPTION_FOR,
		[OPT_MESSAGE] = DRAFT_OPTION_MESSAGE,
		[OPT_GLASS] = GOV_OPTION_GLASS,
		[OPT_STRIP] = { 'p', "strip", "N", "strip N leading components from the file "
		    "names in a patch (default: inferred from the patch headers)" },
	},
	.run = apply_run,
};
