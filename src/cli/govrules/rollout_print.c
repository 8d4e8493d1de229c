/*
 * rollout_print.c: prints the progress and the status of rollouts.
 */
#include "config.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "actions/loaded.h"
#include "base/clock.h"
#include "base/json.h"
#include "changes/unified.h"
#include "command/rollout_plan.h"
#include "govrules/rollout.h"

enum { HOSTS_IN_ENVIRONMENT = 65536, HOSTS_SHOWN = 200 }; /* bytes */
enum { ROLLBACK_LOAD_S = 15 }; /* that services get to load the old version again */

/* What has been announced must be visible on this host's mount. */
static void
sync_own_mount(const struct rollout_client *client)
{
	uint64_t rev;

	(void)gov_sync(&client->place, &rev);
}

void
rollout_print_ring(const struct rollout_client *client, const char *ring, json_t *hosts)
{
	char names[HOSTS_IN_ENVIRONMENT];

	sync_own_mount(client);
	list_print(hosts, names, sizeof(names));
	(void)setenv("GOV_RING", ring, 1);
	(void)setenv("GOV_HOSTS", names, 1);
	list_print(hosts, names, HOSTS_SHOWN);
	if (gov_json_enabled())
		gov_print_json(json_pack("{s:s, s:O}", "ring", ring, "hosts", hosts));
	else
		gov_print("%s: deployed the new version to ring %s (hosts: %s)", client->path, ring,
		    names);
	(void)fflush(stdout);
	json_decref(hosts);
}

/* Otherwise the author would believe that the canary's service is being tested. */
static void
note_ignored_reloader(const struct rollout_client *client, const json_t *rollout)
{
	json_t *one;
	size_t i;

	json_array_foreach(json_object_get(rollout, "reloaders"), i, one) {
		if (!json_is_false(json_object_get(one, "required")))
			continue;
		gov_note("warning: %s: the rollout ignores reloaders whose user may not write its "
		    "files, such as %s (uid %lld) on %s", client->path, gov_str(one, "name"),
		    gov_int(one, "uid"), gov_str(one, "host"));
		return;
	}
}

void
rollout_print_ring_of(const struct rollout_client *client, const json_t *rollout, unsigned idx)
{
	json_t *names = json_array(), *host;
	struct rollout_plan plan = {0};
	char ring[sizeof(plan.rings)] = "";
	size_t i;

	snprintf(plan.rings, sizeof(plan.rings), "%s",
	    gov_str(json_object_get(rollout, "plan"), "rings"));
	(void)slice_copy(ring, rollout_ring(&plan, idx));
	json_array_foreach(json_object_get(rollout, "hosts"), i, host) {
		if (gov_int(host, "ring_index") <= idx)
			json_array_append(names, json_object_get(host, "name"));
	}
	if (idx == 0)
		note_ignored_reloader(client, rollout);
	rollout_print_ring(client, ring, names);
}

/* NULL if there is no such rollout, or no answer. */
static json_t *
fetch_ended(const struct rollout_client *client, const json_t *rollout)
{
	return rollout == NULL ? NULL : gov_try_optional(&client->place,
	    json_pack("{s:s, s:I, s:b}", "request", "rollout", "id", gov_int(rollout, "id"), "diff",
	    false));
}

/* The keys of the result name the hosts that may have missed the outcome.  A host that has just
 * died counts as online until its session expires, but the status report shows it as down. */
static json_t *
find_unreachable_hosts(const struct rollout_client *client, bool finished, const json_t *ended)
{
	json_t *report = gov_try_optional(&client->place,
	    json_pack("{s:s}", "request", "snapshot"));
	json_t *down = json_object(), *found, *host;
	size_t i;

	json_array_foreach(json_object_get(report, "hosts"), i, host) {
		if (json_is_false(json_object_get(host, "up")) &&
		    strcmp(gov_str(host, "state"), "left") != 0)
			json_object_set_new(down, gov_str(host, "host"), json_null());
	}
	json_decref(report);
	if (json_object_get(ended, "hosts") == NULL)
		return down;
	found = json_object();
	json_array_foreach(json_object_get(ended, "hosts"), i, host) {
		const char *name = gov_str(host, "name");

		if (!finished && gov_int(host, "ring_index") > gov_int(ended, "ring_index"))
			continue; /* it never had the new version */
		if (!json_is_true(json_object_get(host, "online")) || json_object_get(down, name))
			json_object_set_new(found, name, json_null());
	}
	json_decref(down);
	return found;
}

/* Was the reloader on a host that the rollout had reached, and is that host reachable now? */
static bool
must_load_rollback(const json_t *reloader, const json_t *ended, const json_t *unreachable)
{
	const char *name = gov_str(reloader, "host");
	json_t *host;
	size_t i;

	json_array_foreach(json_object_get(ended, "hosts"), i, host) {
		if (strcmp(gov_str(host, "name"), name) == 0)
			return gov_int(host, "ring_index") <= gov_int(ended, "ring_index") &&
			    json_object_get(unreachable, name) == NULL;
	}
	return false;
}

static bool
is_loading_rollback(const json_t *ended, const json_t *unreachable)
{
	json_t *one;
	size_t i;

	json_array_foreach(json_object_get(ended, "reloaders"), i, one) {
		if (strcmp(gov_str(one, "state"), "pending") == 0 &&
		    must_load_rollback(one, ended, unreachable))
			return true;
	}
	return false;
}

/* The old files are back, but a service that does not load them still runs the new version. */
static void
note_rollback_not_loaded(const struct rollout_client *client, const json_t *rollout,
    const json_t *unreachable)
{
	const uint64_t until_ns = clock_now_ns() + ROLLBACK_LOAD_S * NS_PER_S;
	json_t *ended, *one;
	size_t i;

	while (is_loading_rollback(ended = fetch_ended(client, rollout), unreachable) &&
	    clock_now_ns() < until_ns && !rollout_is_cancelled()) {
		json_decref(ended);
		(void)poll(NULL, 0, LIMIT_ROLLOUT_LOOK_MS);
	}
	json_array_foreach(json_object_get(ended, "reloaders"), i, one) {
		if (strcmp(gov_str(one, "state"), "loaded") != 0 &&
		    must_load_rollback(one, ended, unreachable))
			gov_note("%s: a service has not loaded the old version: %s", client->path,
			    reloader_phrase(one));
	}
	json_decref(ended);
}

/* The rings leave them out.  True: there are some. */
static bool
note_lost_disposable_hosts(const struct rollout_client *client)
{
	json_t *host, *disposable = hosts_disposable(&client->place), *names = json_array();
	const char *name;
	bool found;

	json_object_foreach(disposable, name, host) {
		if (strcmp(gov_str(host, "state"), "lost") == 0)
			json_array_append_new(names, json_string(name));
	}
	hosts_note_skipped(client->path, names);
	found = json_array_size(names) > 0;
	json_decref(names);
	json_decref(disposable);
	return found;
}

void
rollout_print_outcome(const struct rollout_client *client, bool finished, const json_t *rollout)
{
	json_t *ended = fetch_ended(client, rollout), *value;
	json_t *unreachable = find_unreachable_hosts(client, finished, ended);
	const bool is_partial = note_lost_disposable_hosts(client) ||
	    json_object_size(unreachable) != 0;
	const char *name;

	json_object_foreach(unreachable, name, value)
		gov_note("%s: %s is unreachable, and may serve the %s version until it reconnects",
		    client->path, name, finished ? "old" : "new");
	sync_own_mount(client);
	if (!finished)
		note_rollback_not_loaded(client, rollout, unreachable);
	json_decref(unreachable);
	json_decref(ended);
	if (gov_json_enabled())
		gov_print_json(json_pack("{s:s, s:O*}", "outcome",
		    finished ? "finished" : "taken back", "rev", json_object_get(rollout, "rev")));
	else
		gov_print("%s: all %shosts have the %s version of the file%s", client->path,
		    is_partial ? "reachable " : "", finished ? "new" : "old",
		    gov_int(rollout, "n_files") > 1 ? "s" : "");
	if (finished && gov_int(rollout, "confirm_s") != 0)
		gov_note("revision %lld will be rolled back in %lld s unless it is confirmed with "
		    "'gov confirm'", gov_int(rollout, "rev"), gov_int(rollout, "confirm_s"));
}

void
rollouts_print(const json_t *list)
{
	const json_t *r;
	size_t i;

	json_array_foreach(list, i, r) {
		char more[40] = "", left[40] = "";

		if (gov_int(r, "n_files") > 1)
			snprintf(more, sizeof(more), " (%lld files)", gov_int(r, "n_files"));
		if (json_object_get(r, "left_s") != NULL)
			snprintf(left, sizeof(left), " (%lld s left)", gov_int(r, "left_s"));
		gov_print("rollout %lld%s%s%s by %s%s at ring %s: %s%s", gov_int(r, "id"),
		    *gov_str(r, "path") != '\0' ? " of /" : "", gov_str(r, "path"), more,
		    gov_str(r, "by"), *gov_str(r, "cause") != '\0' ? " was rolled back" : "",
		    gov_str(r, "ring"), gov_str(r, "text"), left);
	}
}

static void
print_rollout_diff(const json_t *file)
{
	const char *mode = gov_str(file, "mode"), *target = gov_str(file, "symlink");

	if (json_object_get(file, "what") != NULL)
		gov_print("%s %s /%s%s%s%s%s", gov_str(file, "what"), gov_str(file, "type"),
		    gov_str(file, "path"), *mode != '\0' ? ", mode " : "", mode,
		    *target != '\0' ? " -> " : "", target);
	for (const char *line = gov_str(file, "diff"); *line != '\0';) {
		size_t len = strcspn(line, "\n");

		text_print(line, len, isatty(STDOUT_FILENO), stdout);
		putchar('\n');
		line += len + (line[len] == '\n');
	}
}

void
rollout_print_details(const json_t *r)
{
	const json_t *plan = json_object_get(r, "plan"), *checker = json_object_get(r, "checker");
	json_t *list = json_pack("[O]", r), *one;
	size_t i;

	rollouts_print(list);
	json_decref(list);
	gov_print("rings: %s; soak time: %lld s; promotion: %s", gov_str(plan, "rings"),
	    gov_int(plan, "wait_s"),
	    json_is_true(json_object_get(plan, "manual")) ? "manual" : "automatic");
	if (*gov_str(r, "message") != '\0')
		gov_print("message: %s", gov_str(r, "message"));
	if (*gov_str(plan, "check") != '\0' &&
	    strcmp(gov_str(plan, "check"), ROLLOUT_PAUSE_CHECK) != 0)
		gov_print("health check: %s", gov_str(plan, "check"));
	if (checker != NULL)
		gov_print("checked by: PID %lld on %s", gov_int(checker, "pid"),
		    gov_str(checker, "host"));
	if (gov_int(r, "rev") != 0)
		gov_print("committed as revision %lld", gov_int(r, "rev"));
	if (json_object_get(r, "failure") != NULL)
		gov_print("%s", reloader_phrase(json_object_get(r, "failure")));
	if (!json_is_true(json_object_get(r, "open")))
		return;
	gov_print("%-24s %-16s %s", "HOST", "RING", "VERSION");
	json_array_foreach(json_object_get(r, "hosts"), i, one)
		gov_print("%-24s %-16s %s%s", gov_str(one, "name"),
		    *gov_str(one, "ring") != '\0' ? gov_str(one, "ring") : "-",
		    gov_str(one, "version"),
		    json_is_true(json_object_get(one, "online")) ? "" : " (offline)");
	json_array_foreach(json_object_get(r, "reloaders"), i, one)
		gov_print("%s%s", reloader_phrase(one),
		    json_is_true(json_object_get(one, "required")) ? "" : " (not required)");
	json_array_foreach(json_object_get(r, "files"), i, one)
		print_rollout_diff(one);
}
