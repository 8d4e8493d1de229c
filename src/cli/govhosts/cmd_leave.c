/*
 * cmd_leave.c: this host is no host of its cluster any more.
 */
#include "config.h"

#include "govhosts/govhosts.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int	leave_run(const struct gov_args *);

const struct cmd cmd_leave = {
	.name = "leave",
	.args = "",
	.help = "remove this host from its cluster",
	.example = "gov leave -m decommissioned",
	.max_args = 0,
	.needs_state = true,
	.options = { GOV_OPTION_MESSAGE },
	.socket_only = true,
	.run = leave_run,
};

/* The others don't talk to it any more, which is how it knows. */
static bool
says_removed(const json_t *st, const char *host)
{
	return json_is_true(json_object_get(st, "removed"));
}

/* One that seems to have left may have, by a try whose answer was lost: then this one fails.
 * Or it is new, and another host hasn't heard of it yet: so it asks in any case. */
static int
ask_to_leave(const struct gov_place *place, const char *host, bool seems_gone)
{
	json_t *request = json_pack("{s:s, s:s}", "request", "remove", "host", host);
	json_t *reply = seems_gone ? gov_try(place, request) : gov_request(place, request);

	if (reply == NULL && !seems_gone)
		return EXIT_FAILED;
	json_decref(reply);
	return host_wait(place, 30, says_removed, host, "is marked for removal but is still "
	    "needed; keep it running until 'gov members' on another host no longer lists it");
}

/* Warns if the host has a copy of the partition.  True: no other host runs one. */
static bool
note_weakened(const json_t *partition, const char *name)
{
	long long n_others = 0;
	bool has_copy = false;
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(partition, "hosts"), i, host) {
		if (strcmp(gov_str(host, "host"), name) == 0)
			has_copy = true;
		else
			n_others += strcmp(gov_str(host, "state"), "up") == 0;
	}
	if (has_copy && n_others == 0)
		gov_note("%s may have the last copy of the partition %s, and keeps it. To move it, "
		    "run 'gov partition set %s --hosts LABEL' while %s is in the cluster", name,
		    gov_str(partition, "name"), gov_str(partition, "name"), name);
	else if (has_copy)
		gov_note("the partition %s loses its copy on %s; running copies that remain: %lld",
		    gov_str(partition, "name"), name, n_others);
	return has_copy && n_others == 0;
}

bool
host_note_partitions(const struct gov_place *place, const char *name)
{
	json_t *partition, *reply = gov_try(place, json_pack("{s:s}", "request", "partitions"));
	bool has_last_copy = false;
	size_t i;

	json_array_foreach(json_object_get(reply, "partitions"), i, partition)
		has_last_copy |= note_weakened(partition, name);
	json_decref(reply);
	return has_last_copy;
}

static int
leave_run(const struct gov_args *args)
{
	const char *state = args->state;
	struct gov_place place;
	json_t *st;
	char host[64];
	int code = EXIT_FAILED;

	if (!gov_find(args, NULL, &place))
		return EXIT_FAILED;
	st = gov_request(&place, json_pack("{s:s}", "request", "status"));
	if (st != NULL) {
		snprintf(host, sizeof(host), "%s", gov_str(st, "name"));
		/* A script gets only the warnings. */
		if (!host_note_partitions(&place, host) || host_is_confirmed(!isatty(STDIN_FILENO)))
			code = ask_to_leave(&place, host, says_removed(st, host));
		json_decref(st);
	}
	gov_place_fini(&place);
	if (code != EXIT_OK)
		return code;
	if (gov_stop_host(state))
		fprintf(gov_json_enabled() ? stderr : stdout,
		    "%s has left the cluster, and govfsd is stopped; you can now delete the state "
		    "directory %s\n", host, state);
	else
		fprintf(gov_json_enabled() ? stderr : stdout,
		    "%s has left the cluster; stop govfsd, then you can delete the state directory "
		    "%s\n", host, state);
	return gov_json_done(EXIT_OK);
}
