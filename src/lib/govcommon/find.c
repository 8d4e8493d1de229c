/*
 * find.c: from a path to its mount, and from there to its daemon.
 */
#include "config.h"

#include <errno.h>
#include <limits.h>
#include <mntent.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/conf.h"
#include "base/limits.h"
#include "govcommon/govcommon.h"

/*
 * Real path of everything but a last name, which may be absent, or be a
 * symbolic link that is meant itself.  What can't be resolved, because it is
 * absent too or in a dead mount, is kept as it was written.
 */
static char *
absolute_path(const char *path)
{
	size_t len = strlen(path), at;
	char *head, *real, *ret = NULL;
	const char *name;

	while (len > 1 && path[len - 1] == '/')
		len--;
	for (at = len; at > 0 && path[at - 1] != '/';)
		at--;
	name = path + at;
	if (len - at == strspn(name, ".") && len - at <= 2)
		return realpath(path, NULL); /* "", "." and ".." */
	for (;;) {
		head = at == 0 ? strdup(".") : strndup(path, at);
		real = head != NULL ? realpath(head, NULL) : NULL;
		free(head);
		if (real != NULL || at <= 1)
			break;
		for (at--; at > 0 && path[at - 1] != '/';)
			at--;
	}
	if (real != NULL && asprintf(&ret, "%s%s%.*s", real,
	    strcmp(real, "/") == 0 ? "" : "/", (int)(len - at), path + at) == -1)
		ret = NULL;
	free(real);
	return ret;
}

static bool
is_path_below(const char *path, const char *dir)
{
	size_t n = strlen(dir);

	if (strcmp(dir, "/") == 0)
		return true;
	return strncmp(path, dir, n) == 0 && (path[n] == '/' || path[n] == '\0');
}

/* The govfs mount that holds an absolute path, from the kernel's list: asking
 * the mount itself could take as long as its daemon likes. */
static char *
mount_of(const char *path)
{
	struct mntent *m;
	char *ret = NULL;
	bool ours = false;
	FILE *f;

	f = setmntent("/proc/self/mounts", "r");
	if (f == NULL)
		return NULL;
	while ((m = getmntent(f)) != NULL) {
		if (!is_path_below(path, m->mnt_dir) ||
		    (ret != NULL && strlen(m->mnt_dir) < strlen(ret)))
			continue;
		free(ret);
		ret = strdup(m->mnt_dir);
		ours = strcmp(m->mnt_type, "fuse.govfs") == 0;
	}
	endmntent(f);
	if (!ours) {
		free(ret);
		ret = NULL;
	}
	return ret;
}

static bool
is_in_govfs(const char *path)
{
	char *abs = absolute_path(path), *mount = abs != NULL ? mount_of(abs) : NULL;
	bool ret = mount != NULL;

	free(mount);
	free(abs);
	return ret;
}

/* The daemon of a mount, as the mount names it. */
static char *
control_of(const char *mount)
{
	char link[PATH_MAX], target[PATH_MAX];
	struct stat st;
	ssize_t n;

	/* The kernel may know where the link leads when its daemon is gone, but it asks
	 * for the attributes. */
	snprintf(link, sizeof(link), "%s/.gov/control", mount);
	n = lstat(link, &st) == 0 ? readlink(link, target, sizeof(target) - 1) : -1;
	if (n == -1) {
		gov_fail("%s: %s%s", link, strerror(errno), errno == ENOTCONN ?
		    " (govfsd is no longer running for this mount)" : "");
		return NULL;
	}
	target[n] = '\0';
	return strdup(target);
}

static bool
find_daemon(const struct gov_args *args, const char *path, bool in_tree, struct gov_place *ret)
{
	const char *shown = path != NULL ? path : GOV_MOUNT_DEFAULT;
	const char *state = args->state;
	char *abs;

	*ret = (struct gov_place){ 0 };
	if (path == NULL && state == NULL && in_tree && is_in_govfs("."))
		shown = ".";
	if (path != NULL || state == NULL) {
		abs = absolute_path(shown);
		ret->mount = abs != NULL ? mount_of(abs) : NULL;
		if (ret->mount != NULL && path != NULL) {
			const char *rel = abs + strlen(ret->mount);
			ret->rel = strdup(rel + strspn(rel, "/"));
		}
		free(abs);
		if (path != NULL && ret->mount == NULL && in_tree && *path != '/')
			return find_daemon(args, NULL, false, ret);
		if (path != NULL && ret->mount == NULL) {
			gov_fail("%s: not inside a govfs mount", path);
			return false;
		}
	}
	if (ret->mount != NULL && state == NULL) {
		ret->control = control_of(ret->mount);
		if (ret->control != NULL)
			return true;
		gov_place_fini(ret);
		return false;
	}
	if (state == NULL)
		state = gov_configured_state(NULL);
	if (asprintf(&ret->control, "%s/control", state) == -1)
		ret->control = NULL;
	return ret->control != NULL;
}

/*
 * A call on the mount of a stopped daemon ends for nothing less than the end of
 * the process: so somebody else has to look at the clock.
 */
static void *
end_unanswered(void *what)
{
	sleep(LIMIT_CTL_ANSWER_S);
	_exit(gov_no_answer(what));
}

static bool
find_daemon_in_time(const struct gov_args *args, const char *path, bool in_tree,
    struct gov_place *ret)
{
	const char *what = path != NULL ? path : GOV_MOUNT_DEFAULT;
	pthread_t watch;
	bool found;
	int err;

	err = pthread_create(&watch, NULL, end_unanswered, (void *)(uintptr_t)what);
	found = find_daemon(args, path, in_tree, ret);
	if (err == 0) {
		pthread_cancel(watch);
		pthread_join(watch, NULL);
	}
	return found;
}

const char *
gov_configured_state(const char *conf_path)
{
	/* Separate, because callers compare a named file's directory with the default file's. */
	static struct conf of_default, of_named;
	struct conf *conf = conf_path == NULL ? &of_default : &of_named;
	char why[512];

	return conf_load(conf_path, conf, why, sizeof(why)) == 0 ? conf->state : GOV_STATE_DEFAULT;
}

bool
gov_find(const struct gov_args *args, const char *path, struct gov_place *ret)
{
	return find_daemon_in_time(args, path, false, ret);
}

bool
gov_is_in_tree(const struct gov_args *args, const char *path)
{
	struct gov_place place;
	bool found = gov_find(args, path, &place);

	gov_place_fini(&place);
	return found;
}

bool
gov_find_in_tree(const struct gov_args *args, const char *path, struct gov_place *ret)
{
	if (!find_daemon_in_time(args, *path == '\0' ? NULL : path, true, ret))
		return false;
	while (*path == '/' || (*path == '.' && (path[1] == '/' || path[1] == '\0')))
		path++;
	if (ret->rel == NULL)
		ret->rel = strdup(path);
	return ret->rel != NULL;
}

bool
gov_find_mount(const struct gov_args *args, struct gov_place *ret)
{
	json_t *status;

	if (!gov_find_in_tree(args, "", ret))
		return false;
	status = ret->mount != NULL ? NULL :
	    gov_request(ret, json_pack("{s:s}", "request", "status"));
	if (status != NULL)
		ret->mount = strdup(gov_str(status, "mountpoint"));
	json_decref(status);
	if (ret->mount == NULL)
		gov_place_fini(ret);
	return ret->mount != NULL;
}

void
gov_place_fini(struct gov_place *p)
{
	free(p->mount);
	free(p->rel);
	free(p->control);
	*p = (struct gov_place){ 0 };
}
