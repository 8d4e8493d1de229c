/*
 * history_targets.c: finds the versions that a path had through a link's earlier targets.
 *
 * After "current" was switched from v1 to v2, .gov/rev still shows v1/db as current/db.  The user
 * did not name v1/db, so gov forget does not erase it, but must not report success either.
 */
#include "config.h"

#include <errno.h>
#include <stdlib.h>

#include "base/json.h"
#include "base/limits_requests.h"
#include "operations/history/displaced.h"
#include "past/past.h"
#include "rules/labels.h"

/* A path from the tree's root, without "." and "..". */
struct plain_path {
	size_t len;
	char bytes[LIMIT_PATH];
};

struct link_search {
	const struct ctl_host *host;
	json_t *links;		   /* the set of links on the path */
	json_t *present_files;	   /* the set of files that the path leads to now */
	struct plain_path present; /* where it leads now, if through a link */
	bool knows_present;	   /* those two are complete */
	const struct plain_path *target; /* that is being searched; NULL: no link was followed */
	unsigned n_hops;
};

static struct slice
path_slice(const struct plain_path *p)
{
	return slice_of(p->bytes, p->len);
}

/* False: the path leaves the tree, or is too long. */
static bool
append_names(struct plain_path *p, struct slice names)
{
	for (struct slice name; (name = path_next(&names)).len != 0;) {
		if (slice_eq(name, slice_str(".")))
			continue;
		if (slice_eq(name, slice_str(".."))) {
			if (p->len == 0)
				return false;
			while (p->len > 0 && p->bytes[--p->len] != '/')
				continue;
			continue;
		}
		if (name.len > LIMIT_NAME || p->len + 1 + name.len > sizeof(p->bytes))
			return false;
		if (p->len != 0)
			p->bytes[p->len++] = '/';
		p->len += slice_copy(p->bytes + p->len, name).len;
	}
	return true;
}

/* Where a link in `dir' leads on this host.  Not inlined, to keep the recursion's frames small. */
static __attribute__((noinline)) bool
resolve_target(const struct displaced_search *s, uint64_t dir, struct slice target,
    struct plain_path *ret)
{
	const struct ctl_host *host = s->links->host;
	const struct labelled self = {slice_str(host->name), slice_str(host->labels)};
	struct slice root = slice_str(host->root), name, parent;
	char here[LIMIT_SYMLINK + 1], bytes[LIMIT_PATH];

	if (labels_in_target(target))
		target = slice_of(here, labels_resolve(&self, target, here));
	if (!slice_begins(target, "/"))
		return tree_name_path(s->txn, dir, slice_str("."), bytes, sizeof(bytes) - 1,
		    &parent) && append_names(ret, parent) && append_names(ret, target);
	while ((name = path_next(&root)).len != 0) {
		if (!slice_eq(name, path_next(&target)))
			return false;
	}
	return append_names(ret, target);
}

/* NOLINTBEGIN(misc-no-recursion): bounded by LIMIT_LINK_HOPS and LIMIT_DEPTH */
static int
search_target(const struct displaced_search *s, const struct tenure *link,
    const struct plain_path *target)
{
	const struct tenure root = {TREE_ROOT, link->since, link->until, link->depth};
	struct link_search *l = s->links;
	const struct plain_path *outer = l->target;
	int err;

	if (!l->knows_present)
		l->present = *target;
	l->target = target;
	l->n_hops++;
	err = displaced_search_directory(s, &root, path_slice(target));
	l->n_hops--;
	l->target = outer;
	return err;
}

int
targets_follow_link(const struct displaced_search *s, uint64_t dir, const struct tenure *link,
    struct slice rest)
{
	const uint64_t rev = link->until == UINT64_MAX ? 0 : link->until - 1;
	const struct plain_path *outer = s->links->target;
	struct plain_path *target;
	struct slice text;
	bool is_kept, is_inside;
	int err = 0;

	history_add_file(s->links->links, link->node);
	if (s->links->n_hops >= LIMIT_LINK_HOPS || !sight_reads(s->sight, s->txn, rev, link->node))
		return 0;
	target = calloc(1, sizeof(*target));
	if (target == NULL)
		return -ENOMEM;
	past_look(s->txn, rev);
	is_kept = past_content(s->txn, link->node, &text) == 0;
	is_inside = is_kept && resolve_target(s, dir, text, target) && append_names(target, rest);
	past_look(s->txn, 0);
	if (is_inside)
		err = search_target(s, link, target);
	else if (is_kept && rev != 0)
		json_set_text(displaced_list(s, "targets",
		    outer != NULL ? path_slice(outer) : text), "state", "outside");
	free(target);
	return err;
}
/* NOLINTEND(misc-no-recursion) */

void
targets_check_file(const struct displaced_search *s, const struct tenure *file)
{
	const struct link_search *l = s->links;
	uint64_t version;
	struct attr now;
	json_t *listed;

	if (!l->knows_present)
		history_add_file(l->present_files, file->node);
	if (l->target == NULL || displaced_has_file(l->present_files, file->node) ||
	    slice_eq(path_slice(l->target), path_slice(&l->present)))
		return;
	version = displaced_last_version(s, file);
	if (version == 0)
		return;
	listed = displaced_list(s, "targets", path_slice(l->target));
	if (tree_node_get(s->txn, file->node, &now) && now.rev == version)
		json_set_text(listed, "state", "current");
	else if (json_object_get(listed, "state") == NULL)
		json_set_text(listed, "state", "history");
}

int
history_earlier_targets(struct query *q, struct slice path, json_t *links)
{
	struct link_search l = {&q->ctl->host, links, .present_files = json_object()};
	const struct displaced_search s = {&q->caller, q->txn, past_oldest(q->txn),
	    .reply = q->reply, .links = &l};
	struct tree_meta meta;
	int err = 0;

	/* The present comes first, because a link may have been switched back to its old target. */
	if (s.oldest != 0 && tree_meta_get(q->txn, &meta)) {
		struct tenure root = {TREE_ROOT, meta.rev, UINT64_MAX, 0};

		err = displaced_search_directory(&s, &root, path);
		l.knows_present = true;
		root.since = s.oldest;
		if (err == 0)
			err = displaced_search_directory(&s, &root, path);
	}
	json_decref(l.present_files);
	return err;
}
