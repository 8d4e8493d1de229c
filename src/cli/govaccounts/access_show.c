/*
 * access_show.c: gov access show.
 */
#include "config.h"

#include <stdio.h>

#include "base/json.h"
#include "base/limits.h"
#include "base/line.h"
#include "govaccounts/access_job.h"
#include "govaccounts/govaccounts.h"

#define ROW_FORMAT "%-16s %-26s %s%.*s"

static void
print_access_row(const json_t *row)
{
	char bytes[80] = "", path[4 * LIMIT_PATH];
	struct buf may = {.ptr = (uint8_t *)bytes, .cap = sizeof(bytes) - 1,
	    .max = sizeof(bytes) - 1};
	const json_t *word;
	size_t i;

	json_array_foreach(json_object_get(row, "may"), i, word)
		buf_printf(&may, "%s%.16s", i > 0 ? "," : "",
		    json_is_string(word) ? json_string_value(word) : "?");
	buf_printf(&may, "%s%s%s", i == 0 ? "nothing" : "",
	    access_flag(row, "conditional") ? "*" : "",
	    access_flag(row, "owner") ? " (owner)" : "");
	/* A newline in a file's name must not forge a row. */
	gov_print(ROW_FORMAT, gov_str(row, "who"), bytes, "/",
	    (int)line_show(slice_str(gov_str(row, "path")), path, sizeof(path)), path);
}

static void
print_access_table(const json_t *rows)
{
	const json_t *one, *accounts = json_object_get(json_array_get(rows, 0), "accounts");
	bool has_conditional = false;
	size_t i;

	gov_print(ROW_FORMAT, "WHO", "MAY", "AT AND BELOW", 0, "");
	json_array_foreach(rows, i, one) {
		print_access_row(one);
		has_conditional |= access_flag(one, "conditional");
	}
	if (has_conditional || json_array_size(accounts) > 0)
		putchar('\n');
	if (has_conditional)
		gov_print("* only as a member of another group, which opens a directory above");
	json_array_foreach(accounts, i, one)
		gov_print("account %s (uid %lld): %s", gov_str(one, "account"), gov_int(one, "uid"),
		    access_describe(one));
}

static void
note_partitions(const struct access_job *j)
{
	json_t *reply = gov_try_optional(&j->place, json_pack("{s:s}", "request", "whoami"));
	const json_t *name;
	size_t i;

	json_array_foreach(json_object_get(reply, "partitions"), i, name)
		gov_note("the report omits the partition %s; repeat this command with its path",
		    json_string_value(name));
	json_decref(reply);
}

int
access_show(const struct access_job *j)
{
	json_t *report = access_ask_report(j, j->subject), *row;
	const json_t *rows = json_object_get(report, "rows");
	int code = EXIT_OK;
	size_t i;

	json_array_foreach(rows, i, row) {
		json_set_text(row, "who", access_row_name(j, row));
		json_object_set(row, "incomplete", json_object_get(report, "incomplete"));
		if (j->args->json)
			gov_print_json(json_incref(row));
	}
	if (!j->args->json)
		print_access_table(rows);
	(void)fflush(stdout);
	if (*j->place.rel == '\0')
		note_partitions(j);
	if (access_flag(report, "incomplete"))
		gov_note("warning: the report omits the directories that you may not list, above "
		    "or below the path");
	if (access_flag(report, "groups_unknown"))
		code = gov_fail("%s: the user's groups are unknown, and may give more access; run "
		    "this as root on a host that has this user", j->who);
	json_decref(report);
	return code;
}
