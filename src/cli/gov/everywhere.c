/*
 * everywhere.c: gov sync --all: wait until each host that is up shows a revision.
 *
 * By their reports, which this host has anyway: nobody else is asked.
 */
#include "config.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "base/clock.h"
#include "gov/gov.h"

enum { AGAIN_MS = 50 };

static bool
host_shows(const json_t *host, uint64_t rev)
{
	return (uint64_t)gov_int(host, "replayed") >= rev;
}

static bool
is_up(const json_t *host)
{
	return json_is_true(json_object_get(host, "up"));
}

static bool
all_show(const json_t *snapshot, uint64_t rev)
{
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(snapshot, "hosts"), i, host) {
		if (is_up(host) && !host_shows(host, rev))
			return false;
	}
	return true;
}

static void
say_behind(const json_t *host, uint64_t rev)
{
	const char *name = gov_str(host, "host"), *why = gov_str(host, "late");

	if (!is_up(host))
		gov_note("host %s is down; not waiting for it", name);
	else if (json_object_get(host, "replayed") == NULL)
		gov_note("host %s does not report its revision: either it has just disconnected, "
		    "or it (or the host it replicates from) runs an older release", name);
	else
		gov_note("%s is at revision %lld and has not reached %" PRIu64 "%s%s", name,
		    gov_int(host, "replayed"), rev, *why != '\0' ? ": " : "", why);
}

static void
print_everywhere(const struct gov_args *args, const json_t *snapshot, uint64_t rev)
{
	json_t *behind = json_array(), *down = json_array(), *host, *o;
	size_t i;

	json_array_foreach(json_object_get(snapshot, "hosts"), i, host) {
		if (host_shows(host, rev))
			continue;
		json_array_append(is_up(host) ? behind : down, json_object_get(host, "host"));
		if (!args->json)
			say_behind(host, rev);
	}
	if (!args->json && json_array_size(behind) == 0)
		printf("%" PRIu64 "\n", rev);
	o = json_pack("{s:I, s:o, s:o}", "rev", (json_int_t)rev, "behind", behind, "down", down);
	if (args->json)
		gov_print_json(o);
	else
		json_decref(o);
}

int
sync_everywhere(const struct gov_args *args, const struct gov_place *place, uint64_t rev,
    uint64_t until_ns)
{
	json_t *snapshot;
	bool all;

	for (;; (void)poll(NULL, 0, AGAIN_MS)) {
		snapshot = gov_request(place, json_pack("{s:s}", "request", "snapshot"));
		if (snapshot == NULL)
			return EXIT_FAILED;
		/* An older one may lack a host that has just come. */
		all = (uint64_t)gov_int(snapshot, "rev") >= rev && all_show(snapshot, rev);
		if (all || clock_now_ns() >= until_ns)
			break;
		json_decref(snapshot);
	}
	print_everywhere(args, snapshot, rev);
	json_decref(snapshot);
	return all ? EXIT_OK : EXIT_FAILED;
}
