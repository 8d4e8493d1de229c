/*
 * etcd_grants.c: the "grants" request.
 *
 * Grants have no index, so this scans /etcd as a search does: with the caller's permissions, and
 * one short read transaction per page.  With "acls", it scans the rest of the tree instead.
 */
#include "config.h"

#include <sys/stat.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/json.h"
#include "base/limits_api.h"
#include "base/posix_acl.h"
#include "command/spaces.h"
#include "keyspace/grants.h"
#include "operations/files/list.h"

struct grant_scan {
	struct listing listing;
	const json_t *uid; /* NULL: all users */
	bool wants_acls;
	uint64_t deadline_ns;
	bool is_incomplete; /* the caller may not list a directory */
};

static struct slice
default_acl_of(struct store_txn *txn, uint64_t dir)
{
	struct slice acl;

	return tree_default_acl(txn, dir, &acl) ? acl : SLICE_EMPTY;
}

static bool
is_wanted_user(const struct grant_scan *s, uint32_t uid)
{
	return s->uid == NULL || json_integer_value(s->uid) == uid;
}

/* Appends the grants that start at the cursor's directory. */
static void
collect_grants(struct grant_scan *s, struct slice parent_acl, json_t *ret)
{
	struct read_cursor *c = &s->listing.cursor;
	const struct slice acl = default_acl_of(c->query->txn, c->node.ino);
	struct etcd_grant grant;

	for (size_t i = 0; etcd_grant_next(acl, parent_acl, &i, &grant);) {
		struct buf prefix;
		json_t *row;

		if (!is_wanted_user(s, grant.uid))
			continue;
		etcd_grant_prefix(read_path(c), &prefix);
		row = json_pack("{s:I, s:o, s:b}", "uid", (json_int_t)grant.uid, "prefix",
		    json_of_text(buf_slice(&prefix)), "read_only", grant.bits == GRANT_READ);
		json_set_path(row, "path", read_path(c));
		json_array_append_new(ret, row);
		c->reply_bytes += prefix.len + c->path_len;
		buf_fini(&prefix);
	}
}

static void
add_acl_row(struct read_cursor *c, uint32_t uid, uint32_t bits, json_t *ret)
{
	json_t *row = json_pack("{s:I, s:s, s:b}", "uid", (json_int_t)uid, "prefix", "",
	    "read_only", (bits & W_OK) == 0);

	json_set_path(row, "path", read_path(c));
	json_array_append_new(ret, row);
	c->reply_bytes += c->path_len;
}

/* Appends a row for each user to whom either ACL of the cursor's node gives a permission. */
static void
collect_acl_entries(struct grant_scan *s, json_t *ret)
{
	struct read_cursor *c = &s->listing.cursor;
	const struct slice inherited = default_acl_of(c->query->txn, c->node.ino);
	struct slice own = SLICE_EMPTY, path = read_path(c);
	struct posix_acl_entry e;

	if (slice_eq(path_next(&path), slice_str(spaces[SPACE_ETCD].name)))
		return;
	(void)tree_xattr_get(c->query->txn, c->node.ino, slice_str(POSIX_ACL_ACCESS), &own);
	for (size_t i = 0; posix_acl_entry(own, i, &e); i++) {
		if (e.tag == ACL_USER && e.bits != 0 && is_wanted_user(s, e.id))
			add_acl_row(c, e.id, e.bits | posix_acl_user_bits(inherited, e.id), ret);
	}
	for (size_t i = 0; posix_acl_entry(inherited, i, &e); i++) {
		if (e.tag != ACL_USER || e.bits == 0)
			continue;
		if (is_wanted_user(s, e.id) && posix_acl_user_bits(own, e.id) == 0)
			add_acl_row(c, e.id, e.bits, ret);
	}
}

static int
visit_for_grants(struct listing *l, bool has_node, int err)
{
	struct grant_scan *s = container_of(l, struct grant_scan, listing);
	struct store_txn *txn = l->cursor.query->txn;
	const struct attr *node = &l->cursor.node;

	s->is_incomplete |= err != 0;
	if (has_node && s->wants_acls)
		collect_acl_entries(s, l->entries);
	else if (has_node && S_ISDIR(node->mode))
		collect_grants(s, default_acl_of(txn, tree_parent(txn, node->ino)), l->entries);
	if (!list_is_full(l) && clock_now_ns() < s->deadline_ns)
		return 0;
	list_mark(l);
	return PAGE_FULL;
}

static int
scan_grants(struct grant_scan *s, struct query *q, json_t *ret)
{
	int err = read_begin(&s->listing.cursor, q);

	if (err != 0)
		return err;
	/* A listing does not visit its own directory. */
	if (json_object_get(q->request, "after") == NULL && s->wants_acls)
		collect_acl_entries(s, ret);
	else if (json_object_get(q->request, "after") == NULL)
		collect_grants(s, SLICE_EMPTY, ret);
	err = list_page(&s->listing, q);
	if (err == 0 && json_array_extend(ret, json_object_get(q->reply, "entries")) != 0)
		err = -ENOMEM;
	json_object_del(q->reply, "entries");
	json_object_del(q->reply, "path");
	return err;
}

int
query_grants(struct query *q, struct slice *ret_bytes)
{
	struct grant_scan s = {
	    .listing = {.visit = visit_for_grants, .recursive = true},
	    .uid = json_object_get(q->request, "uid"),
	    .wants_acls = get_flag(q->request, "acls", false),
	    .deadline_ns = clock_now_ns() + LIMIT_SEARCH_PAGE_MS * NS_PER_MS,
	};
	json_t *grants = json_array();
	struct query list = *q;
	int err;

	list.request = json_pack("{s:s, s:b, s:b, s:O*, s:O*}",
	    "path", s.wants_acls ? "" : spaces[SPACE_ETCD].name,
	    "follow", false, "committed", true, "limit", json_object_get(q->request, "limit"),
	    "after", json_object_get(q->request, "after"));
	err = list.request != NULL ? scan_grants(&s, &list, grants) : -ENOMEM;
	s.is_incomplete |= err == -EACCES;
	if (err == -EACCES || err == -ENOENT || err == -ENOTDIR)
		err = 0;
	if (err == 0)
		json_object_update_new(q->reply,
		    json_pack("{s:O, s:b}", "grants", grants, "incomplete", s.is_incomplete));
	json_decref(list.request);
	json_decref(grants);
	return err;
}
