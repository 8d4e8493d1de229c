/*
 * rules.c: see rules.h.  Under directory 0 is how many there are.
 */
#include "config.h"

#include "tree/rules.h"

#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>

#include "rules/labels.h"
#include "tree/schema.h"

static bool
knows_views(struct store_txn *txn)
{
	struct tree_meta meta;

	return tree_meta_get(txn, &meta) && meta.level >= LEVEL_VIEW;
}

/* Backups are unpacked below such a name: the rules that they bring begin once it is moved. */
static bool
is_stage(struct store_txn *txn, struct slice name)
{
	return slice_begins(name, ".gov-") && (slice_begins(name, ".gov-restore-") ||
	    slice_begins(name, ".gov-import") || !knows_views(txn));
}

uint64_t
tree_n_ruled(struct store_txn *txn)
{
	return schema_get_number(txn, FAMILY_RULED, 0, 0);
}

bool
tree_is_ruled(struct store_txn *txn, uint64_t dir)
{
	return dir != 0 && schema_get_number(txn, FAMILY_RULED, dir, 0) != 0;
}

bool
tree_rule(struct store_txn *txn, uint64_t dir, enum rule_kind kind, struct slice *ret)
{
	return tree_xattr_get(txn, dir, slice_str(rule_names[kind]), ret);
}

uint64_t
tree_window_next(struct store_txn *txn, uint64_t dir, int64_t now_s, int64_t *ret_left_s)
{
	struct reader unused;
	struct slice rule;

	while (schema_next(txn, FAMILY_RULED, dir, &dir, &unused)) {
		if (!tree_rule(txn, dir, RULE_FREEZE, &rule))
			continue;
		*ret_left_s = rule_frozen_for(rule, now_s);
		if (*ret_left_s > 0)
			return dir;
	}
	return 0;
}

static bool
has_rule(struct store_txn *txn, uint64_t dir)
{
	struct slice value;

	for (enum rule_kind kind = 0; kind < N_RULES; kind++) {
		if (tree_rule(txn, dir, kind, &value))
			return true;
	}
	return false;
}

void
tree_ruled_note(struct store_txn *txn, uint64_t dir)
{
	bool has = has_rule(txn, dir);

	if (has == tree_is_ruled(txn, dir))
		return;
	schema_put_nonzero(txn, FAMILY_RULED, dir, 0, has);
	schema_put_nonzero(txn, FAMILY_RULED, 0, 0,
	    has ? tree_n_ruled(txn) + 1 : tree_n_ruled(txn) - 1);
}

/* ---- those that hold ---- */

bool
tree_ruled_has(const struct ruled *r, uint64_t dir)
{
	for (unsigned i = 0; i < r->n; i++) {
		if (r->dirs[i] == dir)
			return true;
	}
	return false;
}

void
tree_ruled_add(struct ruled *r, uint64_t dir)
{
	if (!tree_ruled_has(r, dir) && r->n < LIMIT_RULED)
		r->dirs[r->n++] = dir;
}

bool
tree_is_staged(struct store_txn *txn, uint64_t dir, struct slice name)
{
	while (!is_stage(txn, name)) {
		if (!tree_backlink_next(txn, dir, 0, SLICE_EMPTY, &dir, &name))
			return false;
	}
	return true;
}

bool
tree_has_binding_rule(struct store_txn *txn, uint64_t dir, const struct stamp *st)
{
	struct reader value;
	struct attr a;

	for (uint64_t below = 0; schema_next(txn, FAMILY_RULED, below, &below, &value);) {
		if (tree_is_ancestor(txn, dir, below) && tree_node_get(txn, below, &a) &&
		    (st == NULL || (!st->privileged && a.uid != st->uid) ||
		    !tree_host_may_rule(txn, st->host)))
			return true;
	}
	return false;
}

void
tree_ruled_in(struct store_txn *txn, uint64_t dir, struct ruled *r)
{
	unsigned before = r->n;
	struct slice name;

	for (unsigned i = 0; i <= LIMIT_DEPTH && dir != 0 && dir != TREE_ROOT; i++) {
		if (tree_is_ruled(txn, dir))
			tree_ruled_add(r, dir);
		if (!tree_backlink_next(txn, dir, 0, SLICE_EMPTY, &dir, &name))
			break;
		if (is_stage(txn, name))
			r->n = before;
	}
}

/* Each name counts, or one outside would be a way in. */
void
tree_ruled_above(struct store_txn *txn, uint64_t node, struct ruled *r)
{
	uint8_t copy[LIMIT_NAME];
	struct slice name = SLICE_EMPTY;
	uint64_t dir = 0, last = 0;

	for (; tree_backlink_next(txn, node, dir, name, &dir, &name); last = dir) {
		name = slice_copy(copy, name);
		if (dir != last)
			tree_ruled_in(txn, dir, r);
	}
}

/* A name's directory, and what has it, with all that would go along. */
static void
add_name(struct store_txn *txn, uint64_t dir, struct slice name, bool moves, struct ruled *r)
{
	struct reader value;
	struct attr a;

	tree_ruled_in(txn, dir, r);
	if (!tree_lookup(txn, dir, name, &a))
		return;
	if (!S_ISDIR(a.mode)) {
		tree_ruled_above(txn, a.ino, r);
		return;
	}
	tree_ruled_in(txn, a.ino, r);
	for (uint64_t below = 0; moves && schema_next(txn, FAMILY_RULED, below, &below, &value);) {
		if (tree_is_ancestor(txn, a.ino, below))
			tree_ruled_in(txn, below, r);
	}
}

void
tree_ruled_by(struct store_txn *txn, const struct command *c, struct ruled *ret)
{
	bool moves = c->kind == COMMAND_rename;

	ret->n = 0;
	/* A directory's own mode and lifetime affect its files as much as theirs do. */
	if (command_object(c->kind) == ON_NODE && tree_is_ruled(txn, c->node) && knows_views(txn))
		tree_ruled_in(txn, c->node, ret);
	if (command_object(c->kind) == ON_NODE || c->kind == COMMAND_link ||
	    c->kind == COMMAND_fill)
		tree_ruled_above(txn, c->node, ret);
	if (command_object(c->kind) == ON_NAME)
		add_name(txn, c->dir, c->name, moves, ret);
	if (moves)
		add_name(txn, c->dir2, c->name2, true, ret);
}

bool
tree_checks_concern(struct store_txn *txn, const struct command *c)
{
	bool many = command_object(c->kind) == ON_MANY && c->kind != COMMAND_fill;
	bool removes = c->kind == COMMAND_unlink || c->kind == COMMAND_rmdir;
	struct ruled r;

	switch (c->kind) {
	case COMMAND_birth:
	case COMMAND_write:
	case COMMAND_append:
	case COMMAND_patch:
	case COMMAND_truncate:
	case COMMAND_fill:
	case COMMAND_link:
	case COMMAND_rename:
		break;
	case COMMAND_symlink:
	case COMMAND_unlink:
	case COMMAND_rmdir:
		if (tree_n_ruled(txn) == 0 || !knows_views(txn))
			return false;
		break;
	case COMMAND_reinstate: /* the old file must return even if the validator is broken */
	case COMMAND_put_back:
		return false;
	default:
		return many && tree_n_ruled(txn) != 0;
	}
	if (tree_n_ruled(txn) == 0)
		return false;
	tree_ruled_by(txn, c, &r);
	for (unsigned i = 0; i < r.n; i++) {
		struct rule_patterns p = {0};

		if (tree_rule(txn, r.dirs[i], RULE_CHECK, &p.rest) &&
		    (!removes || rule_next_main_file(&p)))
			return true;
	}
	return false;
}

void
tree_moved_from_put(struct store_txn *txn, const struct attr *a, uint64_t dir, struct slice name)
{
	uint8_t bytes[3 * sizeof(uint64_t) + LIMIT_NAME];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, a->ino);
	buf_u64(&b, a->rev);
	buf_u64(&b, dir);
	buf_raw(&b, name.ptr, name.len);
	schema_put(txn, FAMILY_MOVED_FROM, a->ino % LIMIT_MOVED_FROM, 0, &b);
}

bool
tree_moved_from(struct store_txn *txn, const struct attr *a, uint64_t dir, struct slice name)
{
	struct reader r;

	return schema_get(txn, FAMILY_MOVED_FROM, a->ino % LIMIT_MOVED_FROM, 0, &r) &&
	    reader_u64(&r) == a->ino && reader_u64(&r) == a->rev && reader_u64(&r) == dir &&
	    slice_eq(reader_rest(&r), name);
}

/* ---- what they say ---- */

bool
tree_host_may_rule(struct store_txn *txn, uint64_t host)
{
	struct slice places;
	const char *p;

	if (!tree_allowed_get(txn, host, &places))
		return true;
	p = places.ptr;
	for (size_t at = 0, len; at < places.len; at += len + 1) {
		len = strnlen(p + at, places.len - at);
		if (slice_eq(slice_of(p + at, len), slice_str(RULES_PLACE)))
			return true;
	}
	return false;
}

void
tree_ruling(struct store_txn *txn, const struct ruled *r, const struct stamp *st, uint64_t now_ns,
    struct ruling *ret)
{
	*ret = (struct ruling){.may_break = rules_glass(st->author.message) &&
	    tree_host_may_rule(txn, st->host)};
	for (const uint64_t *dir = r->dirs; dir < r->dirs + r->n; dir++) {
		struct slice value;
		struct attr a;
		unsigned needs = tree_rule(txn, *dir, RULE_APPROVE, &value) ?
		    rule_approvals(value) : 0;
		bool frozen = tree_rule(txn, *dir, RULE_FREEZE, &value) &&
		    rule_frozen_for(value, now_ns / 1000000000) > 0;

		if (needs > ret->needs) {
			ret->needs = needs;
			ret->dir = *dir;
		}
		ret->frozen = ret->frozen || frozen;
		/* Who could lift the rule. */
		if ((needs != 0 || frozen) && !st->privileged &&
		    !(tree_node_get(txn, *dir, &a) && a.uid == st->uid))
			ret->may_break = false;
	}
}

enum refusal
ruling_refusal(const struct ruling *r, const struct stamp *st)
{
	if ((r->needs == 0 && !r->frozen) || r->may_break)
		return REFUSAL_NONE;
	if (rules_glass(st->author.message))
		return REFUSAL_break_glass_denied;
	return r->needs != 0 ? REFUSAL_needs_approval : REFUSAL_freeze_window;
}

bool
tree_glass_get(struct store_txn *txn, struct tree_glass *ret)
{
	struct reader r;

	*ret = (struct tree_glass){0};
	if (!schema_get(txn, FAMILY_GLASS, 0, 0, &r))
		return false;
	ret->at_ns = reader_u64(&r);
	(void)slice_copy(ret->text, reader_slice16(&r, sizeof(ret->text) - 1));
	return reader_done(&r);
}

void
tree_glass_put(struct store_txn *txn, const struct tree_glass *g)
{
	uint8_t bytes[sizeof(*g) + 2];
	struct buf b = schema_value(bytes, sizeof(bytes));

	buf_u64(&b, g->at_ns);
	buf_slice16(&b, slice_str(g->text));
	schema_put(txn, FAMILY_GLASS, 0, 0, &b);
}

uint64_t
tree_label_link_next(struct store_txn *txn, uint64_t ino)
{
	struct reader value;
	struct attr a;

	while (schema_next(txn, FAMILY_NODE, ino, &ino, &value)) {
		schema_attr_get(&value, &a);
		if (S_ISLNK(a.mode) && labels_in_target(tree_content(txn, ino)))
			return ino;
	}
	return 0;
}

void
tree_check_rules(struct store_txn *txn, struct finding *f)
{
	struct reader r;
	uint64_t n = 0;

	for (uint64_t dir = 0; schema_next(txn, FAMILY_RULED, dir, &dir, &r); n++) {
		if (!has_rule(txn, dir))
			tree_found(f, "inode %" PRIu64 " is in the database's index of directories "
			    "with rules, but has no rule",
			    dir);
	}
	if (n != tree_n_ruled(txn))
		tree_found(f,
		    "the number of directories with rules does not match the stored count");
}
