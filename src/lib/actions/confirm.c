/*
 * confirm.c: confirms a change with a timed rollback, or rolls it back now.
 */
#include "config.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "actions/actions.h"
#include "actions/submit.h"
#include "base/json.h"
#include "command/deal.h"
#include "govcommon/delegate.h"

/* Root is several people, where both are known by the names behind sudo(8). */
static bool
is_own(const json_t *trial)
{
	const char *by = gov_str(trial, "by"), *self = gov_person();
	const uid_t uid = gov_delegation() != NULL ? gov_delegation()->uid : geteuid();

	return gov_int(trial, "uid") == uid && (uid != 0 || strcmp(by, self) == 0 ||
	    strcmp(by, "root") == 0 || strcmp(self, "root") == 0);
}

/* Who comes too late for his own must not confirm another's, nor what is meant to go back. */
static bool
is_meant(const char *rel, bool undo, const json_t *trial)
{
	char *path = gov_json_path(trial, "path");
	bool there = key_is_within(slice_str(path), slice_str(rel)) ||
	    key_is_within(slice_str(rel), slice_str(path));

	free(path);
	return there && is_own(trial) &&
	    (undo || !json_is_true(json_object_get(trial, "temporary")));
}

/* Also returns the first one.  -1: the request failed, which has been reported. */
static int
count_own_trials(const struct gov_place *place, bool undo, uint64_t *ret_rev)
{
	const char *rel = place->rel != NULL ? place->rel : "";
	json_t *status, *trial;
	uint64_t shown;
	size_t i;
	int n = 0;

	(void)gov_sync(place, &shown); /* it may have been made on another host */
	status = gov_request(place, json_pack("{s:s}", "request", "status"));
	if (status == NULL)
		return -1;
	json_array_foreach(json_object_get(status, "trials"), i, trial) {
		if (is_meant(rel, undo, trial) && n++ == 0)
			*ret_rev = (uint64_t)gov_int(trial, "rev");
	}
	json_decref(status);
	return n;
}

/* The change may be of a link or of its target, to which the place then moves.  An exit code. */
static int
find_own_trial(const struct gov_args *args, struct gov_place *place, bool undo, uint64_t *ret_rev)
{
	struct gov_place target;
	int n = count_own_trials(place, undo, ret_rev);

	if (n == 0 && place->rel != NULL && gov_link_target(args, place, &target) > 0) {
		gov_place_fini(place);
		*place = target;
		n = count_own_trials(place, undo, ret_rev);
	}
	if (n < 0)
		return EXIT_FAILED;
	if (n == 0)
		return gov_fail("none of your changes is waiting for confirmation; for a "
		    "teammate's change, run 'gov confirm --rev N'. 'gov status' lists pending "
		    "changes, and 'gov log members' lists past rollbacks");
	return n == 1 ? EXIT_OK : gov_usage("%d of your changes are waiting for confirmation; "
	    "select one by path or with --rev ('gov status' lists them)", n);
}

int
action_confirm(const struct gov_args *args, const char *given, bool undo)
{
	json_t *request, *reply = NULL;
	struct gov_place place;
	uint64_t rev = 0, shown;
	int code;

	if (given != NULL && !gov_parse_rev(given, &rev))
		return gov_usage("--rev %s: not a revision", given);
	if (!gov_find(args, args->argc > 0 ? args->argv[0] : NULL, &place))
		return EXIT_FAILED;
	code = given != NULL ? EXIT_OK : find_own_trial(args, &place, undo, &rev);
	if (code == EXIT_OK) {
		request = json_pack("{s:s, s:I, s:b}", "request", "confirm", "rev", (json_int_t)rev,
		    "undo", undo);
		json_set_text(request, "by", gov_person());
		if (undo) /* this host must know the change, to tell which paths are skipped */
			json_object_set_new(request, "sync", json_true());
		reply = gov_call(&place, request);
		restore_warn(reply);
		code = gov_fail_reply(gov_str(reply, "error"), reply);
		if (code != EXIT_OK && code != EXIT_UNKNOWN)
			code = EXIT_FAILED;
	}
	if (undo && place.mount != NULL)
		(void)gov_barrier(place.mount, &shown);
	if (code == EXIT_OK && args->json)
		gov_print_json(json_pack("{s:I}", "rev", (json_int_t)rev));
	else if (code == EXIT_OK)
		gov_print("revision %" PRIu64 " is %s", rev, undo ? "taken back" : "confirmed");
	json_decref(reply);
	gov_place_fini(&place);
	return code;
}
