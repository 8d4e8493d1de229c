/*
 * rollout_replace.c: finds and aborts the caller's own rollouts, for --replace and --abort --own.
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

/* The caller's rollouts among `open' that lie within the operand.  NULL: the error is printed. */
static json_t *
select_own_rollouts(const struct rollout_client *client, const json_t *open)
{
	json_t *caller, *rollout, *own;
	size_t i;

	if (json_array_size(open) == 0)
		return json_array();
	caller = submit_request(&client->place, json_pack("{s:s}", "request", "whoami"));
	own = gov_fail_reply(client->path, caller) == EXIT_OK ? json_array() : NULL;
	json_array_foreach(open, i, rollout) {
		if (own != NULL && is_own_rollout(rollout, caller) &&
		    is_rollout_within(rollout, client->place.rel))
			json_array_append(own, rollout);
	}
	json_decref(caller);
	return own;
}

long long
rollout_find_replaced(const struct rollout_client *client, const json_t *open)
{
	json_t *own = select_own_rollouts(client, open);
	const size_t n = json_array_size(own);
	const long long id = own != NULL && n <= 1 ? gov_int(json_array_get(own, 0), "id") : -1;

	if (n > 1)
		(void)gov_fail("%s: you have %zu open rollouts here, but --replace replaces one; "
		    "list them with 'gov rollout', and end the others with --abort", client->path,
		    n);
	json_decref(own);
	return id;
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

int
rollout_abort_own(const struct rollout_client *client, const json_t *open)
{
	json_t *own = select_own_rollouts(client, open);
	int code = own != NULL ? EXIT_OK : EXIT_FAILED;

	for (size_t i = 0; code == EXIT_OK && i < json_array_size(own); i++)
		code = rollout_abort_replaced(client, gov_int(json_array_get(own, i), "id"));
	json_decref(own);
	return code;
}
