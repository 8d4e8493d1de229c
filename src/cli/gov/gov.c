/*
 * gov.c: the table of commands, their options and their help.
 */
#include "config.h"

#include "gov/gov.h"

#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>

static const struct cmd *const cmds[] = {
	&cmd_apply, &cmd_approve, &cmd_backup, &cmd_blame, &cmd_cat, &cmd_checkpoint, &cmd_confirm,
	&cmd_debug, &cmd_diff, &cmd_edit, &cmd_elect, &cmd_forget, &cmd_freeze, &cmd_fsck,
	&cmd_health, &cmd_import, &cmd_init, &cmd_invite, &cmd_join, &cmd_leave, &cmd_lock,
	&cmd_log, &cmd_member, &cmd_members, &cmd_note, &cmd_promote, &cmd_proposals, &cmd_put,
	&cmd_recover, &cmd_reject, &cmd_restore, &cmd_rollout, &cmd_rules, &cmd_show, &cmd_status,
	&cmd_step, &cmd_sync, &cmd_tag, &cmd_thaw, &cmd_top, &cmd_transfer, &cmd_ttl, &cmd_undelete,
	&cmd_watch, &cmd_web, &cmd_why,
};
#define N_CMDS (sizeof(cmds) / sizeof(cmds[0]))

enum { OPT_FIRST = 256, OPT_STATE = 512, OPT_JSON, OPT_HELP };

static void	print_help(FILE *);
static void	print_cmd_help(FILE *, const struct cmd *);
static int	parse_options(const struct cmd *, int, char **, struct gov_args *);

int
main(int argc, char **argv)
{
	struct gov_args args = { 0 };
	char *called[argc + 1];
	int code;

	if (argc < 2) {
		print_help(stderr);
		return EXIT_USAGE;
	}
	if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 ||
	    strcmp(argv[1], "help") == 0) {
		print_help(stdout);
		return EXIT_OK;
	}
	if (strcmp(argv[1], "--version") == 0) {
		puts(PACKAGE_STRING);
		return EXIT_OK;
	}
	memcpy(called, argv, sizeof(called)); /* getopt puts it in another order */
	args.called = called;
	for (size_t i = 0; i < N_CMDS; i++) {
		if (strcmp(cmds[i]->name, argv[1]) != 0)
			continue;
		code = parse_options(cmds[i], argc - 1, argv + 1, &args);
		if (code >= 0)
			return code == EXIT_USAGE && cmds[i]->misused != 0 ?
			    cmds[i]->misused : code;
		code = gov_say(cmds[i], &args);
		if (code == EXIT_OK)
			code = cmds[i]->run(&args);
		if (code == EXIT_HELP) {
			print_cmd_help(stderr, cmds[i]);
			return EXIT_USAGE;
		}
		/* What was lost earlier is not in the buffer any more. */
		errno = EIO;
		if ((fflush(stdout) == EOF || ferror(stdout)) &&
		    code == EXIT_OK)
			code = gov_fail("standard output: %s", strerror(errno));
		return code;
	}
	return gov_usage("there is no command '%s', see gov --help", argv[1]);
}

/* Turns the command's own options into getopt's; -1: go on and run it. */
static int
parse_options(const struct cmd *cmd, int argc, char **argv, struct gov_args *ret)
{
	struct option longs[GOV_OPTIONS_MAX + 4] = { 0 };
	char shorts[2 * GOV_OPTIONS_MAX + 4] = "h";
	const struct gov_option *o;
	size_t n = 0, len = strlen(shorts);
	int c;

	for (; n < GOV_OPTIONS_MAX && cmd->options[n].name != NULL; n++) {
		o = &cmd->options[n];
		longs[n] = (struct option){ o->name,
			o->arg != NULL ? required_argument : no_argument, NULL,
			OPT_FIRST + n };
		if (o->letter != 0)
			shorts[len++] = o->letter;
		if (o->letter != 0 && o->arg != NULL)
			shorts[len++] = ':';
	}
	longs[n] = (struct option){ "json", no_argument, NULL, OPT_JSON };
	longs[n + 1] = (struct option){ "help", no_argument, NULL, OPT_HELP };
	longs[n + 2] =
	    (struct option){ "state", required_argument, NULL, OPT_STATE };

	argv[0] = (char *)(uintptr_t) "gov"; /* who complains */
	while ((c = getopt_long(argc, argv, shorts, longs, NULL)) != -1) {
		for (size_t i = 0; c < OPT_FIRST && i < n; i++)
			if (cmd->options[i].letter == c)
				c = OPT_FIRST + i;
		if (c >= OPT_FIRST && c < OPT_FIRST + (int)n) {
			ret->value[c - OPT_FIRST] = optarg ? optarg : "";
		} else if (c == OPT_JSON) {
			ret->json = true;
		} else if (c == OPT_STATE) {
			ret->state = optarg;
		} else if (c == OPT_HELP || c == 'h') {
			print_cmd_help(stdout, cmd);
			return EXIT_OK;
		} else {
			print_cmd_help(stderr, cmd);
			return EXIT_USAGE;
		}
	}
	ret->argc = argc - optind;
	ret->argv = argv + optind;
	if (ret->argc < cmd->min_args ||
	    (cmd->max_args >= 0 && ret->argc > cmd->max_args)) {
		print_cmd_help(stderr, cmd);
		return EXIT_USAGE;
	}
	return -1;
}

static void
print_help(FILE *f)
{
	fputs("usage: gov COMMAND [OPTIONS] [ARGUMENTS]\n\n", f);
	for (size_t i = 0; i < N_CMDS; i++)
		fprintf(f, "  %-8s %s\n", cmds[i]->name, cmds[i]->help);
	fputs("\ngov COMMAND --help shows its options; gov(1) has it all.\n",
	    f);
}

static void
print_option(FILE *f, char letter, const char *name, const char *arg,
    const char *help)
{
	char left[64], brief[5] = "    ";

	if (letter != 0)
		snprintf(brief, sizeof(brief), "-%c, ", letter);
	snprintf(left, sizeof(left), "%s--%s%s%s", brief, name,
	    arg != NULL ? " " : "", arg != NULL ? arg : "");
	fprintf(f, "  %-24s %s\n", left, help);
}

static void
print_cmd_help(FILE *f, const struct cmd *cmd)
{
	const struct gov_option *o = cmd->options;

	fprintf(f, "usage: gov %s [OPTIONS]%s%s\n%s\n\n", cmd->name,
	    *cmd->args != '\0' ? " " : "", cmd->args, cmd->help);
	for (int i = 0; i < GOV_OPTIONS_MAX && o[i].name != NULL; i++)
		print_option(f, o[i].letter, o[i].name, o[i].arg, o[i].help);
	print_option(f, 0, "state", "DIR", "the daemon's state directory");
	print_option(f, 0, "json", NULL, "print JSON");
	print_option(f, 'h', "help", NULL, "print this");
}
