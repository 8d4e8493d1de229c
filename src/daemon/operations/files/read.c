/*
 * read.c: path resolution and the "get" request.
 */
#include "config.h"

#include "operations/files/read.h"

#include <sys/param.h>
#include <sys/stat.h>

#include "base/json.h"
#include "operations/history/history.h"
#include "past/access.h"
#include "past/evicted.h"
#include "past/follow.h"
#include "past/past.h"
#include "rules/labels.h"
#include "tree/access_tag.h"
#include "tree/life_text.h"
#include "tree/rollouts.h"

/* What remains to be resolved.  It is kept at the end, so that link targets can be prepended. */
struct pending_path {
	struct slice rest;
	char bytes[2 * LIMIT_PATH];
};

const char *
node_type_name(uint32_t mode)
{
	return S_ISDIR(mode) ? "directory" : S_ISLNK(mode) ? "link" : "file";
}

bool
get_flag(const json_t *request, const char *key, bool absent)
{
	const json_t *flag = json_object_get(request, key);

	return flag != NULL ? json_is_true(flag) : absent;
}

struct slice
read_path(const struct read_cursor *c)
{
	return slice_of(c->path, c->path_len);
}

/* The history functions leave the transaction at the present, so every read starts here. */
static struct store_txn *
view(const struct read_cursor *c)
{
	if (c->at != 0)
		past_look(c->query->txn, c->at);
	else if (c->sees_rollouts)
		tree_view_as(c->query->txn, c->query->caller.host);
	return c->query->txn;
}

/* The scope is checked by path, which unlike the node distinguishes hard links. */
bool
read_in_scope(const struct read_cursor *c)
{
	return scope_covers(&c->query->caller.scope, read_path(c));
}

static bool
read_is_visible(const struct read_cursor *c)
{
	return scope_leads_to(&c->query->caller.scope, read_path(c));
}

bool
read_allowed(struct read_cursor *c)
{
	const struct tree_user user = sight_user(&c->query->caller);

	if (S_ISDIR(c->node.mode) ? !read_is_visible(c) : !read_in_scope(c))
		return false;
	if (c->at != 0)
		return past_may_read(&user, c->query->txn, c->at, c->node.ino);
	return tree_permits(view(c), &c->node, &user, S_ISDIR(c->node.mode) ? R_OK | X_OK : R_OK);
}

int
read_content(struct read_cursor *c, struct slice *ret)
{
	return read_allowed(c) ? past_content(view(c), c->node.ino, ret) : -EACCES;
}

int
read_enter(struct read_cursor *c, struct slice name)
{
	uint64_t dir = c->node.ino;

	if (name.len > LIMIT_NAME || c->path_len + 1 + name.len >= sizeof(c->path))
		return -ENAMETOOLONG;
	if (c->path_len != 0)
		c->path[c->path_len++] = '/';
	c->path_len += slice_copy(c->path + c->path_len, name).len;
	if (!read_is_visible(c)) {
		c->node = (struct attr){0};
		return -EACCES;
	}
	if (tree_lookup(view(c), dir, name, &c->node))
		return 0;
	return c->at != 0 && past_entry_evicted(view(c), c->at, dir, name) ? -ENODATA : -ENOENT;
}

static int
go_to_root(struct read_cursor *c)
{
	c->path_len = 0;
	return tree_node_get(view(c), TREE_ROOT, &c->node) ? 0 : -EAGAIN;
}

static int
go_up(struct read_cursor *c, uint64_t dir)
{
	if (c->path_len == 0)
		return -EXDEV;
	while (c->path_len > 0 && c->path[--c->path_len] != '/')
		continue;
	return tree_node_get(view(c), dir, &c->node) ? 0 : -ENOENT;
}

static int
prepend(struct pending_path *p, struct slice path)
{
	if (path.len + p->rest.len > sizeof(p->bytes))
		return -ENAMETOOLONG;
	p->rest.len += path.len;
	p->rest.ptr = slice_copy(p->bytes + sizeof(p->bytes) - p->rest.len, path).ptr;
	return 0;
}

/* As on this host's mount: labels select the target, and an absolute one may lead back in. */
static int
follow_link(struct read_cursor *c, uint64_t dir, struct pending_path *p)
{
	const struct ctl_host *host = &c->query->ctl->host;
	const struct labelled self = {.name = slice_str(host->name),
	    .labels = slice_str(host->labels)};
	struct slice target, root = slice_str(host->root), name;
	char here[LIMIT_SYMLINK + 1];
	int err = past_content(view(c), c->node.ino, &target);

	if (err != 0)
		return err;
	if (c->on_link != NULL)
		c->on_link(c);
	if (explain_partition(view(c), read_path(c), c->query->reply)) {
		json_set_path(c->query->reply, "target", read_path(c));
		return -EXDEV;
	}
	if (labels_in_target(target))
		target = slice_of(here, labels_resolve(&self, target, here));
	if (!slice_begins(target, "/")) {
		err = go_up(c, dir);
	} else {
		err = go_to_root(c);
		while (err == 0 && (name = path_next(&root)).len != 0)
			err = slice_eq(name, path_next(&target)) ? 0 : -EXDEV;
	}
	return err != 0 ? err : prepend(p, target);
}

/* An old entry is visible to a caller who may read either the node or its directory. */
static bool
may_know(struct read_cursor *c, uint64_t dir, bool exists)
{
	const struct tree_user user = sight_user(&c->query->caller);

	return c->at == 0 || past_may_read(&user, c->query->txn, c->at, dir) ||
	    (exists && read_allowed(c));
}

/* A refusal has "path_rev" too, so that a client can step back over a deletion. */
static void
note_path_rev(const struct read_cursor *c, uint64_t dir, struct slice name)
{
	json_t *reply = c->query->reply;
	uint64_t rev = (uint64_t)json_integer_value(json_object_get(reply, "path_rev"));
	struct tree_name entry;
	struct past_name last;

	if (past_name_get(c->query->txn, c->at, dir, name, &entry))
		rev = MAX(rev, entry.rev);
	else if (past_name_before(c->query->txn, dir, name, c->at, &last))
		rev = MAX(rev, last.until);
	json_set_number(reply, "path_rev", rev);
}

static int
resolve_name(struct read_cursor *c, struct slice name)
{
	const struct principal *caller = &c->query->caller;
	uint64_t dir = c->node.ino;
	int err;

	if (!S_ISDIR(c->node.mode))
		return -ENOTDIR;
	if (!sight_may(caller, view(c), &c->node, X_OK))
		return -EACCES;
	if (slice_eq(name, slice_str(".")))
		return 0;
	if (slice_eq(name, slice_str("..")))
		return go_up(c, tree_parent(view(c), dir));
	err = read_enter(c, name);
	if (err == -EACCES)
		return ctl_refuse_as(c->query->reply, REFUSAL_out_of_scope);
	if (!may_know(c, dir, err == 0))
		return -EACCES;
	if (c->at != 0 && c->wants_attributes && err != -ENAMETOOLONG &&
	    slice_eq(request_string(c->query->request, "request"), slice_str("get")))
		note_path_rev(c, dir, name);
	return err;
}

/* A client that creates or restores a link's target needs the path that is missing. */
static void
name_missing_target(struct read_cursor *c, struct pending_path *p)
{
	if ((p->rest.len == 0 || slice_begins(p->rest, "/") || prepend(p, slice_str("/")) == 0) &&
	    prepend(p, read_path(c)) == 0)
		json_set_path(c->query->reply, "target", p->rest);
}

static int
resolve(struct read_cursor *c, struct pending_path *p, bool follow)
{
	unsigned n_links = 0, n_names = 0;
	struct slice name;
	int err = go_to_root(c);

	while (err == 0 && (name = path_next(&p->rest)).len != 0) {
		uint64_t dir = c->node.ino;

		err = ++n_names > LIMIT_PATH / 2 ? -ENAMETOOLONG : resolve_name(c, name);
		if (err == 0 && S_ISLNK(c->node.mode) && (follow || p->rest.len != 0))
			err = ++n_links > LIMIT_LINK_HOPS ? -ELOOP : follow_link(c, dir, p);
	}
	if (err == -ENOENT && n_links != 0)
		name_missing_target(c, p);
	if (err == -EXDEV && json_object_get(c->query->reply, "target") == NULL)
		return ctl_refuse_as(c->query->reply, REFUSAL_outside_tree);
	return err == -ENODATA ? ctl_refuse(c->query->reply, err, PAST_EVICTED_TEXT) : err;
}

int
read_begin(struct read_cursor *c, struct query *q)
{
	const json_t *at = json_object_get(q->request, "at");
	struct pending_path pending = {0};
	struct tree_meta meta = {0};
	int err = 0;

	c->query = q;
	if (!history_get_path(q->request, "path", c->path, sizeof(c->path), &c->path_len))
		return ctl_refuse(q->reply, -EINVAL, "path must be a string of at most %d bytes",
		    LIMIT_PATH);
	if (at != NULL && json_integer_value(at) <= 0)
		return ctl_refuse(q->reply, -EINVAL, "at must be a revision number");
	c->wants_content = get_flag(q->request, "content", c->wants_content);
	c->wants_attributes = get_flag(q->request, "attributes", c->wants_attributes);
	c->sees_rollouts = !get_flag(q->request, "committed", false) && tree_n_staged(q->txn) != 0;
	(void)tree_meta_get(q->txn, &meta);
	if (at != NULL)
		err = history_rev(q->txn, q->request, "at", q->reply, &c->at);
	if (err != 0)
		return -ENODATA;
	json_set_number(q->reply, "at", c->at != 0 ? c->at : meta.rev);
	(void)prepend(&pending, read_path(c));
	err = resolve(c, &pending, get_flag(q->request, "follow", true));
	if (err == 0 && !c->may_begin_above && !read_in_scope(c))
		return ctl_refuse_as(q->reply, REFUSAL_out_of_scope);
	return err;
}

/* As on the mount, only the values of user.* need read permission. */
static void
describe_attributes(struct read_cursor *c, json_t *o, bool readable)
{
	struct slice name = SLICE_EMPTY, value;
	json_t *attributes = json_object();

	while (tree_xattr_next(view(c), c->node.ino, name, &name, &value)) {
		if (!readable && (c->at != 0 || slice_begins(name, "user.")))
			continue;
		json_t *key = json_of_text(name);

		json_object_set_new(attributes, json_string_value(key), xattr_text(value));
		json_decref(key);
		c->reply_bytes += name.len + value.len;
	}
	json_object_set_new(o, "attributes", attributes);
}

static void
describe_metadata(struct read_cursor *c, json_t *o)
{
	const struct attr *a = &c->node;
	char lifetime[TREE_LIFE_TEXT];
	struct tree_life life;

	json_set_path(o, "path", read_path(c));
	json_set_text(o, "type", node_type_name(a->mode));
	json_object_set_new(o, "mode", json_sprintf("%04o", a->mode & 07777));
	json_set_number(o, "uid", a->uid);
	json_set_number(o, "gid", a->gid);
	json_set_number(o, "size", a->size);
	json_set_number(o, "rev", a->rev);
	json_set_number(o, "attr_rev", a->attr_rev);
	json_set_number(o, "mtime_ns", a->mtime_ns);
	json_set_id(o, "node", a->ino);
	if (tree_life_get(view(c), a->ino, &life) && life.kind != LIFE_FOREVER) {
		tree_life_print(&life, lifetime);
		json_set_text(o, "lifetime", lifetime);
	}
	c->reply_bytes += c->path_len;
}

int
read_describe(struct read_cursor *c, json_t *o)
{
	bool is_link = S_ISLNK(c->node.mode);
	bool has_content = is_link || (c->wants_content && S_ISREG(c->node.mode));
	struct slice content;
	int err;

	if (!read_in_scope(c))
		return -EACCES;
	describe_metadata(c, o);
	if (c->wants_attributes)
		describe_attributes(c, o, read_allowed(c));
	if (!has_content)
		return 0;
	err = read_content(c, &content);
	if (err != 0)
		return err;
	c->reply_bytes += content.len;
	if (is_link) {
		json_set_path(o, "symlink", content);
	} else if (c->raw != NULL) {
		json_set_number(o, "raw_bytes", content.len);
		*c->raw = content;
	} else {
		return json_set_bytes(o, "content", content);
	}
	return 0;
}

int
query_get(struct query *q, struct slice *ret_bytes)
{
	struct read_cursor c = {.wants_content = true};
	int err = read_begin(&c, q);

	if (err != 0)
		return err;
	c.raw = get_flag(q->request, "raw", false) ? ret_bytes : NULL;
	err = read_describe(&c, q->reply);
	if (err == 0 && c.wants_attributes && c.at == 0)
		json_set_id(q->reply, "access_tag", access_tag_of(view(&c), &c.node));
	return err != -ENODATA ? err : ctl_refuse(q->reply, err, "the content at that revision is "
	    "no longer retained; 'gov log PATH' lists the retained changes");
}
