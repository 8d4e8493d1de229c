/*
 * cmd_quota.c: shows usage by directory, and sets limits.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "base/size.h"
#include "govhistory/govhistory.h"

#define ROW_FORMAT "%10s %10s %8s %8s %10s  %s%s"

enum { OPT_BYTES, OPT_FILES, OPT_MAX_FILE, OPT_HISTORY, N_LIMITS };

static int quota_run(const struct gov_args *);

const struct cmd cmd_quota = {
	.name = "quota",
	.args = "[DIR]",
	.help = "show usage by directory, or set quotas and cluster limits",
	.example = "gov quota /gov/apps/shop --bytes 100M --files 10000",
	.max_args = 1,
	.options = {
		[OPT_BYTES] = { 0, "bytes", "SIZE",
		    "limit the total size of the files below DIR, for example 100M; none removes "
		    "the limit" },
		[OPT_FILES] = { 0, "files", "N", "limit the number of files and directories below "
		    "DIR; none removes the limit" },
		[OPT_MAX_FILE] = { 0, "max-file", "SIZE",
		    "raise the cluster's file size limit (at most 4M)" },
		[OPT_HISTORY] = { 0, "history", "SIZE",
		    "set how much space the cluster uses for old file versions (initially 256M)" },
	},
	.run = quota_run,
};

/* Adds the given limits to the request.  Returns EXIT_*. */
static int
parse_limits(const struct gov_args *args, json_t *request)
{
	static const char *const keys[N_LIMITS] = {"bytes", "files", "max_file", "history"};

	for (unsigned i = 0; i < N_LIMITS; i++) {
		bool (*parse)(const char *, uint64_t *) =
		    i == OPT_FILES ? size_parse_count : size_parse;
		const char *text = args->value[i];
		uint64_t value = 0;

		if (text == NULL)
			continue;
		/* 0 could mean "nothing" or "unlimited", so it is rejected. */
		if (strcmp(text, "none") != 0 && (!parse(text, &value) || value == 0))
			return gov_usage("--%s %s: expected a positive %s, or none",
			    cmd_quota.options[i].name, text,
			    i == OPT_FILES ? "integer" : "size such as 512K, 100M or 2G");
		json_set_number(request, keys[i], value);
	}
	return EXIT_OK;
}

static const char *
size_field(const json_t *row, const char *key, char ret[SIZE_TEXT])
{
	return size_print((uint64_t)gov_int(row, key), ret);
}

static void
print_usage_row(const json_t *row)
{
	char bytes[SIZE_TEXT], max_bytes[SIZE_TEXT] = "-", history[SIZE_TEXT];
	char files[SIZE_TEXT], max_files[SIZE_TEXT] = "-";

	snprintf(files, sizeof(files), "%lld", gov_int(row, "files"));
	if (gov_int(row, "bytes_limit") != 0)
		size_field(row, "bytes_limit", max_bytes);
	if (gov_int(row, "files_limit") != 0)
		snprintf(max_files, sizeof(max_files), "%lld", gov_int(row, "files_limit"));
	gov_print(ROW_FORMAT, size_field(row, "bytes", bytes), max_bytes, files, max_files,
	    size_field(row, "history", history), "/", gov_str(row, "path"));
}

static void
print_usage_report(const json_t *reply, bool json)
{
	json_t *rows = json_object_get(reply, "usage"), *row;
	char budget[SIZE_TEXT], max_file[SIZE_TEXT];
	size_t i;

	if (!json)
		gov_print(ROW_FORMAT, "BYTES", "LIMIT", "FILES", "LIMIT", "HISTORY", "", "PATH");
	json_array_foreach(rows, i, row) {
		if (json)
			gov_print_json(json_incref(row));
		else
			print_usage_row(row);
	}
	row = json_array_get(rows, 0);
	if (!json && gov_int(row, "max_file") != 0)
		gov_print("history budget: %s; max_file: %s",
		    size_field(row, "history_limit", budget),
		    size_field(row, "max_file", max_file));
	if (gov_int(reply, "omitted") != 0)
		gov_note("%lld smaller directories are not shown", gov_int(reply, "omitted"));
}

static int
quota_run(const struct gov_args *args)
{
	const char *path = args->argc > 0 ? args->argv[0] : "";
	json_t *request = json_object(), *reply;
	int code = parse_limits(args, request);
	bool sets = json_object_size(request) != 0;
	struct gov_place place;

	if (code == EXIT_OK &&
	    (!gov_find_in_tree(args, path, &place) || !gov_follow(args, path, &place)))
		code = EXIT_FAILED;
	if (code != EXIT_OK) {
		json_decref(request);
		return code;
	}
	json_set_text(request, "request", sets ? "quota" : "usage");
	json_set_text(request, "by", gov_person());
	gov_json_set_path(request, place.rel);
	reply = gov_request(&place, request);
	gov_place_fini(&place);
	if (reply == NULL)
		return EXIT_FAILED;
	if (!sets)
		print_usage_report(reply, args->json);
	json_decref(reply);
	return sets ? gov_json_done(EXIT_OK) : EXIT_OK;
}
