/*
 * follow.c: from a path to the file that a program on this host would open or create there.
 *
 * With a mount, the kernel reads the links, so it needs no request and sees uncommitted files.
 * Without one, govfsd does.  Both expand label links for this host, and the target need not exist.
 */
#include "config.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/json.h"
#include "base/limits.h"
#include "base/limits_requests.h"
#include "govcommon/govcommon.h"
#include "rules/partitions.h"

static size_t
parent_len(const char *path, size_t len)
{
	while (len > 0 && path[--len] != '/')
		continue;
	return len;
}

/* Replaces the first `len' bytes of the path by "DIR/NAME", where either may be empty. */
static int
replace_head(char path[PATH_MAX], size_t len, struct slice dir, const char *name)
{
	const char *rest = path + len + strspn(path + len, "/");
	char joined[PATH_MAX];
	int n = snprintf(joined, sizeof(joined), "%.*s%s%s%s%s", (int)dir.len,
	    (const char *)dir.ptr, dir.len != 0 && *name != '\0' ? "/" : "", name,
	    dir.len + strlen(name) != 0 && *rest != '\0' ? "/" : "", rest);

	if (n >= PATH_MAX)
		return -ENAMETOOLONG;
	memcpy(path, joined, (size_t)n + 1);
	return 0;
}

/* Resolves the longest part of an absolute path that exists.  -EAGAIN: that part was a link. */
static int
step_on_mount(char path[PATH_MAX])
{
	char head[PATH_MAX], target[PATH_MAX];
	size_t len = strlen(path);
	ssize_t n;
	int err;

	memcpy(head, path, len + 1);
	while ((n = readlink(head, target, sizeof(target) - 1)) < 0 && errno == ENOENT && len > 0)
		head[len = parent_len(head, len)] = '\0';
	if (n < 0)
		return realpath(head, target) ? replace_head(path, len, slice_str(target), "") : 0;
	target[n] = '\0';
	if (partition_is_link(strrchr(head, '/') + 1, slice_str(target)))
		return 0; /* gov_find() enters it, or explains why it cannot */
	if (eaccess(head, F_OK) != 0 && errno == EACCES)
		return -EACCES; /* for example by fs.protected_symlinks */
	err = replace_head(path, len, slice_of(head, *target == '/' ? 0 : parent_len(head, len)),
	    target);
	return err != 0 ? err : -EAGAIN;
}

static json_t *
get_entry(const struct gov_place *place, struct slice path, bool follow)
{
	json_t *request = json_pack("{s:s, s:b, s:b}", "request", "get", "content", false,
	    "follow", follow);

	json_set_path(request, "path", path);
	return gov_call(place, request);
}

/* The first `len' bytes of the path name a link. */
static int
follow_entry(const struct gov_place *place, char path[PATH_MAX], size_t len)
{
	json_t *reply = get_entry(place, slice_of(path, len), true);
	const enum refusal refusal = gov_refusal(reply);
	char *found = gov_json_path(reply, refusal == REFUSAL_NONE ? "path" : "target");
	int err = refusal_info(refusal)->err;

	if (refusal == REFUSAL_outside_tree && *found != '\0')
		err = -EREMOTE;
	else if (refusal == REFUSAL_NONE || *found != '\0')
		err = replace_head(path, len, slice_str(found), "");
	free(found);
	json_decref(reply);
	return err;
}

/* The same as step_on_mount(), for a path from the root.  The command reports other refusals. */
static int
step_by_request(const struct gov_place *place, char path[PATH_MAX])
{
	size_t len = strlen(path);
	json_t *reply;
	char *found;
	int err = 0;

	while (gov_refusal(reply = get_entry(place, slice_of(path, len), false)) ==
	    REFUSAL_not_found && len > 0) {
		json_decref(reply);
		len = parent_len(path, len);
	}
	found = gov_json_path(reply, "path");
	if (reply == NULL)
		err = -ECANCELED;
	else if (gov_refusal(reply) == REFUSAL_outside_tree)
		err = json_object_get(reply, "target") != NULL ? -EREMOTE : -EXDEV;
	else if (json_object_get(reply, "symlink") != NULL)
		err = follow_entry(place, path, len);
	else if (gov_refusal(reply) == REFUSAL_NONE)
		err = replace_head(path, len, slice_str(found), "");
	free(found);
	json_decref(reply);
	return err;
}

static void
copy_place(const struct gov_place *from, const char *rel, struct gov_place *ret)
{
	*ret = *from;
	ret->control = strdup(from->control);
	ret->rel = strdup(rel);
	if (ret->control == NULL || ret->rel == NULL)
		exit(gov_fail("out of memory"));
}

/* Like gov_link_target(), but only the first `len' bytes of the path are searched for links. */
static int
find_target(const struct gov_args *args, const struct gov_place *from, size_t len,
    struct gov_place *ret)
{
	const bool is_mounted = from->mount != NULL;
	const char *name = from->rel + len + strspn(from->rel + len, "/");
	char path[PATH_MAX], before[PATH_MAX];
	int err = -EAGAIN;

	if (len == 0 || snprintf(before, sizeof(before), "%s%s%.*s", is_mounted ? from->mount : "",
	    is_mounted ? "/" : "", (int)len, from->rel) >= PATH_MAX)
		return 0;
	memcpy(path, before, sizeof(path));
	for (unsigned n = 0; err == -EAGAIN && n <= LIMIT_LINK_HOPS; n++)
		err = is_mounted ? step_on_mount(path) : step_by_request(from, path);
	if (err != 0 || strcmp(path, before) == 0)
		return err == -EAGAIN ? -ELOOP : err;
	err = replace_head(path, strlen(path), slice_str(path), name);
	if (err != 0)
		return err;
	if (!is_mounted)
		copy_place(from, path, ret);
	else if (!gov_is_mounted(path))
		return -EXDEV;
	else if (!gov_find(args, path, ret))
		return -ECANCELED;
	return 1;
}

int
gov_link_target(const struct gov_args *args, const struct gov_place *from, struct gov_place *ret)
{
	return find_target(args, from, strlen(from->rel), ret);
}

void
gov_note_link(const struct gov_args *args, const char *given, const struct gov_place *place)
{
	struct gov_place target;

	if (gov_link_target(args, place, &target) <= 0)
		return;
	gov_note("%s is a symbolic link; this is the link's own history, not that of %s", given,
	    gov_place_path(&target));
	gov_place_fini(&target);
}

int
gov_fail_link(const char *given, int err)
{
	if (err == -ECANCELED)
		return EXIT_FAILED;
	gov_json_note_refusal(err == -EREMOTE ? REFUSAL_outside_tree : refusal_of_errno(err));
	if (err == -EREMOTE)
		return gov_fail("%s: the path leads into a partition, which is a separate cluster; "
		    "run the command on a host that mounts it ('gov partition list')", given);
	return gov_fail("%s: %s", given, refusal_errno_text(err));
}

static bool
move_place(const char *given, int found, struct gov_place *place, const struct gov_place *target)
{
	if (found < 0) /* first, because `given' may belong to the place */
		(void)gov_fail_link(given, found);
	if (found != 0)
		gov_place_fini(place);
	if (found > 0)
		*place = *target;
	return found >= 0;
}

bool
gov_follow(const struct gov_args *args, const char *given, struct gov_place *place)
{
	struct gov_place target = {0};

	return move_place(given, gov_link_target(args, place, &target), place, &target);
}

bool
gov_follow_parents(const struct gov_args *args, const char *given, struct gov_place *place)
{
	return (gov_has_slash(given) ? gov_follow : gov_follow_directory)(args, given, place);
}

bool
gov_has_slash(const char *given)
{
	return *given != '\0' && given[strlen(given) - 1] == '/';
}

bool
gov_follow_directory(const struct gov_args *args, const char *given, struct gov_place *place)
{
	struct gov_place target = {0};
	int found;

	found = find_target(args, place, parent_len(place->rel, strlen(place->rel)), &target);
	return move_place(given, found, place, &target);
}

const char *
gov_place_path(const struct gov_place *place)
{
	static char path[2 * PATH_MAX];

	snprintf(path, sizeof(path), "%s%s%s", place->mount != NULL ? place->mount : "",
	    place->mount != NULL ? "/" : "", place->rel);
	return path;
}
