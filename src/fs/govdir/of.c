/*
 * of.c: .gov/of, in which the path of a file leads to its versions.
 *
 * Each path that something has, or had, is a directory there.  That of a file has a file
 * for each version, named by the revision that brought it; with as many digits as the
 * newest needs, so that ls(1) shows it last.
 */
#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "govdir/govdir_internal.h"
#include "past/follow.h"
#include "past/past.h"
#include "past/record.h"
#include "past/versions.h"
#include "tree/tree.h"

/* Those of the path that was asked for last: who lists it opens one after the other. */
struct gov_versions {
	char path[LIMIT_PATH];
	struct past_place place;
	uint64_t changed, oldest; /* revisions: when they are others, so are these */
	unsigned n;
	struct past_version at[LIMIT_VERSIONS]; /* the newest first */
};

/* What the path has led to last, as it was then; the transaction looks at that. */
static bool
place_of(struct store_txn *t, const char *path, struct past_place *ret, struct attr *ret_attr)
{
	if (!past_place(t, slice_str(path), ret))
		return false;
	past_look(t, ret->at);
	return tree_node_get(t, ret->ino, ret_attr);
}

static const struct gov_versions *
versions_of(struct govdir *g, struct store_txn *t, const char *path,
    const struct past_place *place)
{
	uint64_t changed, oldest;
	struct gov_versions *v = g->versions;

	past_look(t, 0);
	changed = record_before(t, place->ino, UINT64_MAX);
	oldest = past_oldest(t);
	if (v != NULL && strcmp(v->path, path) == 0 && v->place.ino == place->ino &&
	    v->place.since == place->since && v->changed == changed && v->oldest == oldest)
		return v;
	if (v == NULL)
		v = g->versions = calloc(1, sizeof *v);
	assert(v != NULL);
	snprintf(v->path, sizeof v->path, "%s", path);
	v->place = *place;
	v->changed = changed;
	v->oldest = oldest;
	v->n = past_versions(t, slice_str(path), v->at, LIMIT_VERSIONS);
	return v;
}

static bool
find_version(const struct gov_versions *v, const char *name, struct gov_old *ret)
{
	char *end;
	uint64_t rev = strtoull(name, &end, 10);

	if (*name < '0' || *name > '9' || *end != '\0')
		return false;
	for (unsigned i = 0; i < v->n; i++) {
		*ret = (struct gov_old){.kind = OLD_VERSION, .rev = v->at[i].look,
		    .node = v->at[i].ino};
		if (v->at[i].rev == rev)
			return true;
	}
	return false;
}

/* The path of a name there, which stays until the next one. */
static const char *
join_path(struct govdir *g, const char *path, const char *name)
{
	int len = snprintf(g->path, sizeof g->path, "%s/%s", path, name);

	return len < (int)sizeof g->path ? g->path : NULL;
}

bool
gov_of_find(struct govdir *g, struct store_txn *t, const struct gov_old *in, const char *name,
    struct gov_old *ret)
{
	struct past_place place;
	struct attr attr;
	bool found;

	*ret = *in;
	if (strcmp(name, ".") == 0)
		return true;
	if (strcmp(name, "..") == 0 || !place_of(t, in->path, &place, &attr))
		return false;
	if (!S_ISDIR(attr.mode))
		return find_version(versions_of(g, t, in->path, &place), name, ret);
	ret->path = join_path(g, in->path, name);
	found = ret->path != NULL && past_place(t, slice_str(ret->path), &place);
	past_look(t, 0);
	return found;
}

/* Who may read the file may list its versions. */
bool
gov_of_attr(struct store_txn *t, const struct gov_old *o, struct attr *ret)
{
	struct past_place place;
	uint32_t mode;

	if (!place_of(t, o->path, &place, ret))
		return false;
	mode = ret->mode & 0555;
	if (!S_ISDIR(ret->mode))
		mode = (mode & 0444) | (mode & 0444) >> 2;
	ret->mode = S_IFDIR | mode;
	ret->nlink = 1; /* as on btrfs: with 2, find(1) would believe that it has no directories */
	ret->size = 0;
	return true;
}

bool
gov_of_allows(struct store_txn *t, const struct gov_old *o, fuse_req_t req)
{
	struct past_place place;
	struct attr attr;

	return place_of(t, o->path, &place, &attr) && gov_old_allows(t,
	    &(const struct gov_old){.rev = place.at, .node = place.ino}, req);
}

static void
each_version(struct govdir *g, const struct gov_versions *v, gov_each_fn *each, void *arg)
{
	int digits = v->n > 0 ? snprintf(NULL, 0, "%" PRIu64, v->at[0].rev) : 0;
	struct gov_old o = {.kind = OLD_VERSION};
	char name[24];

	for (unsigned i = v->n; i-- > 0;) {
		o.rev = v->at[i].look;
		o.node = v->at[i].ino;
		snprintf(name, sizeof name, "%0*" PRIu64, digits, v->at[i].rev);
		each(arg, name, gov_old_number(g, &o), 0 /* files, or links */);
	}
}

/* What has another name now, as most temporary files, would only be in the way. */
static bool
is_removed(struct store_txn *t, uint64_t dir, struct slice name)
{
	struct past_name last;
	struct attr attr;
	bool removed;

	if (!past_name_before(t, dir, name, UINT64_MAX >> 8, &last))
		return false;
	past_look(t, last.until);
	removed = !tree_node_get(t, last.ino, &attr);
	past_look(t, 0);
	return removed;
}

/* Names of now, and of what was removed; of these no more than so many are looked at:
 * spools have had a million. */
static bool
next_of_name(struct store_txn *t, uint64_t dir, struct walk *w, bool *ret_gone)
{
	struct slice name = slice_str(w->last);
	struct tree_name now;

	*ret_gone = false;
	if (!(w->n == LIMIT_VERSIONS ? tree_name_next(t, dir, name, &name, &now)
				     : past_name_next(t, dir, name, &name)))
		return false;
	*ret_gone = w->n < LIMIT_VERSIONS && !tree_name_get(t, dir, name, &now);
	w->n += *ret_gone;
	walk_to(w, name);
	return true;
}

/* The first directory shows nothing: so no walk through
 * .gov goes on into all versions of all files. */
bool
gov_of_walk(struct govdir *g, struct store_txn *t, const struct gov_old *in, struct walk *w,
    gov_each_fn *each, void *arg)
{
	struct gov_old o = {.kind = OLD_OF};
	struct past_place place;
	struct attr attr;
	bool gone;

	if (*in->path == '\0' || !place_of(t, in->path, &place, &attr))
		return false;
	if (!S_ISDIR(attr.mode)) {
		each_version(g, versions_of(g, t, in->path, &place), each, arg);
		return false;
	}
	past_look(t, 0);
	while (walk_step(w)) {
		if (!next_of_name(t, place.ino, w, &gone))
			return false;
		o.path = join_path(g, in->path, w->last);
		if (o.path != NULL && (!gone || is_removed(t, place.ino, slice_str(w->last))))
			each(arg, w->last, gov_old_number(g, &o), S_IFDIR);
	}
	return true;
}
