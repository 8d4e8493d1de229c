/*
 * cmd_sync.c: wait until all that was committed anywhere is visible here.
 */
#include "config.h"

#include "base/clock.h"
#include "base/when.h"
#include "gov/gov.h"

static int	sync_run(const struct gov_args *);

enum { OPT_ALL, OPT_WITHIN };

const struct cmd cmd_sync = {
	.name = "sync",
	.args = "[DIRECTORY]",
	.help = "wait until all earlier commits are visible on this host",
	.example = "gov sync --all --timeout 30s",
	.max_args = 1,
	.options = {
		[OPT_ALL] = { 'a', "all", NULL,
		    "wait for every host that is up, and list the hosts that are down" },
		[OPT_WITHIN] = { 'w', "within", "DURATION",
		    "with --all: exit 1 if a host has still not applied the commits after this "
		    "time (default: 10s)" },
	},
	.aliases = { { "timeout", OPT_WITHIN } },
	.run = sync_run,
};

static int
sync_run(const struct gov_args *args)
{
	const char *within = args->value[OPT_WITHIN];
	bool all = args->value[OPT_ALL] != NULL;
	uint64_t within_ns = SYNC_WITHIN_S * NS_PER_S;

	if (within != NULL && !all)
		return gov_misuse("sync: --within (--timeout) requires --all");
	if (within != NULL &&
	    (!when_parse_duration(within, UINT32_MAX, &within_ns) || within_ns == 0))
		return gov_usage("--within %s: expected a duration, for example 10s or 2m", within);
	return action_sync(args, all, within_ns);
}
