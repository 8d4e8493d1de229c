/*
 * completion.c: generates the completion function _gov for bash and for zsh.
 */
#include "config.h"

#include <string.h>

#include "gov/command_line.h"

/*
 * For both shells: takes the words before the cursor, and prints the hosts or other names that fit
 * there.  Other users choose those names, and compgen expands its words, so only plain names pass.
 */
static const char names_function[] =
    "_gov_names()\n"
    "{\n"
    "\tlocal word previous='' list key n=0\n"
    "\tlocal -a cluster=()\n"
    "\tfor word in \"${@:3}\"; do\n"
    "\t\t[[ $word != '=' ]] || continue\n"
    "\t\tcase $previous:$word in\n"
    "\t\t--mount:* | --state:*) cluster+=(\"$previous=$word\") word='' ;;\n"
    "\t\t:--mount=* | :--state=*) cluster+=(\"$word\") word='' ;;\n"
    "\t\t-*:* | :-*=* | :--json | :--up) word='' ;;\n"
    "\t\t:--private | :--public | :--dry-run) word='' ;;\n"
    "\t\t:-*) ;;\n"
    "\t\t*) n=$((n + 1)) word='' ;;\n"
    "\t\tesac\n"
    "\t\tprevious=$word\n"
    "\tdone\n"
    "\tcase $2:$n:$previous:${@: -1} in\n"
    "\tmember:1::* | transfer:0::* | log:*:--host) list=members key=host ;;\n"
    "\tservices:0::*) list=services key=name ;;\n"
    "\taccess:2::*) [[ \" $* \" != *' grant '* ]] || echo read write; return 0 ;;\n"
    "\taccess:1::* | access:*:--who)\n"
    "\t\t[[ $previous != --who && \" $* \" == *' show '* ]] || {\n"
    "\t\t\ttimeout 5 gov account list \"${cluster[@]}\" | sed '1d; s/ .*//'\n"
    "\t\t\ttimeout 5 getent passwd\n"
    "\t\t\ttimeout 5 getent group | sed 's/^/@/'\n"
    "\t\t} 2>/dev/null | cut -d : -f 1 | grep -xE '[A-Za-z0-9._@+-]+'\n"
    "\t\treturn 0 ;;\n"
    "\t*) return 0 ;;\n"
    "\tesac\n"
    "\ttimeout 5 gov $list --json \"${cluster[@]}\" 2>/dev/null |\n"
    "\t    grep -oE \"\\\"$key\\\":\"'\"[A-Za-z0-9._@/+-]+\"' | cut -d '\"' -f 4\n"
    "}\n";

static void
each_command(const struct cmd_group *groups, void (*print)(const struct cmd *))
{
	for (; groups->title != NULL; groups++) {
		for (const struct cmd *const *cmd = groups->cmds; *cmd != NULL; cmd++)
			print(*cmd);
	}
}

static void
print_action_names(const struct cmd *cmd)
{
	for (const struct gov_action *a = cmd->actions; a != NULL && a->name != NULL; a++)
		printf("%s ", a->name);
}

static void
print_bash_name(const struct cmd *cmd)
{
	printf("%s ", cmd->name);
}

static void
print_bash_case(const struct cmd *cmd)
{
	struct cmd_option options[CMD_OPTIONS_MAX];
	size_t n = cmd_list_options(cmd, options);

	printf("\t%s) options='", cmd->name);
	for (size_t i = 0; i < n; i++)
		printf("--%s ", options[i].option.name);
	printf("' actions='");
	print_action_names(cmd);
	puts("' ;;");
}

static void
print_bash(const struct cmd_group *groups)
{
	fputs(names_function, stdout);
	printf("_gov()\n{\n"
	    "\tlocal cur=${COMP_WORDS[COMP_CWORD]} words='' options='' actions=''\n"
	    "\tlocal commands='");
	each_command(groups, print_bash_name);
	puts("'\n\tcase ${COMP_WORDS[1]} in\n"
	    "\thelp) actions=$commands ;;");
	each_command(groups, print_bash_case);
	puts("\tesac\n"
	    "\tif [ \"$COMP_CWORD\" = 1 ]; then\n"
	    "\t\twords=\"$commands help\"\n"
	    "\telif [[ $cur == -* && \"${COMP_WORDS[*]:0:COMP_CWORD} \" != *' -- '* ]]; then\n"
	    "\t\twords=$options\n"
	    "\telif [ \"$COMP_CWORD\" = 2 ] && [ -n \"$actions\" ]; then\n"
	    "\t\twords=$actions\n"
	    "\telif [ \"${COMP_WORDS[*]:1:COMP_CWORD-1}\" = 'debug fault' ]; then\n"
	    "\t\twords=$(gov debug fault 2>/dev/null | cut -d ' ' -f 1)\n"
	    "\telse\n"
	    "\t\twords=$(_gov_names \"${COMP_WORDS[@]:0:COMP_CWORD}\")\n"
	    "\tfi\n"
	    "\tmapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$cur\")\n"
	    "}\n"
	    "complete -o default -F _gov gov");
}

/* Prints text inside single quotes, with a backslash before each character of `special'. */
static void
print_zsh_text(const char *text, const char *special)
{
	for (; *text != '\0'; text++) {
		if (*text == '\'')
			fputs("'\\'", stdout);
		else if (strchr(special, *text) != NULL)
			putchar('\\');
		putchar(*text);
	}
}

static void
print_zsh_name(const struct cmd *cmd)
{
	printf("\t\t'%s:", cmd->name);
	print_zsh_text(cmd->help, "");
	puts("'");
}

static void
print_zsh_option(const struct gov_option *o)
{
	if (o->letter != 0)
		printf("\t\t{-%c%s,--%s%s}'[", o->letter, o->arg != NULL ? "+" : "", o->name,
		    o->arg != NULL ? "=" : "");
	else
		printf("\t\t'--%s%s[", o->name, o->arg != NULL ? "=" : "");
	print_zsh_text(o->help, "[]:");
	putchar(']');
	if (o->arg != NULL) {
		putchar(':');
		print_zsh_text(o->arg, ":");
		printf(":%s", strcmp(o->arg, "DIR") == 0 ? "_files -/" :
		    strstr(o->arg, "FILE") != NULL ? "_files" : " ");
	}
	puts("' \\");
}

static void
print_zsh_case(const struct cmd *cmd)
{
	struct cmd_option options[CMD_OPTIONS_MAX];
	size_t n = cmd_list_options(cmd, options);

	printf("\t%s) _arguments -s -S \\\n", cmd->name);
	for (size_t i = 0; i < n; i++)
		print_zsh_option(&options[i].option);
	if (cmd->actions != NULL) {
		printf("\t\t'1:action:(");
		print_action_names(cmd);
		puts(")' \\");
	}
	puts(cmd->max_args == 0 ? "\t\t;;" : "\t\t'*:operand:_files' ;;");
}

static void
print_zsh(const struct cmd_group *groups)
{
	fputs(names_function, stdout);
	puts("_gov()\n{\n"
	    "\tlocal -a gov_commands=(\n"
	    "\t\t'help:show the options of a command'");
	each_command(groups, print_zsh_name);
	puts("\t)\n"
	    "\tif (( CURRENT == 2 )) || [[ $words[2] == help ]]; then\n"
	    "\t\t_describe command gov_commands\n"
	    "\t\treturn\n"
	    "\tfi\n"
	    "\tif [[ $PREFIX != -* ]]; then\n"
	    "\t\tcompadd -- $(_gov_names \"${(@Q)words[1,CURRENT-1]}\") && return\n"
	    "\tfi\n"
	    "\tshift words\n"
	    "\t(( CURRENT-- ))\n"
	    "\tcase $words[1] in");
	each_command(groups, print_zsh_case);
	puts("\tesac\n}\ncompdef _gov gov");
}

int
completion_print(const struct cmd_group *groups, const char *shell)
{
	if (shell != NULL && strcmp(shell, "bash") == 0)
		print_bash(groups);
	else if (shell != NULL && strcmp(shell, "zsh") == 0)
		print_zsh(groups);
	else
		return gov_usage("--completion requires the name of a shell: bash or zsh");
	return EXIT_OK;
}
