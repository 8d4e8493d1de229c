/*
 * unchecked.c: what a command has put where gov.check says, found from its changes.
 *
 * So whatever comes of an append, a rename or a restore is checked as it is then, and no way
 * into the tree has to know of it.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "machine/machine.h"
#include "machine/rules.h"
#include "rules/demand.h"
#include "tree/keys.h"

struct gathering {
	struct store_txn *txn;
	struct buf *list;
	const struct command *c;
	unsigned n_demands, n_names;
	bool knows_keys; /* LEVEL_ZNODE */
	bool is_secret; /* some of it, to who asks */
};

/* He gets what is refused, and the check's words.  Who approves sees a proposal anyway. */
static void
note_secret(struct gathering *g, const struct attr *a)
{
	if (g->c->kind != COMMAND_review && a->uid != g->c->stamp.uid &&
	    machine_access(a, &g->c->stamp, S_ISDIR(a->mode) ? R_OK | X_OK : R_OK) != 0)
		g->is_secret = true;
}

static bool
is_too_much(const struct gathering *g)
{
	return g->n_demands > LIMIT_BATCHED || g->n_names > LIMIT_BATCH_NAMES ||
	    buf_error(g->list) != 0;
}

static void
gather_file(struct gathering *g, const struct ruled *r, uint64_t dir, struct slice name,
    const struct attr *a)
{
	char bytes[LIMIT_PATH];
	struct demand d;

	if (g->knows_keys && g->c->kind == COMMAND_deal && tree_is_sessions_dir(g->txn, dir))
		return;
	for (unsigned i = 0; i < r->n; i++) {
		struct slice value = SLICE_EMPTY;

		(void)tree_rule(g->txn, r->dirs[i], RULE_CHECK, &value);
		while (!is_too_much(g) && rule_next_check(&value, name, &d.check)) {
			if (!tree_name_path(g->txn, dir, name, bytes, sizeof(bytes), &d.path))
				d.path = name;
			note_secret(g, a);
			d.content = tree_content(g->txn, a->ino);
			demand_add(g->list, &d);
			g->n_demands++;
		}
	}
}

/* Depth first, without a stack: a directory knows its own name. */
static void
gather_below(struct gathering *g, const struct ruled *r, uint64_t top)
{
	struct slice name = SLICE_EMPTY;
	uint64_t dir = top;
	struct tree_name n;
	struct attr a;

	while (!is_too_much(g)) {
		if (!tree_name_next(g->txn, dir, name, &name, &n)) {
			if (dir == top ||
			    !tree_backlink_next(g->txn, dir, 0, SLICE_EMPTY, &dir, &name))
				return;
			continue;
		}
		g->n_names++;
		if (!tree_node_get(g->txn, n.ino, &a))
			continue;
		if (S_ISREG(a.mode)) {
			gather_file(g, r, dir, name, &a);
		} else if (S_ISDIR(a.mode)) {
			note_secret(g, &a);
			dir = a.ino;
			name = SLICE_EMPTY;
		}
	}
}

/* What has that name now.  A directory meets only the rules that it wasn't under in `from'. */
static void
gather_name(struct gathering *g, uint64_t dir, struct slice name, uint64_t from)
{
	struct ruled r = {0};
	struct slice value;
	struct attr a;
	unsigned n_met, n = 0;

	if (!tree_lookup(g->txn, dir, name, &a) || S_ISLNK(a.mode))
		return;
	if (S_ISDIR(a.mode))
		tree_ruled_in(g->txn, from, &r);
	n_met = r.n;
	tree_ruled_in(g->txn, dir, &r);
	for (unsigned i = n_met; i < r.n; i++) {
		if (tree_rule(g->txn, r.dirs[i], RULE_CHECK, &value))
			r.dirs[n++] = r.dirs[i];
	}
	r.n = n;
	if (S_ISREG(a.mode)) {
		gather_file(g, &r, dir, name, &a);
	} else if (r.n != 0) {
		note_secret(g, &a);
		gather_below(g, &r, a.ino);
	}
}

/*
 * An editor moves the old file aside, and back when the new one is refused.  It is what was
 * there, and were it checked, a host without the program would leave all without the file.
 */
static bool
comes_back(struct gathering *g, const struct change *ch)
{
	struct ruled r = {0};
	struct slice value, check;

	if (!S_ISREG(ch->attr.mode))
		return false;
	if (tree_moved_from(g->txn, &ch->attr, ch->dir2, slice_str(ch->name2)))
		return true;
	tree_ruled_in(g->txn, ch->dir, &r);
	for (unsigned i = 0; i < r.n; i++) {
		if (tree_rule(g->txn, r.dirs[i], RULE_CHECK, &value) &&
		    rule_next_check(&value, slice_str(ch->name), &check))
			tree_moved_from_put(g->txn, &ch->attr, ch->dir, slice_str(ch->name));
	}
	return false;
}

static void
gather_change(struct gathering *g, const struct change *ch)
{
	struct slice name = SLICE_EMPTY;
	uint64_t dir = 0;

	switch (ch->kind) {
	case CHANGE_CONTENT:
		while (tree_backlink_next(g->txn, ch->node, dir, name, &dir, &name))
			gather_name(g, dir, name, 0);
		break;
	case CHANGE_CREATE: /* an empty one is the first half of many a write */
		if (ch->attr.size != 0)
			gather_name(g, ch->dir, slice_str(ch->name), 0);
		break;
	case CHANGE_LINK:
		gather_name(g, ch->dir, slice_str(ch->name), 0);
		break;
	case CHANGE_EXCHANGE:
		gather_name(g, ch->dir, slice_str(ch->name), ch->dir2);
		gather_name(g, ch->dir2, slice_str(ch->name2), ch->dir);
		break;
	case CHANGE_RENAME:
		if (!comes_back(g, ch))
			gather_name(g, ch->dir2, slice_str(ch->name2), ch->dir);
		break;
	default:
		break;
	}
}

int
refuse_unchecked(struct machine_step *s)
{
	struct outcome *out = s->out;
	struct gathering g = {.txn = s->txn, .list = &out->demands, .c = s->c};
	uint8_t hash[DEMAND_HASH];

	g.knows_keys = step_level(s, LEVEL_ZNODE);
	buf_init(g.list, LIMIT_BATCH_BYTES);
	for (unsigned i = 0; i < out->n_changes; i++)
		gather_change(&g, &out->changes[i]);
	if (buf_error(g.list) == -ENOMEM)
		abort(); /* no memory is our end, never an outcome: hosts would differ */
	if (g.is_secret || is_too_much(&g)) {
		buf_fini(g.list);
		s->changed = false;
		if (g.is_secret)
			return step_refuse(s, -EACCES, "the change must be validated, which "
			    "requires read permission on all of its files; ask their owner or root "
			    "to make it");
		return step_refuse(s, -E2BIG,
		    "too much data to validate in one commit; split the change into smaller parts");
	}
	demand_hash(buf_slice(g.list), hash);
	if (g.list->len == 0 ||
	    (s->c->stamp.is_checked && memcmp(hash, s->c->stamp.checked, sizeof(hash)) == 0)) {
		buf_fini(g.list);
		return 0;
	}
	s->changed = false;
	out->value = OUTCOME_UNCHECKED;
	return step_refuse(s, -EAGAIN,
	    "the file or its gov.check rule changed during validation; try again");
}
