/*
 * cmd_forget.c: what was in a file that should never have been there.
 */
#include "config.h"

#include <sys/stat.h>

#include <stdio.h>
#include <unistd.h>

#include "actions/difference.h"
#include "govhistory/govhistory.h"
#include "govhistory/upcoming.h"

static int	forget_run(const struct gov_args *);

enum { OPT_FORCE, OPT_MISSING };

/* The root directory has no content, so forgetting it only makes a scrub due. */
#define ROOT_NODE "0000000000000001"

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
	},
	.aliases = { { "yes", OPT_FORCE } },
	.run = forget_run,
};

/* Each file once: a set of node numbers. */
static void
add_file(json_t *files, const json_t *side)
{
	if (side != NULL && !S_ISDIR(gov_int(side, "mode")))
		json_object_set_new(files, gov_str(side, "node"), json_true());
}

/* Adds all that have or had one of these names to `files`, which it takes; NULL: that failed. */
static json_t *
find_files(const struct gov_place *place, bool by_entry, json_t *files)
{
	json_t *request = json_pack("{s:s, s:i, s:b}", "request", "log", "names", 512, "by_entry",
	    by_entry);
	json_t *reply, *change, *name, *at = NULL;
	size_t i, j;

	gov_json_set_path(request, place->rel);
	do {
		reply = gov_request(place, json_incref(request));
		if (reply == NULL) {
			json_decref(files);
			files = NULL;
			break;
		}
		json_array_foreach(json_object_get(reply, "changes"), i, change) {
			json_array_foreach(json_object_get(change, "names"), j, name) {
				add_file(files, json_object_get(name, "was"));
				add_file(files, json_object_get(name, "is"));
			}
		}
		at = json_object_get(reply, "at");
		json_object_set(request, "at", at);
		json_decref(reply);
	} while (at != NULL);
	json_decref(request);
	return files;
}

/* An older govfsd ignores "displaced", which leaves only the files that the log names. */
static json_t *
find_all_files(const struct gov_place *place, bool missing_ok)
{
	json_t *request = json_pack("{s:s, s:b, s:b}", "request", "log", "displaced", true,
	    "all", missing_ok);
	json_t *reply, *files, *copy;
	size_t i;

	gov_json_set_path(request, place->rel);
	reply = gov_request(place, request);
	if (reply == NULL)
		return NULL;
	json_array_foreach(json_object_get(reply, "copies"), i, copy)
		gov_note("%s, in the same directory, looks like an editor's copy of the file; "
		    "delete it and repeat this command", json_string_value(copy));
	files = json_object();
	if (!json_is_true(json_object_get(reply, "no_log"))) {
		files = find_files(place, false, files);
		if (files != NULL)
			files = find_files(place, true, files);
	}
	/* These come last, because only root may forget a deleted file. */
	if (files != NULL)
		json_object_update(files, json_object_get(reply, "displaced"));
	json_decref(reply);
	return files;
}

/* A file without history is still in the Raft log, and only a forget command triggers a scrub. */
static void
add_current_node(const struct gov_place *place, json_t *files)
{
	json_t *request = json_pack("{s:s, s:b}", "request", "get", "content", false), *reply;
	const char *node;

	gov_json_set_path(request, place->rel);
	reply = gov_try(place, request);
	node = gov_str(reply, "node");
	json_object_set_new(files, *node != '\0' ? node : ROOT_NODE, json_true());
	json_decref(reply);
}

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
is_meant(const struct gov_place *place, size_t n)
{
	char line[16] = "";

	fputs("Erase all earlier versions of ", stderr);
	path_print(*place->rel != '\0' ? place->rel : "the whole tree", stderr);
	fprintf(stderr, " (%zu file%s)? This cannot be undone. [y/N] ", n,
	    n == 1 ? "" : "s");
	return fgets(line, sizeof(line), stdin) != NULL && (*line == 'y' || *line == 'Y');
}

static int
forget_each(const struct gov_place *place, json_t *files)
{
	const char *node;
	json_t *one, *reply;

	if (json_object_size(files) == 0)
		add_current_node(place, files);
	json_object_foreach(files, node, one) {
		reply = gov_request(place, json_pack("{s:s, s:s}", "request", "forget", "node",
		    node));
		if (reply == NULL)
			return EXIT_FAILED;
		json_decref(reply);
	}
	if (report_pending_copies(place) != EXIT_OK)
		return EXIT_CONFLICT;
	fputs("The old contents are removed from history, but are still on disk. To erase them,\n"
	    "run this on every host, one host at a time:\n"
	    "    gov sync && gov checkpoint && systemctl stop govfs && systemctl start govfs\n"
	    "In a container, run the first two commands and restart the container.\n"
	    "Each host must then log \"scrub: erased forgotten contents\". If a host runs an\n"
	    "older release, upgrade it and repeat 'gov forget' first. Earlier backups keep the\n"
	    "contents, and so does the archive until it is purged: see govfs-archive(8).\n",
	    stderr);
	return EXIT_OK;
}

static int
forget_run(const struct gov_args *args)
{
	struct gov_place place;
	json_t *files;
	int code = EXIT_FAILED;

	if (!gov_find_in_tree(args, args->argv[0], &place))
		return code;
	files = find_all_files(&place, args->value[OPT_MISSING] != NULL);
	if (files != NULL && (args->value[OPT_FORCE] != NULL || !isatty(STDIN_FILENO) ||
	    is_meant(&place, json_object_size(files))))
		code = forget_each(&place, files);
	json_decref(files);
	gov_place_fini(&place);
	return gov_json_done(code);
}
