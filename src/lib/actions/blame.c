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
#include "base/limits.h"
#include "changes/blame.h"

/* ---- one change ---- */

/* False: what was before isn't known any more. */
static bool
blame_change(const struct gov_place *place, struct blame *b, json_t *change)
{
	struct differences d = {0};
	struct buf old, new;
	bool ok = true;

	differences_add(&d, json_object_get(change, "names"));
	differences_pair(&d);
	buf_init(&old, LIMIT_FILE_MAX);
	buf_init(&new, LIMIT_FILE_MAX);
	for (size_t i = 0; i < d.n; i++) {
		if (d.at[i].is == NULL || !difference_in_content(&d.at[i]))
			continue;
		ok = difference_content(place, &d.at[i], false, &old) == 0 &&
		    difference_content(place, &d.at[i], true, &new) == 0 &&
		    blame_step(b, change, buf_slice(&old), buf_slice(&new));
		break;
	}
	buf_fini(&old);
	buf_fini(&new);
	differences_fini(&d);
	return ok;
}

/* ---- all of them ---- */

static bool
blame_older(const struct gov_place *place, struct blame *b, uint64_t rev)
{
	json_t *request = json_pack("{s:s, s:i, s:I}", "request", "log", "names", 4, "rev",
	    (json_int_t)rev), *reply, *change, *at;
	bool ok = true;
	size_t i;

	gov_json_set_path(request, place->rel);
	do {
		reply = gov_request(place, json_incref(request));
		json_array_foreach(json_object_get(reply, "changes"), i, change) {
			if (b->n_left > 0 && ok)
				ok = blame_change(place, b, change);
		}
		at = json_object_get(reply, "at");
		json_object_set(request, "at", at);
		if (reply == NULL)
			break;
		json_decref(reply);
	} while (at != NULL && ok && b->n_left > 0);
	json_decref(request);
	return reply != NULL;
}

static void
print_blame(const struct gov_args *args, const struct blame *b)
{
	char user[128], when[32];
	int width = 1;
	json_t *o;

	for (size_t i = 0; i < b->lines.n; i++) {
		change_user(b->by[i], user, sizeof(user));
		if (b->by[i] != NULL && (int)strlen(user) > width)
			width = (int)strlen(user);
	}
	for (size_t i = 0; i < b->lines.n; i++) {
		struct slice line = b->lines.at[i];
		const char *text = line.ptr;

		line.len -= text[line.len - 1] == '\n';
		change_user(b->by[i], user, sizeof(user));
		change_time(b->by[i], "%F %T", when, sizeof(when));
		if (args->json) {
			o = json_pack("{s:I, s:I}", "line", (json_int_t)i + 1, "rev",
			    (json_int_t)gov_int(b->by[i], "rev"));
			json_object_set_new(o, "user", json_string(b->by[i] != NULL ? user : ""));
			json_object_set_new(o, "text", json_stringn(text, line.len));
			gov_print_json(o);
			continue;
		}
		if (b->by[i] != NULL)
			printf("%-7lld %-*s %s", gov_int(b->by[i], "rev"), width, user, when);
		else
			printf("%-7s %-*s %-19s", "-", width, "-", "-");
		printf(" %4zu) ", i + 1);
		text_print(text, line.len, pager_colours(), stdout);
		putchar('\n');
	}
}

static int
blame_revision(const struct gov_args *args, const struct gov_place *place, uint64_t rev,
    struct buf *text, struct blame *b)
{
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
	if (!blame_init(b, buf_slice(text)))
		return gov_fail("out of memory");
	if (!blame_older(place, b, rev))
		return EXIT_FAILED;
	if (!args->json)
		pager_begin();
	print_blame(args, b);
	return EXIT_OK;
}

int
action_blame(const struct gov_args *args)
{
	struct gov_place place;
	struct blame b = {0};
	struct buf text;
	uint64_t rev;
	int code;

	if (!gov_find_in_tree(args, args->argv[0], &place))
		return EXIT_FAILED;
	buf_init(&text, LIMIT_FILE_MAX);
	code = gov_revision(&place, args->argc > 1 ? args->argv[1] : "now", &rev);
	if (code == EXIT_OK)
		code = blame_revision(args, &place, rev, &text, &b);
	blame_fini(&b);
	buf_fini(&text);
	gov_place_fini(&place);
	return code;
}
