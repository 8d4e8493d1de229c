/*
 * show.c: one change: who, when and why, and what it has changed.
 */
#include "config.h"

#include <limits.h>
#include <stdio.h>
#include <time.h>

#include "actions/actions.h"
#include "actions/difference.h"
#include "base/clock.h"

int
changes_print_diff(const struct gov_args *args, const struct gov_place *place,
    const struct differences *d)
{
	if (args->json)
		return changes_print_json(place, d, NULL);
	patch_print(place, d, pager_colours(), stdout);
	return EXIT_OK;
}

int
changes_print_json(const struct gov_place *place, const struct differences *d, json_t *common)
{
	for (size_t i = 0; i < d->n; i++) {
		json_t *o = patch_json(place, &d->at[i]);

		json_object_update(o, common);
		gov_print_json(o);
	}
	json_decref(common);
	return EXIT_OK;
}

static void
print_head(const json_t *change)
{
	char when[64], user[128], kind[64];
	const char *colour = pager_colours() ? "\033[33m" : "";

	change_user(change, user, sizeof(user));
	change_time(change, "%F %T %z", when, sizeof(when));
	printf("%srevision %lld%s\n", colour, gov_int(change, "rev"), *colour != '\0' ?
	    "\033[m" : "");
	printf("Date:    %s\nHost:    %s\nUser:    %s\n", when, gov_str(change, "host"), user);
	if (*gov_str(change, "program") != '\0')
		printf("Program: %s\n", gov_str(change, "program"));
	if (*change_kind(change, kind, sizeof(kind)) != '\0')
		printf("Kind:    %s\n", kind);
	if (*gov_str(change, "approved_by") != '\0')
		printf("Approved by: %s\n", gov_str(change, "approved_by"));
	if (*gov_str(change, "traceparent") != '\0')
		printf("Trace:   %s\n", gov_str(change, "traceparent"));
	if (*gov_str(change, "message") != '\0')
		printf("\n    %s\n", gov_str(change, "message"));
	putchar('\n');
}

json_t *
changes_head_json(const json_t *change)
{
	time_t at = (time_t)(gov_int(change, "time_ns") / (long long)NS_PER_S);
	char when[32] = "", user[128];
	struct tm tm;

	if (gmtime_r(&at, &tm) != NULL)
		strftime(when, sizeof(when), "%FT%TZ", &tm);
	change_user(change, user, sizeof(user));
	return json_pack("{s:I, s:s, s:s, s:s*, s:s}", "rev", gov_int(change, "rev"), "time", when,
	    "host", gov_str(change, "host"), "who", user, "message", gov_str(change, "message"));
}

static json_t *
ask_last(const struct gov_place *place, const char *path, uint64_t rev, bool all, size_t skip)
{
	json_t *request = json_pack("{s:s, s:i, s:i, s:I, s:b, s:I}", "request", "log", "limit", 1,
	    "names", INT_MAX, "rev", (json_int_t)rev, "all", all, "skip", (json_int_t)skip);
	json_t *reply, *change;

	gov_json_set_path(request, path);
	for (;;) {
		reply = gov_request(place, json_incref(request));
		change = json_incref(json_array_get(json_object_get(reply, "changes"), 0));
		if (change != NULL || json_object_get(reply, "at") == NULL)
			break;
		json_object_set(request, "at", json_object_get(reply, "at"));
		json_decref(reply);
	}
	if (reply != NULL && change == NULL)
		gov_fail("the history contains no changes");
	json_decref(reply);
	json_decref(request);
	return change;
}

json_t *
changes_last(const struct gov_place *place, const char *path, uint64_t rev, bool all)
{
	json_t *change = ask_last(place, path, rev, all, 0);
	json_t *names = json_object_get(change, "names");

	rev = (uint64_t)gov_int(change, "rev");
	while (change != NULL && gov_int(change, "n") > (long long)json_array_size(names)) {
		json_t *page = ask_last(place, path, rev, all, json_array_size(names));
		json_t *more = json_object_get(page, "names");

		if (gov_int(page, "rev") != (long long)rev) {
			gov_fail("govfsd lists only part of revision %llu; compare it with the "
			    "previous revision by 'gov diff'", (unsigned long long)rev);
			json_decref(change);
			change = NULL;
		} else {
			json_array_extend(names, more);
			json_object_set(change, "n", json_object_get(page, "n"));
		}
		json_decref(page);
	}
	return change;
}

bool
changes_differences(const json_t *change, struct differences *ret)
{
	uint64_t rev = (uint64_t)gov_int(change, "rev");

	*ret = (struct differences){0};
	differences_add(ret, json_object_get(change, "names"));
	for (size_t i = 0; i < ret->n; i++) {
		if (!difference_is_evicted(&ret->at[i]))
			continue;
		gov_fail("%s: its state at revision %llu was evicted from history; 'gov log' still "
		    "shows the author", ret->at[i].path, (unsigned long long)rev);
		differences_fini(ret);
		return false;
	}
	differences_pair(ret);
	return true;
}

/* As gov log has it, or if that left it out, with all there is. */
static json_t *
exact_record(const struct gov_place *place, uint64_t rev)
{
	json_t *change = changes_last(place, "", rev, false);

	if (change != NULL && gov_int(change, "rev") == (long long)rev)
		return change;
	json_decref(change);
	change = changes_last(place, "", rev, true);
	if (change == NULL || gov_int(change, "rev") == (long long)rev)
		return change;
	gov_fail("revision %llu has no history: its record was evicted, or it changed only "
	    "ephemeral files or a directory with gov.keep=off; the previous record is %lld",
	    (unsigned long long)rev, gov_int(change, "rev"));
	json_decref(change);
	return NULL;
}

static int
show_change(const struct gov_args *args, const struct gov_place *place)
{
	struct differences d;
	uint64_t rev = 0;
	json_t *change;
	int code = EXIT_OK;

	if (args->argc > 0)
		code = gov_revision(place, args->argv[0], &rev);
	if (code != EXIT_OK)
		return code;
	change = rev == 0 ? changes_last(place, "", 0, false) : exact_record(place, rev);
	if (change == NULL)
		return EXIT_FAILED;
	if (!changes_differences(change, &d)) {
		json_decref(change);
		return EXIT_FAILED;
	}
	if (!args->json) {
		pager_begin();
		print_head(change);
	}
	code = args->json ? changes_print_json(place, &d, changes_head_json(change)) :
	    changes_print_diff(args, place, &d);
	differences_fini(&d);
	json_decref(change);
	return code;
}

int
action_show(const struct gov_args *args)
{
	struct gov_place place;
	int code;

	if (!gov_find_in_tree(args, "", &place))
		return EXIT_FAILED;
	code = show_change(args, &place);
	gov_place_fini(&place);
	return code;
}
