/*
 * command_line.c: splits a command line into options and operands.
 */
#include "config.h"

#include "gov/command_line.h"

#include <getopt.h>
#include <string.h>

enum { SLOT_MOUNT = GOV_OPTIONS_MAX, SLOT_STATE, SLOT_JSON, SLOT_HELP, SLOT_URL, SLOT_TOKEN_FILE,
	SLOT_CA_FILE, SLOT_ALLOW_HTTP };
/* Results of getopt_long(): an operand, and the long option in slot 0. */
enum { GETOPT_OPERAND = 1, GETOPT_SLOT = 256 };

struct parser {
	const struct cmd *cmd;
	struct cmd_option options[CMD_OPTIONS_MAX];
	size_t n_options, n_local; /* the options for a URL come last */
	struct option longs[CMD_OPTIONS_MAX + 1];
	char shorts[2 * CMD_OPTIONS_MAX + 3];
};

static const struct cmd_option common_options[] = {
    {{0, "mount", "DIR", "use the govfs mounted at DIR (default: the mount of the path "
	"operand, else " GOV_MOUNT_DEFAULT ", else the only govfs mount)"}, SLOT_MOUNT, NULL},
    {{0, "state", "DIR", "state directory of the host (default: found through the mount, "
	"else " GOV_STATE_DEFAULT ")"}, SLOT_STATE, NULL},
    {{0, "json", NULL, "print results and errors as JSON, one object per line"}, SLOT_JSON, NULL},
    {{'h', "help", NULL, "show this help"}, SLOT_HELP, NULL},
};

static const struct cmd_option url_options[] = {
    {{0, "url", "URL[,URL...]", "use the cluster at this URL, with the API token in "
	"$GOV_API_TOKEN; further URLs are for failover (default: $GOV_URL)"}, SLOT_URL, NULL},
    {{0, "api-token-file", "FILE", "with a URL: read the API token from FILE (default: "
	"$GOV_API_TOKEN_FILE)"}, SLOT_TOKEN_FILE, NULL},
    {{0, "ca-file", "FILE", "with a URL: trust only the CA certificates in FILE (default: "
	"$GOV_CA_FILE, else those of the system)"}, SLOT_CA_FILE, NULL},
    {{0, "allow-http", NULL, "with a URL: send the token unencrypted to an http:// URL that is "
	"not on this machine"}, SLOT_ALLOW_HTTP, NULL},
};
enum { N_URL_OPTIONS = sizeof(url_options) / sizeof(*url_options) };

/* Abbreviations that worked in a release, before a newer option made them ambiguous. */
static const struct {
	const char *cmd, *word, *option;
} kept_abbreviations[] = {
    {"rollout", "d", "detach"},
    {"rollout", "de", "detach"},
    {"rollout", "r", "rings"},
    {"services", "h", "help"},
};

static bool
has_own_option(const struct cmd *cmd, const char *name)
{
	for (int i = 0; i < GOV_OPTIONS_MAX && cmd->options[i].name != NULL; i++) {
		if (strcmp(cmd->options[i].name, name) == 0)
			return true;
	}
	return false;
}

/* Lists an option under its standard name, and then under its older name if it has one. */
static size_t
list_names(const struct cmd *cmd, int slot, struct cmd_option *ret)
{
	const struct gov_option *o = &cmd->options[slot];

	ret[0] = (struct cmd_option){*o, slot, NULL};
	for (int i = 0; i < GOV_ALIASES_MAX && cmd->aliases[i].name != NULL; i++) {
		if (cmd->aliases[i].option != slot)
			continue;
		ret[0].option.name = cmd->aliases[i].name;
		ret[1] = (struct cmd_option){*o, slot, cmd->aliases[i].name};
		ret[0].option.letter = 0; /* scripts that read the help expect "-m, --why" */
		return 2;
	}
	return 1;
}

/* Every command accepts the options for a URL, if only to say that it needs a host. */
static size_t
list_accepted(const struct cmd *cmd, struct cmd_option ret[CMD_OPTIONS_MAX])
{
	size_t n = 0;

	for (int i = 0; i < GOV_OPTIONS_MAX && cmd->options[i].name != NULL; i++)
		n += list_names(cmd, i, ret + n);
	for (size_t i = 0; i < sizeof(common_options) / sizeof(*common_options); i++) {
		if (!has_own_option(cmd, common_options[i].option.name))
			ret[n++] = common_options[i];
	}
	memcpy(ret + n, url_options, sizeof(url_options));
	return n + N_URL_OPTIONS;
}

size_t
cmd_list_options(const struct cmd *cmd, struct cmd_option ret[CMD_OPTIONS_MAX])
{
	return list_accepted(cmd, ret) - (cmd_works_by_url(cmd) ? 0 : N_URL_OPTIONS);
}

/* As for ls(1) and rm(1). */
static bool
accepts_capital_r(const struct gov_option *o)
{
	return strcmp(o->name, "recursive") == 0;
}

static bool
has_optional_value(const struct gov_option *o)
{
	return o->arg != NULL && *o->arg == '[';
}

static void
parser_init(struct parser *p, const struct cmd *cmd)
{
	size_t len = 2;

	/* "-": return operands in order.  ":": leave the error messages to us. */
	*p = (struct parser){.cmd = cmd, .shorts = "-:"};
	p->n_options = list_accepted(cmd, p->options);
	p->n_local = p->n_options - N_URL_OPTIONS;
	for (size_t i = 0; i < p->n_options; i++) {
		const struct gov_option *o = &p->options[i].option;

		p->longs[i] = (struct option){o->name,
		    has_optional_value(o) ? optional_argument :
		    o->arg != NULL ? required_argument : no_argument, NULL,
		    GETOPT_SLOT + p->options[i].slot};
		if (o->letter != 0)
			p->shorts[len++] = o->letter;
		if (o->letter != 0 && o->arg != NULL)
			p->shorts[len++] = ':';
		else if (accepts_capital_r(o))
			p->shorts[len++] = 'R';
	}
}

/* The option's name for getopt_long(), which prefers an exact match of the word. */
static const char *
name_to_match(const struct cmd *cmd, const char *option, struct slice word)
{
	for (size_t i = 0; i < sizeof(kept_abbreviations) / sizeof(*kept_abbreviations); i++) {
		if (strcmp(kept_abbreviations[i].cmd, cmd->name) == 0 &&
		    strcmp(kept_abbreviations[i].option, option) == 0 &&
		    slice_eq(slice_str(kept_abbreviations[i].word), word))
			return kept_abbreviations[i].word;
	}
	return option;
}

/* The options for a URL must be written in full, so that --u still abbreviates --until. */
static int
next_option(struct parser *p, int argc, char **argv)
{
	const char *word = optind < argc ? argv[optind] : "";
	const struct slice name = slice_begins(slice_str(word), "--") ?
	    slice_of(word + 2, strcspn(word + 2, "=")) : SLICE_EMPTY;
	bool is_for_url = false;

	for (size_t i = 0; i < p->n_local; i++)
		p->longs[i].name = name_to_match(p->cmd, p->options[i].option.name, name);
	for (size_t i = 0; i < N_URL_OPTIONS; i++)
		is_for_url |= slice_eq(name, slice_str(url_options[i].option.name));
	p->longs[p->n_local].name = is_for_url ? url_options[0].option.name : NULL;
	return getopt_long(argc, argv, p->shorts, p->longs, NULL);
}

static const struct cmd_option *
find_option(const struct parser *p, int c)
{
	for (size_t i = 0; c != 0 && i < p->n_options; i++) {
		if (c == p->options[i].option.letter || c == GETOPT_SLOT + p->options[i].slot)
			return &p->options[i];
		if (c == 'R' && accepts_capital_r(&p->options[i].option))
			return &p->options[i];
	}
	return NULL;
}

static void
set_option(const struct cmd_option *o, const char *value, struct gov_args *args)
{
	if (o->slot < GOV_OPTIONS_MAX)
		args->value[o->slot] = value != NULL ? value : "";
	if (strcmp(o->option.name, "mount") == 0)
		args->mount = value;
	if (strcmp(o->option.name, "state") == 0)
		args->state = value;
	args->json |= o->slot == SLOT_JSON;
	args->help |= o->slot == SLOT_HELP;
}

static void
set_url_option(int slot, const char *value, struct gov_remote_options *remote)
{
	if (slot == SLOT_URL)
		remote->urls = value;
	else if (slot == SLOT_TOKEN_FILE)
		remote->token_file = value;
	else if (slot == SLOT_CA_FILE)
		remote->ca_file = value;
	else
		remote->allows_http = true;
}

static int
reject_option(const struct parser *p, const char *word)
{
	const struct cmd_option *o = find_option(p, optopt);
	const char *meant;

	if (o != NULL)
		return gov_misuse("%s: option --%s %s", p->cmd->name, o->option.name,
		    o->option.arg != NULL ? "requires a value" : "does not take a value");
	if (optopt != 0)
		return gov_misuse("%s: unrecognized option '-%c'", p->cmd->name, optopt);
	meant = suggest_option(p->cmd, word);
	if (meant != NULL)
		return gov_misuse("%s: unrecognized option '%s'; did you mean '--%s'?",
		    p->cmd->name, word, meant);
	return gov_misuse("%s: unrecognized or ambiguous option '%s'", p->cmd->name, word);
}

static int
check_operands(const struct cmd *cmd, const struct gov_args *args)
{
	if (args->argc < cmd->min_args)
		return gov_misuse("%s: missing operand (%d required, %d given)", cmd->name,
		    cmd->min_args, args->argc);
	if (cmd->max_args >= 0 && args->argc > cmd->max_args)
		return gov_misuse("%s: extra operand '%s' (at most %d allowed)", cmd->name,
		    args->argv[cmd->max_args], cmd->max_args);
	return EXIT_OK;
}

static bool
is_message_as_mount(const struct cmd_option *o, const char *value)
{
	return strcmp(o->option.name, "mount") == 0 && strchr(value, ' ') != NULL &&
	    strchr(value, '/') == NULL;
}

/* The last value of an option wins, which would drop a part of a list. */
static int
check_repeated_list(const struct cmd *cmd, const struct cmd_option *o, const struct gov_args *args)
{
	const char *name = o->option.name;
	const bool is_list = o->option.arg != NULL && strstr(o->option.arg, ",...") != NULL;

	if (!is_list || o->slot >= GOV_OPTIONS_MAX || args->value[o->slot] == NULL)
		return EXIT_OK;
	return gov_usage("%s: give --%s once, with commas between the values", cmd->name, name);
}

int
cmd_parse(const struct cmd *cmd, int argc, char **argv, struct gov_args *ret,
    struct gov_remote_options *ret_remote)
{
	const struct cmd_option *m_flag = NULL;
	struct parser p;
	int c, code = EXIT_OK;

	parser_init(&p, cmd);
	ret->argv = argv; /* operands overwrite words that getopt has already read */
	while (!ret->help && (c = next_option(&p, argc, argv)) != -1) {
		const struct cmd_option *o = find_option(&p, c);

		/* getopt_long() takes an optional value only after "=". */
		if (o != NULL && has_optional_value(&o->option) && optarg == NULL &&
		    optind < argc && *argv[optind] != '-')
			optarg = argv[optind++];
		if (c == 'm' && o != NULL && o->option.arg == NULL)
			m_flag = o;
		if (c == 'm' && o != NULL && is_message_as_mount(o, optarg))
			gov_note("%s: -m means --mount here, not --message", cmd->name);
		if (code == EXIT_OK && o != NULL)
			code = check_repeated_list(cmd, o, ret);
		if (c == GETOPT_OPERAND)
			argv[ret->argc++] = optarg;
		else if (o != NULL && o->slot >= SLOT_URL)
			set_url_option(o->slot, optarg, ret_remote);
		else if (o != NULL)
			set_option(o, optarg, ret);
		else if (code == EXIT_OK) /* keep going: a later --json applies to this error */
			code = reject_option(&p, argv[optind - 1]);
		if (cmd->program_operand != 0 && ret->argc == cmd->program_operand)
			break;
	}
	while (optind < argc)
		argv[ret->argc++] = argv[optind++];
	argv[ret->argc] = NULL;
	if (code == EXIT_OK && !ret->help)
		code = check_operands(cmd, ret);
	if (code != EXIT_OK && m_flag != NULL && has_own_option(cmd, "message"))
		return gov_misuse("%s: -m means --%s here; to give a reason, use --message TEXT",
		    cmd->name, m_flag->option.name);
	return code;
}
