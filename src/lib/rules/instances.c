/*
 * instances.c: see instances.h.
 */
#include "config.h"

#include "rules/instances.h"

#include <assert.h>
#include <stdio.h>

/* The last prefix matches every name. */
const struct service_root service_roots[N_SERVICE_ROOTS] = {
	{"nacos/naming", "nacos:", "", INSTANCE_FLAG_NACOS, .has_nacos_settings = true},
	{"zk", "zk:", .needs_lease = true},
	{"etcd", "etcd:", .needs_lease = true},
	{"status", "", ".", ".disabled", .needs_lease = false},
};

const struct service_root *
service_root_of(const char *dir)
{
	size_t dir_len = strlen(dir);

	if (dir_len >= LIMIT_SERVICE_PATH || strstr(dir, "/.") != NULL || strstr(dir, "//") != NULL)
		return NULL;
	for (int i = 0; i < N_SERVICE_ROOTS; i++) {
		size_t len = strlen(service_roots[i].path);

		if (strncmp(dir, service_roots[i].path, len) == 0 &&
		    (dir[len] == '\0' || (dir[len] == '/' && dir[dir_len - 1] != '/')))
			return &service_roots[i];
	}
	return NULL;
}

static const struct service_root *
root_of_name(const char *name)
{
	const struct service_root *root = service_roots;

	while (!slice_begins(slice_str(name), root->name_prefix))
		root++;
	return root;
}

/* The directory status/nacos:x is named ./nacos:x. */
void
service_name(const char *dir, char ret[LIMIT_SERVICE_PATH])
{
	const struct service_root *root = service_root_of(dir);
	const char *rest;

	assert(root != NULL);
	rest = dir + strlen(root->path);
	rest = *rest == '\0' ? "." : rest + 1;
	snprintf(ret, LIMIT_SERVICE_PATH, "%s%s",
	    *root->name_prefix == '\0' && root_of_name(rest) != root ? "./" : root->name_prefix,
	    rest);
}

bool
service_dir(const char *name, char ret[LIMIT_SERVICE_PATH])
{
	const struct service_root *root = root_of_name(name);
	const char *rest = name + strlen(root->name_prefix);
	bool has_dot = strcmp(rest, ".") == 0 || slice_begins(slice_str(rest), "./");

	return snprintf(ret, LIMIT_SERVICE_PATH, "%s%s%s", root->path, has_dot ? "" : "/",
	    rest + has_dot) < LIMIT_SERVICE_PATH && service_root_of(ret) != NULL;
}

bool
service_paths_next(const char **list, char ret[LIMIT_SERVICE_PATH])
{
	size_t len;

	*list += strspn(*list, ", /");
	len = strcspn(*list, ", ");
	(void)snprintf(ret, LIMIT_SERVICE_PATH, "%.*s", (int)len, *list);
	*list += len;
	for (size_t end = strlen(ret); end > 0 && ret[end - 1] == '/'; end--)
		ret[end - 1] = '\0';
	return len > 0;
}

bool
service_is_listed(const char *list, const char *dir)
{
	const struct service_root *root = service_root_of(dir);
	char path[LIMIT_SERVICE_PATH];

	if (root == NULL || !root->needs_lease)
		return root != NULL;
	while (list != NULL && service_paths_next(&list, path)) {
		size_t len = strlen(path);

		if (strncmp(dir, path, len) == 0 && (dir[len] == '\0' || dir[len] == '/'))
			return true;
	}
	return false;
}

bool
instance_flag_name(const struct service_root *root, const char *name, char ret[LIMIT_NAME + 1])
{
	return root->flag_suffix != NULL && snprintf(ret, LIMIT_NAME + 1, "%s%s%s",
	    root->flag_prefix, name, root->flag_suffix) <= LIMIT_NAME;
}

struct slice
instance_of_flag(const struct service_root *root, const char *file)
{
	size_t len = strlen(file), before, after;

	if (root->flag_suffix == NULL)
		return SLICE_EMPTY;
	before = strlen(root->flag_prefix);
	after = strlen(root->flag_suffix);
	if (len <= before + after || strncmp(file, root->flag_prefix, before) != 0 ||
	    strcmp(file + len - after, root->flag_suffix) != 0)
		return SLICE_EMPTY;
	return slice_of(file + before, len - before - after);
}

bool
instance_name_valid(const struct service_root *root, const char *file)
{
	const char *suffix = strrchr(file, '%');

	if (root->has_nacos_settings && suffix != NULL &&
	    strcmp(suffix, INSTANCE_UPDATE_NACOS) == 0)
		return false;
	return *file != '\0' && *file != '.' && strlen(file) <= LIMIT_NAME &&
	    instance_of_flag(root, file).len == 0;
}
