/*
 * cmd_member.c: change the part of one host.
 */
#include "config.h"

#include "govhosts/govhosts.h"

#include <string.h>

static int	member_run(const struct gov_args *);
static json_t  *request_of(const struct gov_args *);

static const struct gov_action actions[] = {
	{ "promote", "HOST", "make the host eligible to vote, or end a drain" },
	{ "demote", "HOST", "make the host an observer, which never votes" },
	{ "drain", "HOST", "move the host's vote and leadership elsewhere before maintenance" },
	{ "remove", "HOST", "remove the host from the cluster, even if it is down" },
	{ "allow", "HOST PATH...", "restrict the host's writes to these paths; / allows all" },
	{ "accept", "HOST KEY", "accept the new public key of a host that lost its disk" },
	{ "move", "HOST ADDR:PORT", "tell this host another host's new address; works without a "
	    "quorum" },
	{ NULL, NULL, NULL },
};

const struct cmd cmd_member = {
	.name = "member",
	.args = "ACTION HOST [ARGUMENT...]",
	.help = "change a host's role, permissions, key or address, or remove it",
	.example = "gov member drain b -m 'kernel upgrade'",
	.actions = actions,
	.min_args = 2,
	.max_args = -1,
	.options = { GOV_OPTION_MESSAGE },
	.socket_only = true,
	.run = member_run,
};

static const struct {
	const char *verb, *part;
} parts[] = {
	{ "promote", "votes" }, { "demote", "observes" }, { "drain", "drains" },
};

/* Nobody counts on it any more: it may be stopped. */
static bool
is_gone(const json_t *st, const char *host)
{
	json_t *m;
	size_t i;

	json_array_foreach(json_object_get(st, "members"), i, m)
		if (strcmp(gov_str(m, "host"), host) == 0)
			return false;
	return true;
}

static int
member_run(const struct gov_args *args)
{
	json_t *request = request_of(args), *reply;
	struct gov_place place;
	int code = EXIT_OK;

	if (request == NULL)
		return gov_usage("gov member promote, demote, drain or remove HOST; allow "
		    "HOST PATH...; accept HOST KEY; move HOST ADDRESS:PORT");
	if (!gov_find(args, NULL, &place)) {
		json_decref(request);
		return EXIT_FAILED;
	}
	if (strcmp(args->argv[0], "remove") == 0)
		(void)host_note_partitions(&place, args->argv[1]);
	reply = gov_request(&place, request);
	if (reply != NULL && strcmp(args->argv[0], "remove") == 0)
		code = host_wait(&place, 30, is_gone, args->argv[1], "is marked for removal but is "
		    "still needed; keep it running until 'gov status' no longer lists it");
	gov_place_fini(&place);
	if (reply == NULL)
		return EXIT_FAILED;
	json_decref(reply);
	return gov_json_done(code);
}

/* NULL: that is none. */
static json_t *
request_of(const struct gov_args *args)
{
	const char *verb = args->argv[0], *host = args->argv[1];
	json_t *places;

	for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]) && args->argc == 2; i++) {
		if (strcmp(parts[i].verb, verb) == 0)
			return json_pack("{s:s, s:s, s:s}", "request", "part", "host", host,
			    "part", parts[i].part);
	}
	if (strcmp(verb, "remove") == 0 && args->argc == 2)
		return json_pack("{s:s, s:s}", "request", "remove", "host", host);
	if (strcmp(verb, "accept") == 0 && args->argc == 3)
		return json_pack("{s:s, s:s, s:s}", "request", "accept", "host", host, "key",
		    args->argv[2]);
	if (strcmp(verb, "move") == 0 && args->argc == 3)
		return json_pack("{s:s, s:s, s:s}", "request", "move", "host", host, "address",
		    args->argv[2]);
	if (strcmp(verb, "allow") != 0 || args->argc < 3)
		return NULL;
	places = json_array();
	for (int i = 2; i < args->argc && strcmp(args->argv[2], "/") != 0; i++)
		json_array_append_new(places, json_string(args->argv[i]));
	return json_pack("{s:s, s:s, s:o}", "request", "allow", "host", host, "allow",
	    places);
}
