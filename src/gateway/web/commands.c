/*
 * commands.c: the worker process for the unversioned routes, such as /api/log.
 *
 * Their released format is the JSON output of a gov command, so they run the same actions as gov.
 * The request comes on standard input, and gov_delegate() confines the action to the control socket
 * and the client's token.  Do not add routes here, but to protocol/operations.def.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "actions/actions.h"
#include "actions/restore.h"
#include "base/clock.h"
#include "govcommon/delegate.h"
#include "web/web.h"

enum { LOG_CHANGES = 500 };

static const char *
parameter(const json_t *request, const char *name)
{
	return *gov_str(request, name) != '\0' ? gov_str(request, name) : NULL;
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
run_named(const char *name, const struct gov_args *args, const json_t *request)
{
	const char *word = parameter(request, "word"), *why = parameter(request, "why");

	if (strcmp(name, "log") == 0)
		return action_log(args, &(const struct log_filter){LOG_CHANGES, .since = word});
	if (strcmp(name, "show") == 0)
		return action_show(args);
	if (strcmp(name, "blame") == 0)
		return action_blame(args);
	if (strcmp(name, "freeze") == 0)
		return action_freeze(args, why, word);
	if (strcmp(name, "thaw") == 0)
		return action_thaw(args);
	if (strcmp(name, "break") == 0)
		return action_break_lock(args, word, why,
		    json_is_true(json_object_get(request, "force")) ? BREAK_BY_FORCE :
		    BREAK_AND_REPORT);
	if (strcmp(name, "confirm") == 0 || strcmp(name, "undo") == 0)
		return action_confirm(args, word, strcmp(name, "undo") == 0);
	if (strcmp(name, "sync") == 0)
		return action_sync(args, true, SYNC_WITHIN_S * NS_PER_S);
	return run_restore(args, request, strcmp(name, "preview") == 0);
}

int
web_worker_main(void)
{
	static struct gov_delegation client;
	static json_t *input;
	const json_t *request;
	const char *name, *why;
	char operand[2 * LIMIT_PATH], *path;
	struct gov_args args = {.json = true, .argv = (char *[]){operand, NULL}};
	int code;

	input = json_loadf(stdin, 0, NULL);
	request = json_object_get(input, "request");
	client = (struct gov_delegation){.control = gov_str(input, "control"),
	    .root = gov_str(input, "root"), .person = gov_str(input, "person"),
	    .uid = (uid_t)gov_int(input, "uid"), .keys = json_object_get(input, "credentials")};
	if (!json_is_object(request) || !json_is_string(json_object_get(client.keys, "token")))
		return gov_usage(WEB_WORKER_OPTION " is used only by govfs-web itself");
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
	code = gov_json_finish(run_named(name, &args, request));
	return fflush(stdout) == 0 && !ferror(stdout) ? code : gov_fail("cannot store the reply");
}
