/*
 * suggest.c: finds the command, action or option that a user probably meant.
 */
#include "config.h"

#include <string.h>
#include <sys/param.h>

#include "gov/command_line.h"

enum { WORD_MAX = 24 }; /* longer words resemble no command */

/* Commands of etcdctl, consul, kubectl and git that have another name here. */
static const struct {
	const char *word, *command;
} synonyms[] = {
    {"-V", "--version"},
    {"-v", "--version"},
    {"alarm", "health"},
    {"completion", "--completion bash|zsh"},
    {"del", "rm"},
    {"delete", "rm"},
    {"drain", "member drain"},
    {"export", "backup"},
    {"get", "cat"},
    {"history", "log"},
    {"list", "ls"},
    {"login", "web"},
    {"remove", "rm"},
    {"revert", "restore"},
    {"rollback", "restore"},
    {"set", "put"},
    {"snapshot", "backup"},
    {"txn", "apply"},
    {"undo", "restore"},
    {"unfreeze", "thaw"},
    {"unlock", "lock --break"},
    {"user", "account"},
    {"version", "--version"},
};

#define LISTS "list ls"
#define ADDS "add create"
#define DELETES "delete del remove rm"

/* Subcommands of those tools.  Most are valid operands here, so they count only after a failure. */
static const struct {
	const char *cmd, *verbs, *meant;
} foreign_verbs[] = {
    {"account", ADDS, "account add NAME"},
    {"account", DELETES, "account remove NAME"},
    {"account", LISTS, "account list"},
    {"backup", "restore", "restore --from FILE PATH"},
    {"backup", "save create", "backup FILE"},
    {"backup", "status inspect verify", "backup --verify FILE"},
    {"freeze", DELETES, "thaw PATH"},
    {"freeze", LISTS " status", "freeze"},
    {"lock", LISTS, "cat " GOV_MOUNT_DEFAULT "/.gov/locks"},
    {"member", "update", "member move HOST ADDR:PORT"},
    {"member", ADDS, "invite"},
    {"member", DELETES, "member remove HOST"},
    {"member", LISTS, "members"},
    {"members", LISTS, "members"},
    {"partition", ADDS, "partition create NAME"},
    {"partition", DELETES, "partition delete NAME"},
    {"partition", LISTS, "partition list"},
    {"proposals", LISTS, "proposals"},
    {"rollout", "promote resume", "rollout --promote PATH"},
    {"rollout", "status history", "rollout --status"},
    {"rollout", "undo abort", "rollout --abort PATH"},
    {"rollout", LISTS, "rollout"},
    {"services", LISTS, "services"},
    {"tag", ADDS, "tag NAME"},
    {"tag", DELETES, "tag --delete NAME"},
    {"tag", LISTS, "tag"},
    {"token", ADDS, "token create NAME"},
    {"token", DELETES, "token revoke NAME"},
    {"token", LISTS, "token list"},
};

/* Counts the letters that are added, missing, wrong or swapped with the next one. */
static size_t
edit_distance(const char *a, const char *b)
{
	size_t a_len = strnlen(a, WORD_MAX), b_len = strnlen(b, WORD_MAX);
	size_t d[WORD_MAX + 1][WORD_MAX + 1] = {{0}};

	for (size_t i = 0; i <= WORD_MAX; i++)
		d[i][0] = d[0][i] = i;
	for (size_t i = 1; i <= a_len; i++) {
		for (size_t k = 1; k <= b_len; k++) {
			size_t best = MIN(d[i - 1][k], d[i][k - 1]) + 1;

			best = MIN(best, d[i - 1][k - 1] + (a[i - 1] != b[k - 1]));
			if (i > 1 && k > 1 && a[i - 1] == b[k - 2] && a[i - 2] == b[k - 1])
				best = MIN(best, d[i - 2][k - 2] + 1);
			d[i][k] = best;
		}
	}
	return d[a_len][b_len];
}

/* Two mistakes can turn a short word into an unrelated one. */
static size_t
distance_limit(const char *word)
{
	return strlen(word) <= 4 ? 2 : 3;
}

const char *
suggest_command(const struct cmd_group *groups, const char *word)
{
	size_t too_far = distance_limit(word);
	const char *nearest = NULL;

	for (size_t i = 0; i < sizeof(synonyms) / sizeof(*synonyms); i++) {
		if (strcmp(synonyms[i].word, word) == 0)
			return synonyms[i].command;
	}
	for (; groups->title != NULL; groups++) {
		for (const struct cmd *const *cmd = groups->cmds; *cmd != NULL; cmd++) {
			size_t distance = edit_distance(word, (*cmd)->name);

			if (distance < too_far) {
				too_far = distance;
				nearest = (*cmd)->name;
			}
		}
	}
	return nearest;
}

const char *
suggest_option(const struct cmd *cmd, const char *word)
{
	struct cmd_option options[CMD_OPTIONS_MAX];
	const size_t n = cmd_list_options(cmd, options);
	const char *nearest = NULL;
	char name[WORD_MAX + 1];
	size_t too_far, n_abbreviated = 0;

	word += strspn(word, "-");
	snprintf(name, sizeof(name), "%.*s", (int)strcspn(word, "="), word);
	too_far = distance_limit(name);
	for (size_t i = 0; i < n; i++) {
		const size_t distance = edit_distance(name, options[i].option.name);

		n_abbreviated += slice_begins(slice_str(options[i].option.name), name);
		if (distance < too_far) {
			too_far = distance;
			nearest = options[i].option.name;
		}
	}
	return n_abbreviated > 1 ? NULL : nearest; /* ambiguous, not mistyped */
}

static bool
has_word(const char *list, const char *word)
{
	for (size_t len; (len = strcspn(list, " ")) != 0; list += len + (list[len] == ' ')) {
		if (slice_eq(slice_of(list, len), slice_str(word)))
			return true;
	}
	return false;
}

static bool
has_action(const struct cmd *cmd, const char *word)
{
	for (const struct gov_action *a = cmd->actions; a != NULL && a->name != NULL; a++) {
		if (strcmp(a->name, word) == 0)
			return true;
	}
	return false;
}

void
suggest_after_failure(const struct cmd *cmd, const struct gov_args *args)
{
	/* Then the failure may be that of the user's program. */
	const bool has_program = cmd->program_operand != 0 && args->argc >= cmd->program_operand;

	if (args->argc == 0 || has_program || has_action(cmd, args->argv[0]))
		return;
	for (size_t i = 0; i < sizeof(foreign_verbs) / sizeof(*foreign_verbs); i++) {
		if (strcmp(foreign_verbs[i].cmd, cmd->name) == 0 &&
		    has_word(foreign_verbs[i].verbs, args->argv[0])) {
			gov_note("did you mean 'gov %s'?", foreign_verbs[i].meant);
			return;
		}
	}
	help_print_actions(stderr, cmd);
}
