/*
 * cmd_debug.c: fault points, metrics and digests of a running daemon.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "gov/gov.h"

static int	debug_run(const struct gov_args *);
static json_t  *fault_request(const struct gov_args *);
static void	print_fault(json_t *);
static void	print_digest(json_t *);
static void	print_reply_text(json_t *);

/* PATH is the mount whose daemon is asked; the operands follow the name. */
static const struct topic {
	const char *name;
	int max_args;
	void (*print)(json_t *);
} topics[] = {
	{ "digest", 0, print_digest },
	{ "dump", 0, print_reply_text },
	{ "fault", 2, print_fault },
	{ "metrics", 0, print_reply_text },
};

enum { OPT_MOUNT };

static const struct gov_action actions[] = {
	{ "metrics", "", "print the daemon's metrics in Prometheus format" },
	{ "digest", "", "print the revision, state digest and integrity check result" },
	{ "dump", "", "show committed changes that are not yet visible through the mount" },
	{ "fault", "[NAME VALUE]", "list the fault injection points, or set one" },
	{ NULL, NULL, NULL },
};

const struct cmd cmd_debug = {
	.name = "debug",
	.args = "fault [NAME VALUE] | metrics | digest | dump",
	.help = "inspect the daemon or inject faults for testing (root only)",
	.example = "gov debug digest",
	.actions = actions,
	.min_args = 1,
	.max_args = 3,
	.options = { [OPT_MOUNT] = GOV_OPTION_MOUNT },
	.run = debug_run,
};

static int
debug_run(const struct gov_args *args)
{
	const struct topic *t = NULL;
	json_t *request, *reply;
	int code = EXIT_OK;

	for (size_t i = 0; i < sizeof(topics) / sizeof(*t); i++)
		if (strcmp(topics[i].name, args->argv[0]) == 0)
			t = &topics[i];
	if (t == NULL || args->argc - 1 > t->max_args || args->argc == 2)
		return gov_usage("debug %s", cmd_debug.args);
	request = fault_request(args);
	if (request == NULL)
		return gov_usage("%s: not a number", args->argv[2]);
	reply = gov_ask(args, NULL, request);
	if (reply == NULL)
		return EXIT_FAILED;
	/* A tree that contradicts itself is a failure for scripts too. */
	if (t->print == print_digest && strcmp(gov_str(reply, "check"), "ok") != 0)
		code = EXIT_FAILED;
	if (args->json) {
		gov_print_json(reply);
		return code;
	}
	t->print(reply);
	json_decref(reply);
	return code;
}

static json_t *
fault_request(const struct gov_args *args)
{
	json_t *request = json_pack("{s:s}", "request", args->argv[0]);
	long long value;
	char *end;

	if (args->argc < 3)
		return request;
	errno = 0;
	value = strtoll(args->argv[2], &end, 10);
	if (errno != 0 || end == args->argv[2] || *end != '\0') {
		json_decref(request);
		return NULL;
	}
	json_object_set_new(request, "name", json_string(args->argv[1]));
	json_object_set_new(request, "value", json_integer(value));
	return request;
}

/* Setting one says nothing; listing shows all. */
static void
print_fault(json_t *reply)
{
	const char *name;
	json_t *value;

	json_object_foreach(reply, name, value)
		printf("%s %lld\n", name, (long long)json_integer_value(value));
}

static void
print_digest(json_t *reply)
{
	printf("%lld %s %s\n", gov_int(reply, "rev"), gov_str(reply, "digest"),
	    gov_str(reply, "check"));
}

static void
print_reply_text(json_t *reply)
{
	fputs(gov_str(reply, "text"), stdout);
}
