/*
 * web_request.c: serves the unversioned routes of govfs-web, such as /api/log.
 *
 * Their released format is the JSON output of a gov command, so govfs-web runs "gov --web-request"
 * for them, with the request on standard input.  gov_delegate() confines the command to the control
 * socket and the client's token.  Do not add routes here, but to protocol/operations.def.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "gov/gov.h"
#include "govcommon/delegate.h"
#include "govhistory/govhistory.h"
#include "govhistory/restore.h"

struct web_command {
	const char *name;
	const struct cmd *cmd;
	const char *word_option; /* receives the parameter "word" */
	const char *option, *value;
};

static const struct web_command commands[] = {
    {"log", &cmd_log, "since", "max-count", "500"},
    {"show", &cmd_show},
    {"blame", &cmd_blame},
    {"freeze", &cmd_freeze, "until"},
    {"thaw", &cmd_thaw},
    {"confirm", &cmd_confirm, "rev"},
    {"undo", &cmd_confirm, "rev", "undo", ""},
    {"sync", &cmd_sync, NULL, "all", ""},
};

static const char *
parameter(const json_t *request, const char *name)
{
	return *gov_str(request, name) != '\0' ? gov_str(request, name) : NULL;
}

static void
set_option(const struct cmd *cmd, struct gov_args *args, const char *name, const char *value)
{
	for (int i = 0; name != NULL && i < GOV_OPTIONS_MAX && cmd->options[i].name != NULL; i++) {
		if (strcmp(cmd->options[i].name, name) == 0)
			args->value[i] = value;
	}
}

static int
run_restore(const struct gov_args *args, const json_t *request, bool dry_run)
{
	struct restore_how how = {.to = parameter(request, "word"), .dry_run = dry_run};
	const char *if_rev = dry_run ? NULL : parameter(request, "if_rev");

	if (if_rev != NULL && (!gov_parse_rev(if_rev, &how.if_rev) || how.if_rev == 0))
		return gov_usage("if_rev %s: expected a revision number above 0", if_rev);
	return restore_past(args, &how);
}

static int
run_named(const char *name, struct gov_args *args, const json_t *request)
{
	const char *word = parameter(request, "word"), *why = parameter(request, "why");

	for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++) {
		const struct web_command *c = &commands[i];

		if (strcmp(c->name, name) != 0)
			continue;
		set_option(c->cmd, args, c->word_option, word);
		set_option(c->cmd, args, c->option, c->value);
		set_option(c->cmd, args, "why", why);
		return c->cmd->run(args);
	}
	return strcmp(name, "break") == 0 ? break_lock(args, word, why) :
	    run_restore(args, request, strcmp(name, "preview") == 0);
}

int
web_request_run(void)
{
	static struct gov_delegation client;
	static json_t *input;
	const json_t *request;
	const char *name, *why;
	char operand[2 * LIMIT_PATH], *path;
	struct gov_args args = {.json = true, .argv = (char *[]){operand, NULL}};

	input = json_loadf(stdin, 0, NULL);
	request = json_object_get(input, "request");
	client = (struct gov_delegation){.control = gov_str(input, "control"),
	    .root = gov_str(input, "root"), .person = gov_str(input, "person"),
	    .uid = (uid_t)gov_int(input, "uid"), .keys = json_object_get(input, "credentials")};
	if (!json_is_object(request) || !json_is_string(json_object_get(client.keys, "token")))
		return gov_usage("--web-request is used only by govfs-web");
	name = gov_str(request, "request");
	why = parameter(request, "why");
	path = gov_json_path(request, "path");
	if (strcmp(name, "show") == 0)
		snprintf(operand, sizeof(operand), "%s", gov_str(request, "word"));
	else
		snprintf(operand, sizeof(operand), "%s/%s", client.root, path);
	free(path);
	args.argc = *operand != '\0';
	json_object_set(client.keys, "sync", json_object_get(request, "sync"));
	gov_delegate(&client);
	gov_json_enable();
	if (clearenv() != 0 || (why != NULL && setenv("GOV_MESSAGE", why, 1) != 0))
		return gov_fail("out of memory");
	return gov_json_finish(run_named(name, &args, request));
}
