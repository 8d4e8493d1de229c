/*
 * existing.c: see existing.h.
 */
#include "config.h"

#include "govhosts/existing.h"

#include <sys/stat.h>

#include <string.h>

#include "base/marks.h"
#include "govhosts/govhosts.h"

/* 'gov join' replaces a wildcard with the address that reached the cluster. */
static bool
listens_at(const char *configured, const char *wanted)
{
	const char *port = strrchr(wanted, ':'), *configured_port = strrchr(configured, ':');

	if (port != NULL && configured_port != NULL && (port == wanted || conf_is_anywhere(wanted)))
		return strcmp(port, configured_port) == 0;
	return strcmp(configured, wanted) == 0;
}

static int
check_host_settings(const struct wanted_host *w)
{
	static struct conf conf;
	const char *key = NULL;
	char why[512];

	if (conf_load(w->conf, &conf, why, sizeof(why)) != 0)
		return gov_fail("%s", why);
	if (w->name != NULL && strcmp(w->name, conf.name) != 0)
		key = "name";
	else if (w->listen != NULL && conf.has_listen && !listens_at(conf.listen, w->listen))
		key = "listen";
	else if (w->mount != NULL && strcmp(w->mount, conf.mountpoint) != 0)
		key = "mountpoint";
	return key == NULL ? EXIT_OK : gov_fail("%s: this host is already initialized with a "
	    "different '%s'; correct the file or the command line", w->conf, key);
}

static struct slice
without_final_slashes(const char *path)
{
	struct slice s = slice_str(path);

	while (s.len > 1 && path[s.len - 1] == '/')
		s.len--;
	return s;
}

static bool
is_same_path(const char *a, const char *b)
{
	struct stat x, y;

	if (slice_eq(without_final_slashes(a), without_final_slashes(b)))
		return true;
	return stat(a, &x) == 0 && stat(b, &y) == 0 && x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

static int
check_conf_path(const char *option, const char *wanted, const char *key, const char *configured)
{
	if (wanted == NULL || is_same_path(wanted, configured))
		return EXIT_OK;
	return gov_usage("%s %s: nothing was changed, because " CONF_DEFAULT_PATH " has '%s = %s'; "
	    "correct that file, omit the option, or give another file with -c", option, wanted, key,
	    configured);
}

int
existing_conf_check(const char *path, const char *state, const char *mount)
{
	static struct conf conf;
	char why[512];
	struct stat st;
	int code;

	if (path == NULL || !is_same_path(path, CONF_DEFAULT_PATH) || stat(path, &st) != 0 ||
	    conf_load(CONF_DEFAULT_PATH, &conf, why, sizeof(why)) != 0)
		return EXIT_OK;
	code = check_conf_path("--state", state, "state", conf.state);
	return code != EXIT_OK ? code :
	    check_conf_path("--mount", mount, "mountpoint", conf.mountpoint);
}

int
existing_host_check(const struct wanted_host *w, const struct identity *id)
{
	const char *difference = NULL;
	char mark[8];

	if (identity_has_cluster(&w->id) &&
	    memcmp(w->id.cluster, id->cluster, sizeof(id->cluster)) != 0)
		difference = "belongs to a different cluster";
	else if (w->id.member != 0 && w->id.member != id->member)
		difference = "has a different member ID";
	else if (mark_get(w->state, MARK_FOLLOWS, mark, sizeof(mark)) != w->is_mirror)
		difference = w->is_mirror ? "is not a mirror" : "is a mirror";
	else if (mark_get(w->state, MARK_FENCED, mark, sizeof(mark)))
		difference = "its cluster is fenced";
	if (difference != NULL)
		return gov_fail("%s: this host is already initialized, and %s; to set it up again, "
		    "stop govfsd and move that directory away", w->state, difference);
	return w->conf != NULL ? check_host_settings(w) : EXIT_OK;
}
