/*
 * cmd_forget.c: what was in a file that should never have been there.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "actions/difference.h"
#include "actions/submit.h"
#include "govhistory/govhistory.h"
#include "govhistory/upcoming.h"

static int	forget_run(const struct gov_args *);

enum { OPT_FORCE, OPT_MISSING };

const struct cmd cmd_forget = {
	.name = "forget",
	.args = "PATH",
	.help = "permanently erase old file contents from history",
	.example = "gov forget /gov/config/secrets/db",
	.min_args = 1,
	.max_args = 1,
	.options = {
		[OPT_FORCE] = { 'f', "force", NULL, "do not ask for confirmation" },
		[OPT_MISSING] = { 0, "missing-ok", NULL, "prepare the scrub even if PATH does not "
		    "exist and has no history, for example an expired TTL file" },
		GOV_OPTION_MESSAGE,
		GOV_OPTION_GLASS,
	},
	.aliases = { { "yes", OPT_FORCE } },
	.socket_only = true,
	.run = forget_run,
};

/* Pending operations have their own copies, which neither the command nor the scrub erases. */
static int
report_pending_copies(const struct gov_place *place)
{
	json_t *list = upcoming_find(place), *entry;
	size_t i, n = json_array_size(list);

	json_array_foreach(list, i, entry)
		(void)upcoming_refuse(entry);
	json_decref(list);
	return n == 0 ? EXIT_OK : gov_complain(EXIT_CONFLICT, "the history is erased, but these "
	    "operations still hold copies; end them, and repeat this command before the scrub");
}

static bool
is_meant(const struct gov_place *place)
{
	char line[16] = "";

	fputs("Erase all earlier versions of ", stderr);
	path_print(*place->rel != '\0' ? place->rel : "the whole tree", stderr);
	fputs("? This cannot be undone. [y/N] ", stderr);
	return fgets(line, sizeof(line), stdin) != NULL && (*line == 'y' || *line == 'Y');
}

static int
forget_path(const struct gov_place *place, bool missing_ok)
{
	json_t *request = json_pack("{s:s, s:b}", "request", "forget", "missing_ok", missing_ok);
	json_t *reply, *copy;
	size_t i;
	int code;

	gov_json_set_path(request, place->rel);
	reply = submit_request(place, request);
	json_array_foreach(json_object_get(reply, "copies"), i, copy)
		gov_note("%s, in the same directory, looks like an editor's copy of the file; "
		    "delete it and repeat this command", json_string_value(copy));
	if (gov_refusal(reply) == REFUSAL_invalid)
		code = gov_fail("nothing was erased: govfsd is an older release, which can miss "
		    "files; upgrade it and run 'systemctl reload govfs'");
	else
		code = gov_fail_reply("", reply);
	json_decref(reply);
	return code != EXIT_OK ? EXIT_FAILED : report_pending_copies(place);
}

static void
explain_scrub(void)
{
	fputs("The old contents are removed from history, but are still on disk. To erase them,\n"
	    "run this on every host, one host at a time:\n"
	    "    gov sync && gov checkpoint && systemctl stop govfs && systemctl start govfs\n"
	    "In a container, run the first two commands and restart the container.\n"
	    "Each host must then log \"scrub: erased forgotten contents\". If a host runs an\n"
	    "older release, upgrade it and repeat 'gov forget' first. Earlier backups keep the\n"
	    "contents, and so does the archive until it is purged: see govfs-archive(8).\n",
	    stderr);
}

/* The link's own path may have been a file with the secret, so it is erased too. */
static int
forget_link(const struct gov_place *link, const struct gov_place *target)
{
	int code = forget_path(target, true), link_code = forget_path(link, true);

	return code != EXIT_OK ? code : link_code;
}

static int
forget_run(const struct gov_args *args)
{
	const char *path = args->argv[0];
	const bool asks = args->value[OPT_FORCE] == NULL && isatty(STDIN_FILENO);
	struct gov_place place, target = {0};
	int found, code;

	if (!gov_find_in_tree(args, path, &place) || !gov_follow_parents(args, path, &place))
		return EXIT_FAILED;
	found = gov_link_target(args, &place, &target);
	if (found > 0)
		gov_note("%s is a symbolic link; this also erases the history of %s", path,
		    gov_place_path(&target));
	else if (found == -EXDEV)
		gov_note("%s is a symbolic link whose target is outside govfs", path);
	if (found < 0 && found != -EXDEV && found != -ELOOP)
		code = gov_fail_link(path, found);
	else if (asks && !is_meant(found > 0 ? &target : &place))
		code = EXIT_FAILED;
	else if (found > 0)
		code = forget_link(&place, &target);
	else
		code = forget_path(&place, args->value[OPT_MISSING] != NULL);
	if (code == EXIT_OK)
		explain_scrub();
	gov_place_fini(&target);
	gov_place_fini(&place);
	return gov_json_done(code);
}
