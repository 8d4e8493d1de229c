/*
 * loaded.c: see loaded.h.
 */
#include "config.h"

#include "actions/loaded.h"

#include <inttypes.h>
#include <poll.h>
#include <stdio.h>

#include "actions/actions.h"
#include "base/clock.h"
#include "base/limits_reload.h"

enum { LOOK_MS = 200, SKIPPED_SHOWN = 10 };

static bool
is_reloader_in(const json_t *reloader, const char *state)
{
	return strcmp(gov_str(reloader, "state"), state) == 0;
}

const char *
reloader_phrase(const json_t *r)
{
	static char text[LIMIT_RELOADER_MESSAGE + 400];
	const char *what = "has not loaded this version yet", *message = "";

	if (is_reloader_in(r, "loaded")) {
		what = "has loaded this version";
	} else if (is_reloader_in(r, "offline")) {
		what = "cannot report, because its host is offline";
	} else if (is_reloader_in(r, "dead")) {
		what = "has died; start it, or run 'gov reload --name NAME --forget' on that host";
	} else if (is_reloader_in(r, "failed")) {
		message = gov_str(r, "message");
		what = *message != '\0' ? "reports: " : "has failed; its message may quote files "
		    "that you cannot read, so see its log on that host";
	}
	snprintf(text, sizeof(text), "reloader %s (uid %lld) on %s %s%s", gov_str(r, "name"),
	    gov_int(r, "uid"), gov_str(r, "host"), what, message);
	return text;
}

static bool
have_all_loaded(const json_t *reloaders)
{
	for (size_t i = 0; i < json_array_size(reloaders); i++) {
		if (!is_reloader_in(json_array_get(reloaders, i), "loaded"))
			return false;
	}
	return json_array_size(reloaders) != 0;
}

static void
note_skipped(const char *path, const json_t *hosts)
{
	const size_t n = json_array_size(hosts);

	for (size_t i = 0; i < n && i < SKIPPED_SHOWN; i++)
		gov_note("%s: skipped the disposable host %s, which is offline", path,
		    json_string_value(json_array_get(hosts, i)));
	if (n > SKIPPED_SHOWN)
		gov_note("%s: skipped %zu more; --json lists them", path, n - SKIPPED_SHOWN);
}

static int
print_loaded(const char *path, const json_t *reply, uint64_t rev)
{
	json_t *reloaders = json_object_get(reply, "reloaders");
	json_t *skipped = json_object_get(reply, "skipped_hosts");
	const bool all = have_all_loaded(reloaders);
	json_t *one;
	size_t i;

	if (gov_json_enabled())
		gov_print_json(json_pack("{s:I, s:b, s:O, s:O*}", "rev", (json_int_t)rev, "loaded",
		    all, "reloaders", reloaders, "skipped_hosts", skipped));
	else if (all)
		printf("%" PRIu64 "\n", rev);
	note_skipped(path, skipped);
	if (json_array_size(reloaders) == 0)
		gov_note("%s: no reloader watches this path; start one with 'gov reload'", path);
	json_array_foreach(reloaders, i, one) {
		if (!is_reloader_in(one, "loaded"))
			gov_note("%s: %s", path, reloader_phrase(one));
	}
	return all ? EXIT_OK : EXIT_FAILED;
}

/* A failure does not end the wait, because the reloader retries. */
static int
await_reloaders(const struct gov_place *place, const char *path, uint64_t rev, uint64_t until_ns)
{
	json_t *reply, *reloaders;
	int code;

	for (;; (void)poll(NULL, 0, LOOK_MS)) {
		json_t *request = json_pack("{s:s, s:I}", "request", "reloaders", "since",
		    (json_int_t)rev);

		gov_json_set_path(request, place->rel);
		reply = gov_call(place, request);
		reloaders = json_object_get(reply, "reloaders");
		code = gov_fail_reply(path, reply);
		if (code != EXIT_OK || have_all_loaded(reloaders) || clock_now_ns() >= until_ns)
			break;
		json_decref(reply);
	}
	if (code == EXIT_OK)
		code = print_loaded(path, reply, rev);
	json_decref(reply);
	return code;
}

int
action_sync_loaded(const struct gov_args *args, const char *path, uint64_t within_ns)
{
	const uint64_t until_ns = clock_now_ns() + within_ns;
	struct gov_place place;
	json_t *reply;
	int code;

	if (!gov_find(args, path, &place))
		return EXIT_FAILED;
	gov_keep_links(path, &place);
	reply = gov_call(&place, sync_barrier_request(&place, false));
	code = gov_fail_reply(path, reply);
	if (code == EXIT_OK)
		code = await_reloaders(&place, path, (uint64_t)gov_int(reply, "rev"), until_ns);
	json_decref(reply);
	gov_place_fini(&place);
	return code;
}
