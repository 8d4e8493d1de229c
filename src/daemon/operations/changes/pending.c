/*
 * pending.c: lists the paths that open proposals and timed rollbacks hold a version of.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <unistd.h>

#include "base/json.h"
#include "operations/changes/change.h"
#include "operations/handlers.h"
#include "operations/history/history.h"
#include "tree/freezes.h"
#include "tree/proposals.h"
#include "tree/rules.h"
#include "tree/trials.h"

struct pending_search {
	struct query *query;
	const char *top;
	json_t *list;
};

static bool
is_below_top(const struct pending_search *s, struct slice path)
{
	size_t len = strlen(s->top);

	return len == 0 || (slice_begins(path, s->top) &&
	    (path.len == len || ((const char *)path.ptr)[len] == '/'));
}

/* The caller must be able to list the deepest directory that exists above the path. */
static bool
is_reported(const struct pending_search *s, struct slice path)
{
	struct store_txn *txn = s->query->txn;
	struct slice rest = path, name = path_next(&rest);
	uint64_t dir = TREE_ROOT;
	struct attr a;

	if (!is_below_top(s, path))
		return false;
	while (rest.len != 0 && tree_lookup(txn, dir, name, &a) && S_ISDIR(a.mode)) {
		dir = a.ino;
		name = path_next(&rest);
	}
	return sight_lists(&s->query->caller, txn, 0, dir, name);
}

static json_t *
add_pending(const struct pending_search *s, struct slice path, bool changes)
{
	json_t *o = json_pack("{s:b}", "changes", changes);

	json_set_path(o, "path", path);
	json_array_append_new(s->list, o);
	return o;
}

enum rollback_effect { ROLLBACK_KEEPS, ROLLBACK_CHANGES, ROLLBACK_SKIPS };

/* On the content.  A rollback skips a path that was changed again. */
static enum rollback_effect
rollback_effect(struct store_txn *txn, uint64_t rev, uint32_t n, const struct trial_path *p)
{
	struct attr a;

	if (!tree_node_get(txn, tree_lookup_path(txn, p->path), &a))
		return p->was.ino == 0 ? ROLLBACK_KEEPS :
		    p->made.ino == 0 ? ROLLBACK_CHANGES : ROLLBACK_SKIPS;
	if (S_ISDIR(a.mode) || (p->was.ino != 0 && slice_eq(tree_content(txn, a.ino), p->content)))
		return ROLLBACK_KEEPS;
	return (a.ino == p->made.ino && a.rev <= rev) ||
	    tree_trial_content_matches(txn, rev, n, &a) ? ROLLBACK_CHANGES : ROLLBACK_SKIPS;
}

/* Only a forecast for user interfaces: the state machine decides when the action is submitted. */
static bool
could_change(const struct query *q, const struct trial_path *p)
{
	const struct stamp stamp = {.uid = q->caller.uid, .host = q->caller.host};
	struct tree_freeze freeze;
	struct ruled ruled = {0};
	struct ruling ruling;
	struct attr a;

	if (!tree_node_get(q->txn, p->was.ino == p->made.ino ? p->made.ino : p->dir, &a))
		return p->dir == 0; /* the change has created that directory, which decides */
	if (S_ISDIR(a.mode))
		tree_ruled_in(q->txn, a.ino, &ruled);
	else
		tree_ruled_above(q->txn, a.ino, &ruled);
	tree_ruling(q->txn, &ruled, &stamp, q->now_ns, &ruling);
	if (ruling.needs > 0 || ruling.frozen || tree_frozen(q->txn, a.ino, q->now_ns, &freeze))
		return false;
	if (p->was.ino == p->made.ino && (p->was.mode != p->made.mode || p->was.gid != p->made.gid))
		return a.uid == q->caller.uid;
	return sight_may(&q->caller, q->txn, &a, W_OK);
}

static bool
may_end_rollback(const struct query *q, const struct tree_trial *t, struct buf *room)
{
	struct trial_path p;
	bool may = !t->temporary;

	if (q->caller.privileged || q->caller.uid == t->uid)
		return !q->caller.scope.read_only;
	for (uint32_t n = 0; may && tree_trial_path_get(q->txn, t->rev, n, room, &p); n++)
		may = scope_covers(&q->caller.scope, p.path) && could_change(q, &p);
	return may && !q->caller.scope.read_only;
}

static void
find_rollbacks(const struct pending_search *s)
{
	struct store_txn *txn = s->query->txn;
	struct trial_path p;
	struct buf room;

	buf_init(&room, SIZE_MAX);
	for (struct tree_trial t = {0}; tree_trial_next(txn, t.rev, &t);) {
		const bool may_end = may_end_rollback(s->query, &t, &room);

		for (uint32_t n = 0; tree_trial_path_get(txn, t.rev, n, &room, &p); n++) {
			enum rollback_effect effect;

			if (!is_reported(s, p.path))
				continue;
			effect = rollback_effect(txn, t.rev, n, &p);
			json_object_update_new(add_pending(s, p.path, effect == ROLLBACK_CHANGES),
			    json_pack("{s:I, s:b, s:b}", "rev", (json_int_t)t.rev,
				"skipped", effect == ROLLBACK_SKIPS, "may_end", may_end));
		}
	}
	buf_fini(&room);
}

static void
find_in_proposal(const struct pending_search *s, const struct tree_proposal *p)
{
	const struct principal *who = &s->query->caller;
	struct store_txn *txn = s->query->txn;
	struct apply_item item;
	struct command c;
	struct reader r;
	bool is_stale;

	if (p->state != PROPOSAL_OPEN || command_decode(tree_proposed(txn, p->id), &c) != 0)
		return;
	is_stale = tree_proposal_is_stale(txn, p);
	for (reader_init(&r, c.data); apply_next(&r, &item) > 0;) {
		json_t *o;

		if ((item.what != APPLY_FILE && item.what != APPLY_LINK &&
		    item.what != APPLY_REMOVE) || !is_reported(s, item.path))
			continue;
		o = add_pending(s, item.path, !is_stale);
		json_set_number(o, "proposal", p->id);
		json_object_set_new(o, "own", json_boolean(c.stamp.uid == who->uid &&
		    (!p->is_account || slice_eq(p->by, slice_str(who->account)))));
	}
}

int
query_pending(struct query *q, struct slice *ret_bytes)
{
	char top[LIMIT_PATH];
	const struct pending_search s = {q, top, json_array()};
	size_t len = 0;

	if (json_object_set_new(q->reply, "pending", s.list) != 0)
		return -ENOMEM;
	if (!history_get_path(q->request, "path", top, sizeof(top) - 1, &len) && len != 0)
		return -ENAMETOOLONG;
	top[len] = '\0';
	find_rollbacks(&s);
	for (struct tree_proposal p = {0}; tree_proposal_next(q->txn, p.id, &p);)
		find_in_proposal(&s, &p);
	return 0;
}
