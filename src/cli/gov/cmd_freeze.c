/*
 * cmd_freeze.c: gov freeze and gov thaw.
 */
#include "config.h"

#include "base/when.h"
#include "gov/gov.h"

enum { OPT_UNTIL, OPT_WHY };

static int
list_frozen(const struct gov_args *args)
{
	json_t *snapshot = gov_ask(args, NULL, json_pack("{s:s}", "request", "snapshot")), *f;
	char since[WHEN_BYTES], until[WHEN_BYTES];
	size_t i;

	if (snapshot == NULL)
		return EXIT_FAILED;
	json_array_foreach(json_object_get(snapshot, "frozen"), i, f) {
		if (args->json)
			gov_print_json(json_incref(f));
		else
			gov_print("/%s: by %s, from %s until %s: %s", gov_str(f, "path"),
			    gov_str(f, "by"), when_print(gov_int(f, "since_s"), since),
			    gov_int(f, "until_s") != 0 ? when_print(gov_int(f, "until_s"), until) :
				"gov thaw", gov_str(f, "why"));
	}
	json_decref(snapshot);
	return EXIT_OK;
}

static int
freeze_run(const struct gov_args *args)
{
	const char *why = args->value[OPT_WHY], *until = args->value[OPT_UNTIL];

	if (args->argc > 0)
		return action_freeze(args, why, until);
	return why == NULL && until == NULL ? list_frozen(args) :
	    gov_misuse("freeze: missing operand: the path to freeze");
}

const struct cmd cmd_freeze = {
	.name = "freeze",
	.args = "[PATH]",
	.help = "block all changes to a path, or list the frozen paths",
	.example = "gov freeze -m INC-8 --until 2h /gov/config",
	.max_args = 1,
	.options = {
		[OPT_UNTIL] = { 'u', "until", "TIME",
		    "end the freeze at TIME, for example 2h, 06:00 or 2026-12-27 (default: "
		    "when 'gov thaw' is run)" },
		[OPT_WHY] = { 'm', "why", "TEXT",
		    "reason, shown to users whose writes are rejected (required)" },
	},
	.aliases = { { "message", OPT_WHY } },
	.socket_only = true,
	.run = freeze_run,
};

const struct cmd cmd_thaw = {
	.name = "thaw",
	.args = "PATH",
	.help = "allow changes to a frozen path again",
	.example = "gov thaw /gov/config",
	.min_args = 1,
	.max_args = 1,
	.options = { GOV_OPTION_MESSAGE },
	.socket_only = true,
	.run = action_thaw,
};
