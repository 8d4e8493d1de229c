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
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"

static const char *
message_of(const struct cmd *cmd, const struct gov_args *args)
{
	for (int i = 0; i < GOV_OPTIONS_MAX && cmd->options[i].name != NULL; i++)
		if (strcmp(cmd->options[i].name, "message") == 0)
			return args->value[i];
	return NULL;
}

static int
say_message(const struct gov_args *args, const char *text)
{
	char program[PATH_MAX];
	ssize_t n;

	if (strlen(text) > LIMIT_MESSAGE)
		return gov_usage("a message has no more than %d bytes", LIMIT_MESSAGE);
	n = readlink("/proc/self/exe", program, sizeof(program) - 1);
	if (n > 0 && setenv("GOV_MESSAGE", text, 1) == 0) {
		program[n] = '\0';
		execv(program, args->called);
	}
	return gov_fail("the message can't be told: %s", strerror(errno));
}

int
gov_say(const struct cmd *cmd, const struct gov_args *args)
{
	const char *text = message_of(cmd, args), *said = getenv("GOV_MESSAGE");

	return text == NULL || (said != NULL && strcmp(said, text) == 0) ? EXIT_OK :
	    say_message(args, text);
}

int
gov_say_unless(const struct gov_args *args, const char *text)
{
	return getenv("GOV_MESSAGE") != NULL ? EXIT_OK : say_message(args, text);
}
