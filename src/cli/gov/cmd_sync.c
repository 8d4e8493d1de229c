/*
 * cmd_sync.c: wait until all that was committed anywhere is visible here.
 */
#include "config.h"

#include <errno.h>

#include "actions/loaded.h"
#include "base/clock.h"
#include "base/when.h"
#include "gov/gov.h"

static int	sync_run(const struct gov_args *);

enum { OPT_ALL, OPT_LOADED, OPT_WITHIN };

const struct cmd cmd_sync = {
	.name = "sync",
	.args = "[DIRECTORY] | --loaded PATH",
	.help = "wait until all earlier commits are visible on this host",
	.example = "gov sync --all --timeout 30s",
	.max_args = 1,
	.options = {
		[OPT_ALL] = { 'a', "all", NULL,
		    "wait for every host that is up, and list the hosts that are down" },
		[OPT_LOADED] = { 0, "loaded", NULL,
		    "wait until every reloader of PATH has loaded its current content" },
		[OPT_WITHIN] = { 'w', "within", "DURATION",
		    "with --all or --loaded: exit 1 if a host is still behind after this time "
		    "(default: 10s)" },
	},
	.aliases = { { "timeout", OPT_WITHIN } },
	.run = sync_run,
};

static int
sync_run(const struct gov_args *args)
{
	const char *within = args->value[OPT_WITHIN];
	bool all = args->value[OPT_ALL] != NULL, loaded = args->value[OPT_LOADED] != NULL;
	uint64_t within_ns = SYNC_WITHIN_S * NS_PER_S;

	if (loaded && (all || args->argc == 0))
		return gov_misuse("sync: --loaded requires a PATH, and excludes --all");
	if (within != NULL && !all && !loaded)
		return gov_misuse("sync: --within (--timeout) requires --all or --loaded");
	if (within != NULL &&
	    (!when_parse_duration(within, UINT32_MAX, &within_ns) || within_ns == 0))
		return gov_usage("--within %s: expected a duration, for example 10s or 2m", within);
	if (loaded)
		return action_sync_loaded(args, args->argv[0], within_ns);
	return action_sync(args, all, within_ns);
}
