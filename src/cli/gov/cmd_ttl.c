/*
 * cmd_ttl.c: how long files live without a sign of life.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/duration.h"
#include "base/limits.h"
#include "gov/files.h"
#include "gov/gov.h"

static int ttl_run(const struct gov_args *);

const struct cmd cmd_ttl = {
	.name = "ttl",
	.args = "PATH [DURATION]",
	.help = "show or set the time to live of a file or a directory's new files",
	.example = "gov ttl /gov/status/web 30s",
	.min_args = 1,
	.max_args = 2,
	.options = { GOV_OPTION_MESSAGE },
	.socket_only = true,
	.run = ttl_run,
};

static int
print_lifetime(const struct gov_args *args, const char *path, const char *value)
{
	json_t *obj;

	if (!args->json) {
		printf("%s\n", value);
		return EXIT_OK;
	}
	obj = json_object();
	gov_json_set_path(obj, path);
	json_object_set_new(obj, "lifetime", json_string(value));
	gov_print_json(obj);
	return EXIT_OK;
}

static bool
is_valid_ttl(const char *ttl)
{
	uint64_t ns;

	return duration_parse(slice_str(ttl), DURATION_S, &ns) &&
	    ns / DURATION_MS >= LIMIT_TTL_MIN_MS && ns / DURATION_MS <= LIMIT_TTL_MAX_MS;
}

/* The duration may also come first.  A file can have a name like a duration, for example 8080. */
static bool
is_duration_first(const struct gov_args *args)
{
	if (args->argc != 2 || !is_valid_ttl(args->argv[0]))
		return false;
	return !is_valid_ttl(args->argv[1]) ||
	    (access(args->argv[0], F_OK) != 0 && access(args->argv[1], F_OK) == 0);
}

/* Only the mount knows a new file that is still open, and only a request can become a proposal. */
static int
set_ttl(const struct gov_place *place, const char *path, const char *ttl)
{
	char value[280];

	snprintf(value, sizeof(value), "ttl=%s", ttl);
	if (place->mount != NULL) {
		gov_prepare_mount_write();
		if (setxattr(path, "gov.lifetime", value, strlen(value), 0) == 0)
			return EXIT_OK;
		if (errno != EACCES)
			return gov_fail_write(place, path, -errno);
	}
	return set_attribute(place, path, "gov.lifetime", value);
}

static int
show_ttl(const struct gov_args *args, const struct gov_place *place, const char *path)
{
	char value[280] = "";
	json_t *facts;
	int code;

	if (place->mount != NULL && getxattr(path, "gov.lifetime", value, sizeof(value) - 1) > 0)
		return print_lifetime(args, path, value);
	facts = file_facts(place, place->rel);
	code = gov_fail_reply(path, facts);
	if (code == EXIT_OK)
		code = print_lifetime(args, path, json_object_get(facts, "lifetime") != NULL ?
		    gov_str(facts, "lifetime") : "forever");
	json_decref(facts);
	return code;
}

static int
ttl_run(const struct gov_args *args)
{
	const bool is_swapped = is_duration_first(args);
	const char *path = args->argv[is_swapped];
	const char *ttl = args->argc == 2 ? args->argv[!is_swapped] : NULL;
	struct gov_place place;
	int code;

	if (ttl != NULL && !is_valid_ttl(ttl))
		return gov_usage("%s: expected a duration from 100ms to 365d, for example 500ms, "
		    "10s, 5m, 24h or 30d", ttl);
	if (!gov_find(args, path, &place) || !gov_follow(args, path, &place))
		return EXIT_FAILED;
	code = ttl != NULL ? set_ttl(&place, path, ttl) : EXIT_OK;
	if (code == EXIT_OK)
		code = show_ttl(args, &place, path);
	gov_place_fini(&place);
	return code;
}
