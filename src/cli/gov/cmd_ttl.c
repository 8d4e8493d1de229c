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

static int
refuse_duration(const char *ttl)
{
	return gov_usage("%s: expected a duration from 100ms to 365d, for example 500ms, 10s, 5m, "
	    "24h or 30d", ttl);
}

static int
ttl_by_socket(const struct gov_args *args, struct gov_place *place /* takes */)
{
	const char *path = args->argv[0];
	int code = gov_resolve(place, path) ? EXIT_OK : EXIT_FAILED;
	json_t *facts = NULL;
	char value[280];

	if (code == EXIT_OK && args->argc == 2) {
		snprintf(value, sizeof value, "ttl=%s", args->argv[1]);
		if (is_valid_ttl(args->argv[1]))
			code = set_attribute(place, path, "gov.lifetime", value);
		else
			code = refuse_duration(args->argv[1]);
	}
	if (code == EXIT_OK)
		code = gov_fail_reply(path, facts = file_facts(place, place->rel, true));
	if (code == EXIT_OK)
		code = print_lifetime(args, path, json_object_get(facts, "lifetime") != NULL ?
		    gov_str(facts, "lifetime") : "forever");
	json_decref(facts);
	gov_place_fini(place);
	return code;
}

static int
ttl_run(const struct gov_args *args)
{
	const char *path = args->argv[0], *ttl = args->argv[1];
	char value[280];
	struct gov_place place;
	ssize_t n;
	int err;

	if (gov_find_unmounted(args, path, &place))
		return ttl_by_socket(args, &place);
	/* Said the other way round: no file has that name. */
	if (args->argc == 2 && access(path, F_OK) != 0 &&
	    access(ttl, F_OK) == 0) {
		path = args->argv[1];
		ttl = args->argv[0];
	}
	if (!gov_is_in_tree(args, path))
		return EXIT_FAILED;
	if (args->argc == 2) {
		snprintf(value, sizeof value, "ttl=%s", ttl);
		err = setxattr(path, "gov.lifetime", value, strlen(value), 0) ==
		    0 ? 0 : -errno;
		if (err == -EINVAL)
			return refuse_duration(ttl);
		if (err != 0)
			return gov_fail_why(args, path, err);
	}
	n = getxattr(path, "gov.lifetime", value, sizeof value - 1);
	if (n < 0)
		return gov_fail_errno(path, -errno);
	value[n] = '\0';
	return print_lifetime(args, path, value);
}
