/*
 * rights.c: what a host may change.
 */
#include "config.h"

#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "hosts/hosts.h"
#include "tree/tree.h"

/* Names of one file that are looked at: who may change it by one name may by all. */
#define NAMES_MAX 16

static const char refusal[] = "this host may not change that path or setting; to permit it, run "
    "'gov member allow' on an unrestricted host";

/* Places, each behind the other with a NUL; a slash ends none of them. */
struct rights {
	struct store_txn *txn;
	struct slice places;
};

static bool may_change_name(const struct rights *, uint64_t dir, struct slice name);
static bool may_change_node(const struct rights *, uint64_t ino);
static bool places_contain(struct slice places, const char *path, size_t len);

int
hosts_may(struct store_txn *txn, const struct command *c, const char **ret_why)
{
	struct rights r = {.txn = txn};
	bool may = false;

	if (!tree_allowed_get(txn, c->stamp.host, &r.places))
		return 0;
	switch (command_object(c->kind)) {
	case ON_NONE:
	case ON_MANY: /* each of them is asked about */
		may = true;
		break;
	case ON_NODE:
	case ON_PAST:
	case ON_USE:
		may = may_change_node(&r, c->node);
		break;
	case ON_NAME:
		may = may_change_name(&r, c->dir, c->name) &&
		    (c->kind != COMMAND_rename || may_change_name(&r, c->dir2, c->name2)) &&
		    (c->kind != COMMAND_link || may_change_node(&r, c->node));
		break;
	case ON_LOCK: /* who reads may keep others from writing meanwhile */
		may = !(c->flags & LOCK_EXCLUSIVE) || may_change_node(&r, c->node);
		break;
	case ON_HOST: /* one that was invited; where it is itself, that it leaves or has turned */
		may = c->kind == COMMAND_join || (c->node == c->stamp.host &&
		    (c->flags & ~(MEMBER_REMOVE | MEMBER_TURNED)) == 0);
		break;
	case ON_CLUSTER:
		break;
	}
	if (!may)
		*ret_why = refusal;
	return may ? 0 : -EACCES;
}

bool
hosts_vouches(struct store_txn *txn, uint64_t by, uint64_t host, uint64_t now_ns)
{
	struct slice places;
	struct tree_member m;

	return by == host || (!tree_allowed_get(txn, by, &places) &&
	    tree_member_get(txn, host, &m) &&
	    (m.observes || now_ns < m.since_ns + LIMIT_TURNS_S * NS_PER_S));
}

/* Of its path as many bytes as there is room for are written before `at`; NULL: it is
 * longer, or no part of the tree. */
static char *
climb_path(struct store_txn *txn, uint64_t dir, struct slice name, char *begin, char *at)
{
	uint64_t up = dir;
	struct slice next;

	for (;;) {
		if ((size_t)(at - begin) < name.len + 1)
			return NULL;
		at -= name.len;
		memcpy(at, name.ptr, name.len);
		if (up == TREE_ROOT)
			return at;
		*--at = '/';
		if (!tree_backlink_next(txn, up, 0, SLICE_EMPTY, &dir, &next))
			return NULL;
		up = dir;
		name = next;
	}
}

static bool
may_change_name(const struct rights *r, uint64_t dir, struct slice name)
{
	char path[LIMIT_PATH], *end = path + sizeof(path);
	const char *at = climb_path(r->txn, dir, name, path, end);

	return at != NULL && places_contain(r->places, at, (size_t)(end - at));
}

static bool
may_change_node(const struct rights *r, uint64_t ino)
{
	char copy[LIMIT_NAME];
	struct slice one = SLICE_EMPTY;
	uint64_t dir = 0;
	unsigned n = 0;

	while (tree_backlink_next(r->txn, ino, dir, one, &dir, &one)) {
		memcpy(copy, one.ptr, one.len);
		one.ptr = copy;
		if (++n > NAMES_MAX || !may_change_name(r, dir, one))
			return false;
	}
	return n > 0;
}

static bool
places_contain(struct slice places, const char *path, size_t len)
{
	const char *p = places.ptr, *end = p + places.len;

	while (p < end) {
		size_t n = strnlen(p, (size_t)(end - p));

		if (n > 0 && n <= len && memcmp(p, path, n) == 0 &&
		    (n == len || path[n] == '/'))
			return true;
		p += n + 1;
	}
	return false;
}
