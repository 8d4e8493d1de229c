/*
 * cmd_ls.c: list a directory.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/clock.h"
#include "gov/files.h"

enum { OPT_LONG, OPT_RECURSIVE, OPT_STRICT };

struct ls {
	const struct gov_args *args;
	size_t skip; /* bytes of each path that name the listed directory */
	int code;
};

static void
print_long(const json_t *entry, const char *name)
{
	time_t mtime = (time_t)((uint64_t)gov_int(entry, "mtime_ns") / NS_PER_S);
	char when[32] = "", *target = gov_json_path(entry, "symlink");
	struct tm tm;

	if (localtime_r(&mtime, &tm) != NULL)
		(void)strftime(when, sizeof(when), "%F %R", &tm);
	gov_print("%.1s %s %5lld %5lld %8lld %8lld %s %s%s%s", gov_str(entry, "type"),
	    gov_str(entry, "mode"), gov_int(entry, "uid"), gov_int(entry, "gid"),
	    gov_int(entry, "size"), gov_int(entry, "rev"), when, name,
	    *target != '\0' ? " -> " : "", target);
	free(target);
}

static void
print_entry(void *arg, json_t *entry)
{
	struct ls *ls = arg;
	char *path = gov_json_path(entry, "path");
	const char *name = path + strnlen(path, ls->skip), *refusal = gov_str(entry, "refusal");

	if (ls->args->json)
		gov_print_json(json_incref(entry));
	else if (ls->args->value[OPT_LONG] != NULL)
		print_long(entry, name);
	else
		gov_print("%s", name);
	if (*refusal != '\0')
		ls->code = gov_fail("%s: %s", path, refusal_info(refusal_parse(refusal))->text);
	free(path);
}

static int
print_directory(struct ls *ls, const struct gov_place *place, const json_t *dir, const char *what)
{
	char *rel = gov_json_path(dir, "path");
	json_t *request = path_request("list", rel), *reply = NULL;
	struct gov_connection connection;
	int err, code;

	ls->skip = *rel == '\0' ? 0 : strlen(rel) + 1;
	json_object_update_new(request, json_pack("{s:b, s:b}", "attributes", ls->args->json,
	    "recursive", ls->args->value[OPT_RECURSIVE] != NULL));
	gov_connection_init(&connection, place->control);
	err = list_entries(&connection, request, print_entry, ls, &reply);
	code = err != 0 ? gov_fail_daemon(place->control, err) : gov_fail_reply(what, reply);
	gov_connection_close(&connection);
	json_decref(reply);
	free(rel);
	return code != EXIT_OK ? code : ls->code;
}

static int
print_path(const struct gov_args *args, const struct gov_place *place, const char *what)
{
	json_t *facts = file_facts(place, place->rel);
	int code = gov_fail_reply(what, facts);
	struct ls ls = {.args = args};

	json_object_del(facts, "ok");
	json_object_del(facts, "at");
	if (code == EXIT_OK && strcmp(gov_str(facts, "type"), "directory") == 0)
		code = print_directory(&ls, place, facts, what);
	else if (code == EXIT_OK)
		print_entry(&ls, facts);
	json_decref(facts);
	return code;
}

static int
ls_run(const struct gov_args *args)
{
	const char *path = args->argc > 0 ? args->argv[0] : ".";
	struct gov_place place;
	uint64_t rev;
	int err, code;

	if (!gov_find_in_tree(args, path, &place))
		return EXIT_FAILED;
	err = args->value[OPT_STRICT] != NULL ? gov_sync(&place, &rev) : 0;
	if (err != 0)
		code = gov_fail_barrier(path, err);
	else if (gov_follow(args, path, &place))
		code = print_path(args, &place, path);
	else
		code = EXIT_FAILED;
	gov_place_fini(&place);
	return code;
}

const struct cmd cmd_ls = {
	.name = "ls",
	.args = "[PATH]",
	.help = "list a directory, also on a host without a mount",
	.example = "gov ls -l /gov/config",
	.max_args = 1,
	.options = {
		[OPT_LONG] = {'l', "long", NULL,
		    "also print type, mode, uid, gid, size, revision and modification time"},
		[OPT_RECURSIVE] = {'r', "recursive", NULL, "also list all subdirectories"},
		[OPT_STRICT] = {0, "strict", NULL,
		    "first wait until all earlier commits from any host are visible on this host"},
	},
	.run = ls_run,
};
