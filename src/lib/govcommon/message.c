/*
 * message.c: what the operator says of his change.
 *
 * A control request carries the message.  For a write to the mount, govfsd reads it from the
 * environment that the writer was started with (caller/who.c), so gov must re-execute itself.
 */
#include "config.h"

#include "govcommon/govcommon.h"

#include <errno.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "base/limits.h"
#include "rules/rules.h"

static bool socket_only; /* of the running command */
static char **deferred_argv; /* not NULL: the environment has changed since the exec */

static const char *
option_of(const struct cmd *cmd, const struct gov_args *args, const char *name)
{
	for (int i = 0; i < GOV_OPTIONS_MAX && cmd->options[i].name != NULL; i++)
		if (strcmp(cmd->options[i].name, name) == 0)
			return args->value[i];
	return NULL;
}

static int
reexecute(char **argv)
{
	char program[PATH_MAX];
	ssize_t n = readlink("/proc/self/exe", program, sizeof(program) - 1);

	if (n > 0) {
		program[n] = '\0';
		execv(program, argv);
	}
	return gov_fail("cannot re-execute gov to pass on the message: %s", strerror(errno));
}

int
gov_begin_with(const struct gov_args *args, const char *variable, const char *text)
{
	const char *said = getenv(variable);

	if (said != NULL && strcmp(said, text) == 0)
		return EXIT_OK;
	if (setenv(variable, text, 1) != 0)
		return gov_fail("out of memory");
	deferred_argv = args->called;
	return socket_only ? EXIT_OK : reexecute(args->called);
}

void
gov_prepare_mount_write(void)
{
	socket_only = false;
	if (deferred_argv != NULL)
		exit(reexecute(deferred_argv));
}

static int
say_message(const struct gov_args *args, const char *text)
{
	if (strlen(text) > LIMIT_MESSAGE)
		return gov_usage("the message must be at most %d bytes", LIMIT_MESSAGE);
	return gov_begin_with(args, "GOV_MESSAGE", text);
}

int
gov_say(const struct cmd *cmd, const struct gov_args *args)
{
	const char *text = option_of(cmd, args, "message");
	char glass[LIMIT_MESSAGE + 2];

	socket_only = cmd->socket_only;
	if (option_of(cmd, args, "break-glass") == NULL)
		return text == NULL ? EXIT_OK : say_message(args, text);
	if (text == NULL || text[strspn(text, " ")] == '\0')
		return gov_usage("--break-glass requires a reason; add --message TEXT");
	snprintf(glass, sizeof(glass), RULES_GLASS "%s", text);
	return say_message(args, glass);
}

int
gov_say_unless(const struct gov_args *args, const char *text)
{
	return getenv("GOV_MESSAGE") != NULL ? EXIT_OK : say_message(args, text);
}

static void
add_default(json_t *request, const char *key, const char *text)
{
	if (text != NULL && json_object_get(request, key) == NULL)
		json_object_set_new(request, key,
		    json_of_text(slice_of(text, strnlen(text, 2 * (size_t)LIMIT_MESSAGE))));
}

/* Approvals count user IDs, so that a person is the same with and without sudo(8). */
static void
add_sudo_uid(json_t *request)
{
	const char *number = getenv("SUDO_UID");
	const struct passwd *pw;

	if (json_object_get(request, "sudo_user") == NULL ||
	    json_object_get(request, "sudo_uid") != NULL)
		return;
	pw = getpwnam(gov_str(request, "sudo_user"));
	if (pw != NULL)
		json_set_number(request, "sudo_uid", pw->pw_uid);
	else if (number != NULL)
		json_set_number(request, "sudo_uid", (uint32_t)strtoul(number, NULL, 10));
}

void
gov_add_author(json_t *request)
{
	const char *message = getenv("GOV_MESSAGE");

	/* GOV_MESSAGE="break-glass: REASON" is the documented form for any program. */
	if (message != NULL && rules_glass(slice_str(message))) {
		json_object_set_new(request, "break_glass", json_true());
		message += strlen(RULES_GLASS);
	}
	add_default(request, "message", message);
	add_default(request, "program", program_invocation_short_name);
	add_default(request, "sudo_user", getenv("SUDO_USER"));
	add_default(request, "sudo_user", getenv("DOAS_USER"));
	add_sudo_uid(request);
	add_default(request, "traceparent", getenv("TRACEPARENT"));
}
