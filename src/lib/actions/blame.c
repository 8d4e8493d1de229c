/*
 * blame.c: who has written each line of a file.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "actions/actions.h"
#include "actions/difference.h"
#include "actions/restore.h"
#include "base/limits.h"
#include "changes/lines.h"

/* Each of the runs has the change that wrote its "line", and the lines up to the next run. */
static void
print_blame(const struct gov_args *args, const struct lines *lines, const json_t *runs)
{
	char user[128] = "", when[32] = "-";
	json_t *o, *run;
	size_t next;
	int width = 1;

	json_array_foreach(runs, next, run) {
		change_user(run, user, sizeof(user));
		if (gov_int(run, "rev") != 0 && (int)strlen(user) > width)
			width = (int)strlen(user);
	}
	next = 0;
	for (size_t i = 0; i < lines->n; i++) {
		struct slice line = lines->at[i];
		const char *text = line.ptr;
		long long rev;

		line.len -= text[line.len - 1] == '\n';
		next += (size_t)gov_int(json_array_get(runs, next), "line") == i + 1;
		run = json_array_get(runs, next - 1);
		rev = gov_int(run, "rev");
		change_user(run, user, sizeof(user));
		if (gov_int(run, "time_ns") != 0)
			change_time(run, "%F %T", when, sizeof(when));
		if (args->json) {
			o = json_pack("{s:I, s:I}", "line", (json_int_t)i + 1, "rev", rev);
			json_object_set_new(o, "user", json_string(rev != 0 ? user : ""));
			json_object_set_new(o, "text", json_stringn(text, line.len));
			gov_print_json(o);
			continue;
		}
		if (rev != 0)
			printf("%-7lld %-*s %s", rev, width, user, when);
		else
			printf("%-7s %-*s %-19s", "-", width, "-", "-");
		printf(" %4zu) ", i + 1);
		text_print(text, line.len, pager_colours(), stdout);
		putchar('\n');
	}
}

static int
blame_revision(const struct gov_args *args, struct gov_place *place, uint64_t rev, struct buf *text)
{
	json_t *request, *reply;
	struct lines lines;
	struct differences d;
	int err = 0;

	/* Compared with nothing, it is all there. */
	if (!compare_revisions(place, 0, rev, place->rel, &d))
		return EXIT_FAILED;
	if (d.n == 0 || d.at[0].is == NULL || !S_ISREG(gov_int(d.at[0].is, "mode")))
		err = -EISDIR;
	else
		err = difference_content(place, &d.at[0], true, text);
	differences_fini(&d);
	if (err == -EISDIR)
		return gov_fail("%s: not a regular file at the requested revision", args->argv[0]);
	if (err != 0 || !lines_are_text(buf_slice(text)))
		return gov_fail("%s: %s", args->argv[0], err == 0 ?
		    "cannot annotate a binary file" :
		    "the file's content is no longer retained, or you lack permission to read it");
	request = json_pack("{s:s, s:I, s:b}", "request", "blame", "at", (json_int_t)rev,
	    "runs", true);
	gov_json_set_path(request, place->rel);
	place->attended = true; /* a long history takes longer than the usual timeout */
	reply = gov_request(place, request);
	if (reply == NULL)
		return EXIT_FAILED;
	if (!args->json)
		pager_begin();
	lines_of(buf_slice(text), &lines);
	print_blame(args, &lines, json_object_get(reply, "lines"));
	lines_fini(&lines);
	json_decref(reply);
	return EXIT_OK;
}

int
action_blame(const struct gov_args *args)
{
	const char *path = args->argv[0], *when = args->argc > 1 ? args->argv[1] : "now";
	struct gov_place place;
	struct buf text;
	uint64_t rev;
	int code;

	if (!gov_find_in_tree(args, path, &place) || !gov_follow_parents(args, path, &place))
		return EXIT_FAILED;
	buf_init(&text, LIMIT_FILE_MAX);
	code = gov_revision(&place, when, &rev);
	/* A partition has its own revisions. */
	if (code == EXIT_OK && !S_ISREG(restore_mode_at(&place, place.rel, rev)))
		code = gov_follow(args, path, &place) ? gov_revision(&place, when, &rev) :
		    EXIT_FAILED;
	if (code == EXIT_OK)
		code = blame_revision(args, &place, rev, &text);
	buf_fini(&text);
	gov_place_fini(&place);
	return code;
}
