/*
 * command_line.h: option parsing, help and shell completion.  All three are derived from
 * the same tables: struct cmd, and the command groups in gov.c.
 */
#ifndef GOV_COMMAND_LINE_H
#define GOV_COMMAND_LINE_H

#include <stdio.h>

#include "govcommon/govcommon.h"
#include "govcommon/remote.h"

/* A section of gov --help.  A NULL title ends a list of groups. */
struct cmd_group {
	const char *title;
	const struct cmd *const *cmds; /* ends with NULL */
};

/* One long option that a command accepts: its own, a second name, or a common one. */
struct cmd_option {
	struct gov_option option;
	int slot;	      /* index into gov_args.value; common options come after those */
	const char *alias_of; /* for an older name, the standard one; otherwise NULL */
};

enum { CMD_OPTIONS_MAX = GOV_OPTIONS_MAX + GOV_ALIASES_MAX + 8 };

/* command_line.c */
size_t cmd_list_options(const struct cmd *, struct cmd_option ret[CMD_OPTIONS_MAX]);
/* argv[0] is the command's name; argv is reordered.  Returns EXIT_OK, or EXIT_HELP after
 * printing the reason.  Either way, the results have every option that was recognized. */
int cmd_parse(const struct cmd *, int argc, char **argv, struct gov_args *ret,
    struct gov_remote_options *ret_remote);

/* url.c */
bool cmd_works_by_url(const struct cmd *);
/* Selects the URL transport if the options or the environment ask for it.  An exit status. */
int cmd_select_url(const struct cmd *, const struct gov_args *, struct gov_remote_options *);

/* help.c */
void help_print_groups(FILE *, const struct cmd_group *);
void help_print_usage(FILE *, const struct cmd *);
void help_print_actions(FILE *, const struct cmd *);
void help_print_command(FILE *, const struct cmd *);

/* suggest.c: what to type after "gov" instead of an unknown word; NULL if nothing is similar. */
const char *suggest_command(const struct cmd_group *, const char *word);
/* The name of the long option that resembles "--WORD[=VALUE]", or NULL. */
const char *suggest_option(const struct cmd *, const char *word);
/* After a failure: prints a hint if the first operand is a subcommand of another tool. */
void suggest_after_failure(const struct cmd *, const struct gov_args *);

/* completion.c: prints the script for "bash" or "zsh".  Returns an exit code. */
int completion_print(const struct cmd_group *, const char *shell);

#endif
