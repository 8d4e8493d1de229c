/*
 * rollout_replace.c: finds and aborts the rollout that `gov rollout --replace' supersedes.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>

#include "actions/submit.h"
#include "govrules/rollout.h"

/* Accounts can share a uid, and so do the people behind sudo. */
static bool
is_own_rollout(const json_t *rollout, const json_t *caller)
{
	const char *name = gov_str(caller, "user");
	const long long uid = gov_int(caller, "uid");
	char unnamed[32]; /* as step_person() records it */

	snprintf(unnamed, sizeof(unnamed), uid == 0 ? "root" : "uid %lld", uid);
	return gov_int(rollout, "uid") == uid &&
	    strcmp(gov_str(rollout, "by"), *name != '\0' ? name : unnamed) == 0;
}

static bool
is_rollout_within(const json_t *rollout, const char *target)
{
	bool is_within = true;
	json_t *file;
	size_t i;

	json_array_foreach(json_object_get(rollout, "files"), i, file) {
		char *path = gov_json_path(file, "path");

		is_within &= *target == '\0' || gov_is_path_below(path, target);
		free(path);
	}
	return is_within;
}

long long
rollout_find_replaced(const struct rollout_client *client, const json_t *open)
{
	json_t *caller, *rollout;
	long long id = 0;
	unsigned n = 0;
	size_t i;

	if (json_array_size(open) == 0)
		return 0;
	caller = submit_request(&client->place, json_pack("{s:s}", "request", "whoami"));
	if (gov_fail_reply(client->path, caller) != EXIT_OK) {
		json_decref(caller);
		return -1;
	}
	json_array_foreach(open, i, rollout) {
		if (is_own_rollout(rollout, caller) &&
		    is_rollout_within(rollout, client->place.rel)) {
			id = gov_int(rollout, "id");
			n++;
		}
	}
	json_decref(caller);
	if (n <= 1)
		return id;
	(void)gov_fail("%s: you have %u open rollouts here, but --replace replaces one; list them "
	    "with 'gov rollout', and end the others with --abort", client->path, n);
	return -1;
}

/* It may have ended meanwhile.  The caller compares with the tree again in either case. */
int
rollout_abort_replaced(const struct rollout_client *client, long long id)
{
	json_t *reply = gov_call(&client->place,
	    json_pack("{s:s, s:I}", "request", "rollout-abort", "id", (json_int_t)id));
	int code = EXIT_OK;

	if (gov_refusal(reply) != REFUSAL_no_rollout &&
	    (code = gov_fail_reply(client->path, reply)) == EXIT_OK)
		gov_note("%s: rolled back your open rollout %lld", client->path, id);
	json_decref(reply);
	return code;
}
