/*
 * help.c: gov --help and gov help COMMAND.
 *
 * Scripts read the layout: in the overview, only command lines begin with two spaces, and in
 * a command's help, each long option starts in column 7.
 */
#include "config.h"

#include <string.h>

#include "gov/command_line.h"

enum { LINE_WIDTH = 79, COMMAND_WIDTH = 12, OPTION_WIDTH = 27 };

/* Prints `term', then `text' word-wrapped in a column to the right of `margin'. */
static void
print_entry(FILE *f, const char *term, int margin, const char *text)
{
	int column = fprintf(f, "  %-*s", margin - 2, term);

	if (column > margin)
		column = LINE_WIDTH;
	while (*text != '\0') {
		int len = (int)strcspn(text, " ");

		if (column + 1 + len > LINE_WIDTH)
			column = fprintf(f, "\n%*s", margin, "") - 1;
		column += fprintf(f, " %.*s", len, text);
		text += len + (text[len] == ' ');
	}
	fputc('\n', f);
}

static void
print_option(FILE *f, const struct cmd_option *entry)
{
	const struct gov_option *o = &entry->option;
	char term[LINE_WIDTH], alias[LINE_WIDTH], letter[5] = "    ";

	if (o->letter != 0)
		snprintf(letter, sizeof(letter), "-%c, ", o->letter);
	snprintf(term, sizeof(term), "%s--%s%s%s", letter, o->name, o->arg != NULL ? " " : "",
	    o->arg != NULL ? o->arg : "");
	if (entry->alias_of != NULL)
		snprintf(alias, sizeof(alias), "same as --%s", entry->alias_of);
	print_entry(f, term, OPTION_WIDTH, entry->alias_of != NULL ? alias : o->help);
}

void
help_print_groups(FILE *f, const struct cmd_group *groups)
{
	fputs("usage: gov COMMAND [OPTIONS] [ARGUMENTS]\n"
	    "Manage a govfs cluster and its replicated files.\n", f);
	for (; groups->title != NULL; groups++) {
		fprintf(f, "\n%s:\n", groups->title);
		for (const struct cmd *const *cmd = groups->cmds; *cmd != NULL; cmd++)
			print_entry(f, (*cmd)->name, COMMAND_WIDTH, (*cmd)->help);
	}
	fputs("\nRun 'gov help COMMAND' for options and an example. The reference is gov(1).\n", f);
}

void
help_print_usage(FILE *f, const struct cmd *cmd)
{
	fprintf(f, "usage: gov %s [OPTIONS]%s%s\n", cmd->name, *cmd->args != '\0' ? " " : "",
	    cmd->args);
}

void
help_print_actions(FILE *f, const struct cmd *cmd)
{
	char term[LINE_WIDTH];

	if (cmd->actions != NULL)
		fputs("\nActions:\n", f);
	for (const struct gov_action *a = cmd->actions; a != NULL && a->name != NULL; a++) {
		snprintf(term, sizeof(term), "%s %s", a->name, a->args);
		print_entry(f, term, OPTION_WIDTH, a->help);
	}
}

void
help_print_command(FILE *f, const struct cmd *cmd)
{
	struct cmd_option options[CMD_OPTIONS_MAX];
	size_t n = cmd_list_options(cmd, options);

	help_print_usage(f, cmd);
	fprintf(f, "%s\n", cmd->help);
	help_print_actions(f, cmd);
	fputs("\nOptions:\n", f);
	for (size_t i = 0; i < n; i++)
		print_option(f, &options[i]);
	if (cmd->example != NULL)
		fprintf(f, "\nExample:\n  %s\n", cmd->example);
	fprintf(f, "\nThe reference is gov-%s(1): run 'man gov-%s'.\n", cmd->name, cmd->name);
}
