/*
 * cmd_ttl.c: how long files live without a sign of life.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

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
ttl_run(const struct gov_args *args)
{
	const char *path = args->argv[0], *ttl = args->argv[1];
	char value[280];
	json_t *obj;
	ssize_t n;
	int err;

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
			return gov_usage("%s: expected a duration from 100ms to 365d, for example "
			    "500ms, 10s, 5m, 24h or 30d", ttl);
		if (err != 0)
			return gov_fail_why(args, path, err);
	}
	n = getxattr(path, "gov.lifetime", value, sizeof value - 1);
	if (n < 0)
		return gov_fail_errno(path, -errno);
	value[n] = '\0';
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
