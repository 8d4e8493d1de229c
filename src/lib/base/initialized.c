/*
 * initialized.c: see initialized.h.
 */
#include "config.h"

#include "base/initialized.h"

#include <sys/stat.h>

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "base/conf.h"
#include "base/marks.h"

static bool
find_record_dir(const char *conf_path, char ret[PATH_MAX])
{
	const char *path = conf_path != NULL ? conf_path : CONF_DEFAULT_PATH;
	const char *name = basename(path);

	snprintf(ret, PATH_MAX, "%.*s", name > path ? (int)(name - path) : 1,
	    name > path ? path : ".");
	return strcmp(name, basename(CONF_DEFAULT_PATH)) == 0;
}

static bool
is_same_directory(const char *a, const char *b)
{
	struct stat sa, sb;

	if (stat(a, &sa) != 0 || stat(b, &sb) != 0)
		return false;
	return sa.st_dev == sb.st_dev && sa.st_ino == sb.st_ino;
}

void
initialized_set(const char *conf_path, const char *state, bool is_initialized)
{
	char dir[PATH_MAX], why[256];
	struct conf conf;

	if (!find_record_dir(conf_path, dir) || conf_load(conf_path, &conf, why, sizeof(why)) != 0)
		return;
	if (!is_same_directory(state, conf.state) ||
	    initialized_get(conf_path, conf.state) == is_initialized)
		return;
	(void)mkdir(dir, 0755); /* a host that uses only defaults has no configuration file */
	(void)mark_put(dir, INITIALIZED_NAME, is_initialized ? conf.state : NULL);
}

bool
initialized_get(const char *conf_path, const char *state)
{
	char dir[PATH_MAX], recorded[PATH_MAX];

	return find_record_dir(conf_path, dir) &&
	    mark_get(dir, INITIALIZED_NAME, recorded, sizeof(recorded)) &&
	    strcmp(recorded, state) == 0;
}
