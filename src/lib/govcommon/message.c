/*
 * message.c: what the operator says of his change.
 *
 * The daemon takes it from the environment that a program was begun with, as it does
 * of any program (caller/who.c).  So that is begun anew.
 */
#include "config.h"

#include "govcommon/govcommon.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "rules/rules.h"

static const char *
option_of(const struct cmd *cmd, const struct gov_args *args, const char *name)
{
	for (int i = 0; i < GOV_OPTIONS_MAX && cmd->options[i].name != NULL; i++)
		if (strcmp(cmd->options[i].name, name) == 0)
			return args->value[i];
	return NULL;
}

int
gov_begin_with(const struct gov_args *args, const char *variable, const char *text)
{
	const char *said = getenv(variable);
	char program[PATH_MAX];
	ssize_t n;

	if (said != NULL && strcmp(said, text) == 0)
		return EXIT_OK;
	n = readlink("/proc/self/exe", program, sizeof(program) - 1);
	if (n > 0 && setenv(variable, text, 1) == 0) {
		program[n] = '\0';
		execv(program, args->called);
	}
	return gov_fail("cannot re-execute gov with %s set: %s", variable, strerror(errno));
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
