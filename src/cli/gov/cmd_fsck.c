/*
 * cmd_fsck.c: is what a host has on its disk whole?
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "fsck/fsck.h"
#include "gov/gov.h"

static int	fsck_main(const struct gov_args *);
static void	print_verdict(void *, const char *, enum fsck_verdict, const char *);

enum { OPT_REPAIR, OPT_ACCEPT_LOSS };

const struct cmd cmd_fsck = {
	.name = "fsck",
	.args = "STATE-DIR",
	.help = "check or repair the state directory of a stopped host",
	.example = "gov fsck /var/lib/govfs",
	.min_args = 1,
	.max_args = 1,
	.options = {
		[OPT_REPAIR] = { 0, "repair", NULL,
		    "repair damage if no committed change would be lost" },
		[OPT_ACCEPT_LOSS] = { 0, "accept-loss", NULL,
		    "with --repair: repair even if committed changes are lost" },
	},
	.run = fsck_main,
};

static int
fsck_main(const struct gov_args *args)
{
	/* Those of fsck(8). */
	static const int codes[] = { [FSCK_GOOD] = 0, [FSCK_MENDED] = 1,
		[FSCK_WRONG] = 4 };
	const struct fsck fsck = { .state_dir = args->argv[0],
		.repair = args->value[OPT_REPAIR] != NULL,
		.accept_loss = args->value[OPT_ACCEPT_LOSS] != NULL,
		.say = print_verdict,
		.ctx = (void *)(uintptr_t)args };
	int worst;

	log_set_level(LOG_LEVEL_ERROR); /* the rest is said here */
	worst = fsck_run(&fsck);
	if (worst >= 0)
		return codes[worst];
	gov_fail("%s: %s", args->argv[0], worst == -EBUSY ?
	    "govfsd is using this state directory; stop it first with 'systemctl stop "
	    "govfs'" : worst == -ENOENT ?
	    "not a govfs state directory" : strerror(-worst));
	return 8;
}

static void
print_verdict(void *ctx, const char *what, enum fsck_verdict verdict, const char *text)
{
	static const char *const words[] = { [FSCK_GOOD] = "good",
		[FSCK_MENDED] = "mended", [FSCK_WRONG] = "wrong" };

	if (((const struct gov_args *)ctx)->json)
		gov_print_json(json_pack("{s:s, s:s, s:s}", "what", what,
		    "verdict", words[verdict], "text", text));
	else
		printf("%s: %s\n", what, text);
}
