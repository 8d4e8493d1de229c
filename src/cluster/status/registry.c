/*
 * registry.c: see registry.h.
 */
#include "config.h"

#include "status/registry.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "status/monitor_internal.h"
#include "tree/permission.h"

const char *const instance_state_names[N_INSTANCE_STATES] = {"up", "disabled", "lost"};

enum { FLAG_BYTES_MAX = 8192 };

struct registry {
	struct store_txn *txn;
	struct tree_user user;
	const struct scope *scope;
	const char *service_paths;
	char **dirs; /* owned, as is each path */
	size_t n_dirs, n_lost;
	struct inode_ranges ranges;
	struct lost_instance lost[]; /* by directory and name, newest first */
};

static int
compare_lost_to(const struct lost_instance *l, const char *dir, const char *name)
{
	int order = strcmp(l->dir, dir);

	return order != 0 ? order : strcmp(l->name, name);
}

static int
compare_lost(const void *a, const void *b)
{
	const struct lost_instance *x = a, *y = b;
	int order = compare_lost_to(x, y->dir, y->name);

	return order != 0 ? order : x->time_ns > y->time_ns ? -1 : x->time_ns < y->time_ns;
}

struct registry *
registry_open_tree(struct monitor *m, struct store_txn *txn, const struct principal *caller)
{
	const char *service_paths = m->instances.service_paths; /* constant after the start */
	struct registry *r = calloc(1, sizeof(*r));

	assert(r != NULL);
	r->txn = txn;
	r->user = (struct tree_user){.privileged = caller->privileged, .uid = caller->uid,
	    .gid = caller->gid, .groups = caller->groups, .n_groups = caller->n_groups};
	r->scope = &caller->scope;
	r->service_paths = service_paths != NULL ? service_paths : "";
	return r;
}

struct registry *
registry_open(struct monitor *m, struct store_txn *txn, const struct principal *caller)
{
	const struct instance_log *log = &m->instances;
	size_t n = log->n_lost < LIMIT_LOST_INSTANCES ? log->n_lost : LIMIT_LOST_INSTANCES;
	struct registry *r = realloc(registry_open_tree(m, txn, caller),
	    sizeof(*r) + n * sizeof(*r->lost));
	uint64_t now_ns = engine_tree_time_ns(m->engine);

	assert(r != NULL);
	r->ranges = log->ranges;
	for (size_t i = 0; i < n; i++) {
		if (log->lost[i].time_ns + LIMIT_LOST_INSTANCE_S * NS_PER_S > now_ns)
			r->lost[r->n_lost++] = log->lost[i];
	}
	qsort(r->lost, r->n_lost, sizeof(*r->lost), compare_lost);
	return r;
}

void
registry_close(struct registry *r)
{
	for (size_t i = 0; i < r->n_dirs; i++)
		free(r->dirs[i]);
	free(r->dirs);
	free(r);
}

/* The service's first lost instance at or after a name.  Names in a private directory stay
 * private when that directory is deleted or replaced. */
static const struct lost_instance *
seek_lost(const struct registry *r, const struct service *s, const char *name, bool exclusive)
{
	size_t low = 0, high = r->n_lost;

	while (low < high) {
		size_t middle = (low + high) / 2;

		if (compare_lost_to(&r->lost[middle], s->dir, name) < (int)exclusive)
			low = middle + 1;
		else
			high = middle;
	}
	for (; low < r->n_lost && strcmp(r->lost[low].dir, s->dir) == 0; low++) {
		if (r->user.privileged || r->lost[low].was_public || r->lost[low].dir_ino == s->ino)
			return &r->lost[low];
	}
	return NULL;
}

int
registry_service(struct registry *r, const char *dir, struct service *ret)
{
	struct slice rest = slice_str(dir);
	struct attr a, child;
	bool exists = true;

	*ret = (struct service){.dir = dir, .root = service_root_of(dir)};
	if (ret->root == NULL)
		return -EINVAL;
	if (!service_is_listed(r->service_paths, dir))
		return -ENOENT;
	if (!scope_leads_to(r->scope, rest))
		return -EACCES;
	if (!tree_node_get(r->txn, TREE_ROOT, &a))
		return -ENOENT;
	while (exists && rest.len != 0) {
		if (!tree_permits(r->txn, &a, &r->user, X_OK))
			return -EACCES;
		exists = tree_lookup(r->txn, a.ino, path_next(&rest), &child) &&
		    S_ISDIR(child.mode);
		if (exists)
			a = child;
	}
	if (!tree_permits(r->txn, &a, &r->user, R_OK | X_OK))
		return -EACCES;
	ret->ino = exists ? a.ino : 0;
	ret->is_leaf = exists && a.nlink == 2 && strcmp(dir, ret->root->path) != 0;
	return exists || seek_lost(r, ret, "", false) != NULL ? 0 : -ENOENT;
}

static void
add_service_dir(struct registry *r, const char *dir)
{
	if ((r->n_dirs & (r->n_dirs + 1)) == 0)
		r->dirs = reallocarray(r->dirs, 2 * r->n_dirs + 1, sizeof(*r->dirs));
	assert(r->dirs != NULL);
	r->dirs[r->n_dirs] = strdup(dir);
	assert(r->dirs[r->n_dirs] != NULL);
	r->n_dirs++;
}

/* The link count spares a look at each instance of a directory without subdirectories. */
static void
add_subdirectories(struct registry *r, const char *dir)
{
	struct slice name = SLICE_EMPTY;
	char path[LIMIT_SERVICE_PATH];
	struct tree_name entry;
	struct service s;
	struct attr a;

	if (registry_service(r, dir, &s) != 0 || s.is_leaf)
		return;
	while (tree_name_next(r->txn, s.ino, name, &name, &entry)) {
		if (tree_node_get(r->txn, entry.ino, &a) && S_ISDIR(a.mode) &&
		    snprintf(path, sizeof(path), "%s/%.*s", dir, (int)name.len,
			(const char *)name.ptr) < (int)sizeof(path))
			add_service_dir(r, path);
	}
}

static int
compare_dirs(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

/* One configured path may be below another. */
static void
drop_repeated_dirs(struct registry *r)
{
	size_t n = 0;

	for (size_t i = 0; i < r->n_dirs; i++) {
		if (n > 0 && strcmp(r->dirs[i], r->dirs[n - 1]) == 0)
			free(r->dirs[i]);
		else
			r->dirs[n++] = r->dirs[i];
	}
	r->n_dirs = n;
}

char *const *
registry_dirs(struct registry *r, size_t *ret_n)
{
	const char *list = r->service_paths;
	char path[LIMIT_SERVICE_PATH];

	assert(r->n_dirs == 0);
	for (int i = 0; i < N_SERVICE_ROOTS; i++) {
		if (!service_roots[i].needs_lease)
			add_service_dir(r, service_roots[i].path);
	}
	while (service_paths_next(&list, path))
		add_service_dir(r, path);
	for (size_t i = 0; i < r->n_dirs; i++)
		add_subdirectories(r, r->dirs[i]);
	for (size_t i = 0; i < r->n_lost; i++) {
		const char *dir = r->lost[i].dir;

		if ((i == 0 || strcmp(dir, r->lost[i - 1].dir) != 0) &&
		    tree_lookup_path(r->txn, slice_str(dir)) == 0)
			add_service_dir(r, dir);
	}
	qsort(r->dirs, r->n_dirs, sizeof(*r->dirs), compare_dirs);
	drop_repeated_dirs(r);
	*ret_n = r->n_dirs;
	return r->dirs;
}

bool
registry_read(struct registry *r, const struct attr *a, struct slice *ret)
{
	if (a->ino == 0 || !tree_permits(r->txn, a, &r->user, R_OK))
		return false;
	*ret = tree_content(r->txn, a->ino);
	return true;
}

json_t *
registry_flag_fields(struct registry *r, const struct instance *i)
{
	struct slice content;

	if (i->flag.size > FLAG_BYTES_MAX || !registry_read(r, &i->flag, &content))
		return NULL;
	return json_loadb(content.ptr, content.len, 0, NULL);
}

bool
registry_may_write(struct registry *r, const struct service *s)
{
	struct attr dir;

	return r->user.privileged ||
	    (tree_node_get(r->txn, s->ino, &dir) && tree_permits(r->txn, &dir, &r->user, W_OK));
}

struct slice
instance_shown_content(struct slice content)
{
	if (content.len <= LIMIT_INSTANCE_CONTENT)
		return content;
	content.len = LIMIT_INSTANCE_CONTENT;
	while (content.len > 0 && ((const uint8_t *)content.ptr)[content.len] >> 6 == 2)
		content.len--; /* back to the start of a UTF-8 character */
	return content;
}

bool
registry_registration(struct registry *r, const struct service *s, const struct instance *i,
    struct registration *ret)
{
	*ret = (struct registration){.root = s->root, .name = slice_str(i->name)};
	return registry_read(r, &i->file, &ret->content);
}

static void
set_instance_state(struct registry *r, const struct service *s, struct instance *i)
{
	struct registration file;

	i->cause = i->lost != NULL ? i->lost->cause : NULL;
	if (i->flag.ino != 0)
		i->state = INSTANCE_DISABLED;
	else if (i->file.ino == 0)
		i->state = INSTANCE_LOST;
	else if (s->root->has_nacos_settings && registry_registration(r, s, i, &file))
		i->state = registration_state(&file, &i->cause);
	else
		i->state = INSTANCE_UP;
}

static bool
is_leased(struct registry *r, uint64_t ino)
{
	struct tree_life life;

	return ino != 0 && tree_life_get(r->txn, ino, &life) && life.kind == LIFE_WITH;
}

bool
registry_find(struct registry *r, const struct service *s, struct slice name, struct instance *i)
{
	char flag[LIMIT_NAME + 1];

	assert(name.len <= LIMIT_NAME);
	i->name[slice_copy(i->name, name).len] = '\0';
	(void)stpcpy(stpcpy(stpcpy(i->path, s->dir), "/"), i->name);
	if (!instance_name_valid(s->root, i->name) || !scope_covers(r->scope, slice_str(i->path)))
		return false;
	if (!tree_lookup(r->txn, s->ino, name, &i->file) || S_ISDIR(i->file.mode))
		i->file = (struct attr){0};
	if (s->root->needs_lease && !is_leased(r, i->file.ino))
		i->file = (struct attr){0};
	if (!instance_flag_name(s->root, i->name, flag) ||
	    !tree_lookup(r->txn, s->ino, slice_str(flag), &i->flag))
		i->flag = (struct attr){0};
	i->lost = i->file.ino == 0 ? seek_lost(r, s, i->name, false) : NULL;
	if (i->lost != NULL && strcmp(i->lost->name, i->name) != 0)
		i->lost = NULL;
	set_instance_state(r, s, i);
	return i->flag.ino != 0 || i->file.ino != 0 || i->lost != NULL;
}

/* A flag stands for its instance only if neither a file nor a record of its loss does. */
bool
registry_next(struct registry *r, const struct service *s, struct instance *i)
{
	for (;;) {
		const struct lost_instance *lost = seek_lost(r, s, i->position, true);
		struct slice name, flagged;
		struct tree_name entry;
		bool has_file = tree_name_next(r->txn, s->ino, slice_str(i->position), &name,
		    &entry);

		if (!has_file && lost == NULL)
			return false;
		if (lost != NULL && (!has_file || slice_cmp(slice_str(lost->name), name) < 0))
			name = slice_str(lost->name);
		i->position[slice_copy(i->position, name).len] = '\0';
		flagged = instance_of_flag(s->root, i->position);
		if (registry_find(r, s, flagged.len != 0 ? flagged : name, i) &&
		    (flagged.len != 0) == (i->file.ino == 0 && i->lost == NULL))
			return true;
	}
}

uint64_t
registry_host(struct registry *r, const struct instance *i)
{
	if (i->file.ino != 0)
		return instance_host(&r->ranges, r->txn, i->file.ino);
	return i->lost != NULL ? i->lost->host : 0;
}
