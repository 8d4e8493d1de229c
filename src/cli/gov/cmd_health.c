/*
 * cmd_health.c: is the cluster well, and if not, what is to be done?
 *
 * For people, and for monitoring that knows Nagios' plugins: its exit codes, and a first
 * line that says it all.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/when.h"
#include "gov/gov.h"
#include "govcommon/remote.h"
#include "govhosts/health.h"
#include "govpartitions/govpartitions.h"
#include "govrules/govrules.h"

static int	health_run(const struct gov_args *);

enum { WARNING = 1, CRITICAL = 2, UNKNOWN = 3 };
enum { OPT_HISTORY };

const struct cmd cmd_health = {
	.name = "health",
	.args = "[PATH]",
	.help = "check cluster health and suggest a remedy for each alarm",
	.example = "gov health",
	.max_args = 1,
	.misused = UNKNOWN,
	.options = {
		[OPT_HISTORY] = { 0, "history", NULL,
		    "list the alarms that this host has seen, newest first" },
	},
	.run = health_run,
};

static int
print_alarm_history(const struct gov_args *args)
{
	json_t *alarm, *reply = gov_ask(args, args->argc > 0 ? args->argv[0] : NULL,
	    json_pack("{s:s}", "request", "alarm-history"));
	char raised[WHEN_BYTES], cleared[WHEN_BYTES];
	size_t i;

	if (reply == NULL)
		return UNKNOWN;
	if (!args->json)
		gov_print("%-19s  %-19s  %-8s  %s", "RAISED", "CLEARED", "LEVEL", "ALARM");
	json_array_foreach(json_object_get(reply, "alarms"), i, alarm) {
		uint64_t ended_s = (uint64_t)gov_int(alarm, "ended_s");

		if (args->json)
			gov_print_json(json_incref(alarm));
		else
			gov_print("%-19s  %-19s  %-8s  %s: %s",
			    when_print((uint64_t)gov_int(alarm, "since_s"), raised),
			    ended_s != 0 ? when_print(ended_s, cleared) : "active",
			    gov_str(alarm, "level"), gov_str(alarm, "code"),
			    gov_str(alarm, "text"));
	}
	json_decref(reply);
	return EXIT_OK;
}

/* A notice does not affect the level or the exit status. */
static void
print_notices(const json_t *notices)
{
	json_t *notice;
	size_t i;

	json_array_foreach(notices, i, notice)
		printf("notice: %s\n    %s\n", gov_str(notice, "text"), gov_str(notice, "remedy"));
}

/* These take a search of the tree, so they have a request of their own.  Only root gets them. */
static void
add_account_notices(const struct gov_args *args, json_t *health)
{
	struct gov_place place;
	json_t *reply;

	if (!gov_find(args, args->argc > 0 ? args->argv[0] : NULL, &place))
		return;
	reply = gov_try_optional(&place, json_pack("{s:s}", "request", "account-notices"));
	(void)json_array_extend(json_object_get(health, "notices"),
	    json_object_get(reply, "notices"));
	json_decref(reply);
	gov_place_fini(&place);
}

static int
health_run(const struct gov_args *args)
{
	const char *level;
	json_t *reply;
	int code;

	gov_failed = UNKNOWN;
	if (args->argc > 0)
		gov_refuse_url_partition(args->argv[0]);
	if (args->value[OPT_HISTORY] != NULL)
		return print_alarm_history(args);
	reply = gov_ask(args, args->argc > 0 ? args->argv[0] : NULL, health_request());
	if (reply == NULL)
		return UNKNOWN;
	if (!gov_is_remote()) {
		(void)json_array_append_new(json_object_get(reply, "notices"),
		    replaced_programs_notice());
		add_account_notices(args, reply);
	}
	level = gov_str(reply, "level");
	code = strcmp(level, "ok") == 0 ? EXIT_OK : strcmp(level, "warning") == 0 ? WARNING :
	    CRITICAL;
	if (args->json) {
		gov_print_json(reply);
		return code;
	}
	health_print_findings(stdout, reply);
	print_notices(json_object_get(reply, "notices"));
	partitions_print_health(json_object_get(reply, "partitions"));
	rollouts_print(json_object_get(reply, "rollouts"));
	json_decref(reply);
	return code;
}
