/*
 * reconcile.c: leading one name to what is committed, whatever has crossed there.
 *
 * A step machine at the queue's head: each call looks at both trees anew and
 * sends at most one operation; the next call sees what came of it.  It moves
 * nodes rather than removing and making them, so that watches live on.
 */
#include "config.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "replay/replay_internal.h"
#include "tree/tree.h"

/* Steps for one name before others get their turn. */
#define RECONCILE_TRIES 32
/* Turns that a node waits for its new parent, or a directory for what is to have
 * its old name, before it goes without. */
#define PATIENCE 3

struct place {
	uint64_t dir;
	char name[LIMIT_NAME + 1];
};

/* A name that the kernel is shown otherwise than it is committed. */
struct mismatch {
	struct replay *r;
	struct kview *kv;
	struct store_txn *t;
	struct op *op;	      /* whose turn it is */
	struct place here;    /* that name */
	uint64_t shown, committed; /* the nodes that have it; 0: none */
};

enum home { HOME_NONE, HOME_FOUND, HOME_UNREACHABLE };

static bool nobody_sees(const struct mismatch *);
static enum reconciled replace_name(const struct mismatch *);
static enum reconciled remove_name(const struct mismatch *);
static enum reconciled empty_dir(const struct mismatch *);
static enum reconciled make_name(const struct mismatch *);
static enum reconciled stage_node(const struct mismatch *, uint64_t node,
    const struct place *from);
static enum reconciled move_node(const struct mismatch *, uint64_t node,
    const struct place *from, const struct place *to);
static void freshen_node(const struct mismatch *, uint64_t node);
static enum home home_of_shown(const struct mismatch *, struct place *ret);
static bool is_attached(const struct mismatch *, uint64_t dir);
static void step_move(const struct mismatch *, enum change_kind,
    const struct place *from, const struct place *to);

enum reconciled
reconcile_step(struct replay *r, struct store_txn *t, struct op *op)
{
	struct kview *kv = r->conf.kview;
	struct slice name = slice_str(op->change.name);
	uint64_t dir = op->change.dir;
	struct mismatch m = {.r = r, .kv = kv, .t = t, .op = op, .here.dir = dir,
	    .shown = kview_lookup(kv, t, dir, name),
	    .committed = kview_committed(t, dir, name)};
	const struct knode *node;
	struct attr parent;

	if (m.shown == m.committed)
		return RECONCILE_EQUAL;
	memcpy(m.here.name, op->change.name, sizeof m.here.name);
	if (op->force && op->goes == 0)
		op->goes = m.shown;
	/* What is committed there now may lead to what others of the changes
	 * that wait have made: the last one of this name sees to it. */
	if ((!op->force || m.shown == 0 || m.shown != op->goes) &&
	    kview_is_expected(kv, dir, name))
		return RECONCILE_EQUAL;
	/* It was in another's way, and more has come since that had its turn. */
	if (m.committed != 0 && op->rev >= r->behind_rev && kview_lags(kv, dir, name) &&
	    kview_lags_first(kv)) {
		replay_catch_up_one(r, t);
		return RECONCILE_STEP;
	}
	if (!kview_attr(kv, t, dir, &parent) || parent.nlink == 0) {
		kview_set(kv, t, dir, name, m.committed); /* out of anyone's reach */
		return RECONCILE_EQUAL;
	}
	if (!op->force && kview_equal(kv, t, dir, name))
		return RECONCILE_EQUAL;
	if (nobody_sees(&m)) {
		freshen_node(&m, m.committed);
		kview_set(kv, t, dir, name, m.committed);
		return RECONCILE_EQUAL;
	}
	if (!is_attached(&m, dir) && !tree_node_get(t, dir, &parent)) {
		/* It went with the directory that it was in, and never comes back. */
		kview_set(kv, t, dir, name, m.committed);
		return RECONCILE_EQUAL;
	}
	if (op->tries++ >= RECONCILE_TRIES || !is_attached(&m, dir))
		return RECONCILE_LATER;
	if (m.shown == 0)
		return make_name(&m);
	node = kview_find(kv, m.shown);
	if (node != NULL && node->is_deferred) {
		replay_displace(r, node, dir, op->change.name);
		return RECONCILE_STEP;
	}
	return m.committed == 0 ? remove_name(&m) : replace_name(&m);
}

/*
 * A step of ours has moved the view on the way to a tree that may be another by
 * now.  A name that lagged when the step was sent, and was as committed for a
 * moment, is none of those that will be looked at.
 */
void
reconcile_moved(struct replay *r, struct store_txn *t)
{
	const struct change *c = &r->current, *op = &r->queue->change;
	uint64_t dirs[] = {c->dir, c->dir2};
	const char *names[] = {c->name, c->name2};

	for (unsigned i = 0; i < 2 && r->behind_rev != 0; i++)
		if (names[i][0] != '\0' && !(dirs[i] == op->dir &&
		    strcmp(names[i], op->name) == 0) &&
		    kview_is_astray(r->conf.kview, t, dirs[i],
			slice_str(names[i])))
			replay_push_reconcile(r, r->queue->rev, dirs[i],
			    names[i], false, false);
}

void
replay_displace(struct replay *r, const struct knode *node, uint64_t dir,
    const char *name)
{
	struct change c = {.kind = CHANGE_UNLINK, .dir = dir,
	    .node = node->ino};

	kview_displace(r->conf.kview, node->ino);
	memcpy(c.name, name, strlen(name) + 1);
	replay_send(r, &c, HELPER_UNLINK, dir, name, 0, "", false);
}

/*
 * Nobody has been there: the kernel need not be told.  Not so of a directory
 * that has, or is to have, another name: it moves, with all that is below it,
 * and somebody may have been where that is.
 */
static bool
nobody_sees(const struct mismatch *m)
{
	struct attr attr;

	if (kview_reached(m->kv, m->here.dir) || kview_reached(m->kv, m->shown) ||
	    kview_reached(m->kv, m->committed))
		return false;
	if (m->committed != 0 && kview_attr(m->kv, m->t, m->committed, &attr) &&
	    S_ISDIR(attr.mode) && (kview_has_name(m->kv, m->t, m->committed) ||
	    kview_is_below(m->kv, m->t, m->here.dir, m->committed)))
		return false;
	return m->shown == 0 || !kview_attr(m->kv, m->t, m->shown, &attr) ||
	    !S_ISDIR(attr.mode) || (!tree_node_get(m->t, m->shown, &attr) &&
	    kview_empty(m->kv, m->t, m->shown));
}

static bool
is_attached(const struct mismatch *m, uint64_t dir)
{
	return kview_is_below(m->kv, m->t, dir, TREE_ROOT) ||
	    kview_is_below(m->kv, m->t, dir, KVIEW_STAGE);
}

static uint64_t
shown_at(const struct mismatch *m, const struct place *p)
{
	return kview_lookup(m->kv, m->t, p->dir, slice_str(p->name));
}

static uint64_t
committed_at(const struct mismatch *m, const struct place *p)
{
	return kview_committed(m->t, p->dir, slice_str(p->name));
}

static struct place
staged_place(uint64_t node)
{
	struct place p = {.dir = KVIEW_STAGE};

	snprintf(p.name, sizeof p.name, "%" PRIx64, node);
	return p;
}

/* Where the kernel has the node that is to get the name; false: nowhere. */
static bool
find_committed(const struct mismatch *m, struct place *ret)
{
	*ret = staged_place(m->committed);
	if (shown_at(m, ret) == m->committed)
		return true;
	while (kview_name_of(m->kv, m->t, m->committed, &ret->dir, ret->name)) {
		if (is_attached(m, ret->dir))
			return true;
		/* In what is not made yet: no kernel has it. */
		kview_set(m->kv, m->t, ret->dir, slice_str(ret->name), 0);
		replay_push_reconcile(m->r, m->op->rev, ret->dir, ret->name, false,
		    false);
	}
	return false;
}

/* That name first; ours is looked at again then.  Where we are catching up both
 * have the same turn. */
static enum reconciled
reconcile_before(const struct mismatch *m, const struct place *p)
{
	struct slice name = slice_str(p->name);
	bool lags = kview_lags(m->kv, p->dir, name);

	return (lags || !kview_is_expected(m->kv, p->dir, name)) &&
		replay_reconcile_first(m->r, m->op->rev, p->dir, p->name, lags)
	    ? RECONCILE_STEP
	    : RECONCILE_LATER;
}

/* Nothing is lost when the node that is shown loses this name. */
static bool
may_lose_name(const struct mismatch *m)
{
	struct place other;
	struct attr attr;

	return !tree_node_get(m->t, m->shown, &attr) ||
	    kview_other_name(m->kv, m->t, m->shown, m->here.dir,
		slice_str(m->here.name), &other.dir, other.name);
}

/*
 * A node in the place of another.  As whoever did it elsewhere has most likely
 * seen to, the name is never absent, nor is it less than what is committed: the
 * new node comes there when it is whole.
 */
static enum reconciled
replace_name(const struct mismatch *m)
{
	const struct place *here = &m->here;
	struct attr old, new;
	struct place from;
	bool found, over;

	if (!kview_attr(m->kv, m->t, m->shown, &old) ||
	    !tree_node_get(m->t, m->committed, &new))
		return RECONCILE_LATER;
	if (kview_is_below(m->kv, m->t, here->dir, m->committed) ||
	    kview_is_below(m->kv, m->t, here->dir, m->shown))
		return RECONCILE_LATER; /* what is between moves out */
	found = find_committed(m, &from);
	if (found && from.dir != KVIEW_STAGE && committed_at(m, &from) == m->shown) {
		/* So has somebody elsewhere. */
		step_move(m, CHANGE_EXCHANGE, here, &from);
		return RECONCILE_STEP;
	}
	over = !S_ISDIR(old.mode) && !S_ISDIR(new.mode) && may_lose_name(m);
	if (!found || (from.dir != KVIEW_STAGE &&
	    (!over || committed_at(m, &from) != 0)))
		return stage_node(m, m->committed, found ? &from : NULL);
	step_move(m, over ? CHANGE_RENAME : CHANGE_EXCHANGE, over ? &from : here,
	    over ? here : &from);
	return RECONCILE_STEP;
}

/* A node is shown under the name, and nothing is committed there. */
static enum reconciled
remove_name(const struct mismatch *m)
{
	struct change step = {.kind = CHANGE_UNLINK, .dir = m->here.dir,
	    .node = m->shown};
	struct attr attr = {0}, c;
	const struct knode *there;
	struct place home;

	switch (home_of_shown(m, &home)) {
	case HOME_FOUND:
		if (kview_is_expected(m->kv, home.dir, slice_str(home.name)))
			return RECONCILE_LATER;
		there = kview_find(m->kv, shown_at(m, &home));
		if (there != NULL && !kview_is_ghost(there))
			return reconcile_before(m, &home);
		if (there != NULL)
			replay_displace(m->r, there, home.dir, home.name);
		else
			step_move(m, CHANGE_RENAME, &m->here, &home);
		return RECONCILE_STEP;
	case HOME_UNREACHABLE:
		/* Its new parent is on its way into the view, most likely. */
		if (m->op->rounds < PATIENCE || m->here.dir == KVIEW_STAGE)
			return RECONCILE_LATER;
		return stage_node(m, m->shown, &m->here);
	case HOME_NONE:
		break;
	}
	memcpy(step.name, m->here.name, sizeof step.name);
	if (kview_attr(m->kv, m->t, m->shown, &attr) &&
	    !tree_node_get(m->t, m->shown, &c)) {
		step.attr = attr;
		step.attr.nlink = 0;
	}
	if (S_ISDIR(attr.mode) && !kview_empty(m->kv, m->t, m->shown))
		return empty_dir(m);
	if (S_ISDIR(attr.mode))
		step.kind = CHANGE_RMDIR;
	replay_send(m->r, &step, S_ISDIR(attr.mode) ? HELPER_RMDIR : HELPER_UNLINK,
	    step.dir, step.name, 0, "", false);
	return RECONCILE_STEP;
}

/* Each with its NUL. */
static void
collect_name(void *names, const char *name, uint64_t ino)
{
	buf_raw(names, name, strlen(name) + 1);
}

/* What is in a directory goes before it. */
static enum reconciled
empty_dir(const struct mismatch *m)
{
	enum reconciled how = RECONCILE_STEP;
	const char *name;
	struct buf names;

	buf_init(&names, SIZE_MAX);
	kview_each(m->kv, m->t, m->shown, collect_name, &names);
	assert(buf_error(&names) == 0);
	for (size_t at = 0; at < names.len; at += strlen(name) + 1) {
		name = (char *)names.ptr + at;
		if (!m->op->opened)
			replay_push_reconcile(m->r, m->op->rev, m->shown, name, true,
			    true);
		else if (!replay_reconcile_first(m->r, m->op->rev, m->shown, name, true))
			how = RECONCILE_LATER;
	}
	m->op->opened = true;
	buf_fini(&names);
	return how;
}

/* A node is committed under a name that is shown as free. */
static enum reconciled
make_name(const struct mismatch *m)
{
	enum helper_op how = HELPER_MKNOD;
	struct change step = {.kind = CHANGE_CREATE, .dir = m->here.dir,
	    .node = m->committed};
	struct place from;

	if (!tree_node_get(m->t, m->committed, &step.attr))
		return RECONCILE_LATER;
	if (find_committed(m, &from)) {
		if (S_ISDIR(step.attr.mode) &&
		    kview_is_below(m->kv, m->t, m->here.dir, m->committed))
			return RECONCILE_LATER; /* what is between moves out */
		return move_node(m, m->committed, &from, &m->here);
	}
	memcpy(step.name, m->here.name, sizeof step.name);
	if (S_ISDIR(step.attr.mode)) {
		step.kind = CHANGE_MKDIR;
		how = HELPER_MKDIR;
	} else if (S_ISLNK(step.attr.mode)) {
		step.kind = CHANGE_SYMLINK;
		how = HELPER_SYMLINK;
	} else if (step.attr.size > 0) {
		how = HELPER_CREATE;
	}
	kview_lag_made(m->kv, m->committed);
	replay_send(m->r, &step, how, step.dir, step.name, 0, "", false);
	return RECONCILE_STEP;
}

/*
 * To where no user's watch can be (kview.h).  `from` is NULL for a node that is
 * shown nowhere: it comes there as it is, the kernel finds it when it is moved on.
 */
static enum reconciled
stage_node(const struct mismatch *m, uint64_t node, const struct place *from)
{
	struct place to = staged_place(node);

	if (shown_at(m, &to) != 0) /* left there by others: it goes home */
		return reconcile_before(m, &to);
	replay_push_reconcile(m->r, m->op->rev, to.dir, to.name, true, false);
	if (from != NULL)
		return move_node(m, node, from, &to);
	kview_set(m->kv, m->t, to.dir, slice_str(to.name), node);
	return RECONCILE_STEP;
}

/*
 * May the directory still wait there for what is to have that name?  Where several have gone round,
 * by exchanges, one name must be absent for a moment.  Not the one that is published: that was
 * part of each exchange, so none of them has changed later.
 */
static bool
has_patience(const struct mismatch *m, const struct place *from)
{
	unsigned more = tree_name_rev(m->t, from->dir, slice_str(from->name)) <
	    tree_name_rev(m->t, m->here.dir, slice_str(m->here.name)) ? 0 : PATIENCE;

	return m->op->rounds < PATIENCE + more && m->op->tries < RECONCILE_TRIES / 2 + more;
}

/* The node leaves a name that is to be free, and keeps one that isn't until that
 * is replaced, too. */
static enum reconciled
move_node(const struct mismatch *m, uint64_t node, const struct place *from,
    const struct place *to)
{
	uint64_t next = committed_at(m, from);
	struct attr attr = {0};

	kview_attr(m->kv, m->t, node, &attr);
	if (next != 0 && next != node && S_ISDIR(attr.mode) && has_patience(m, from))
		return reconcile_before(m, from);
	step_move(m, next != 0 && !S_ISDIR(attr.mode) ? CHANGE_LINK : CHANGE_RENAME,
	    from, to);
	return RECONCILE_STEP;
}

/* Who finds it in its new place finds what it has there. */
static void
freshen_node(const struct mismatch *m, uint64_t node)
{
	const struct knode *known = kview_find(m->kv, node);
	struct change step = {.kind = CHANGE_CONTENT, .node = node};

	if (known == NULL || !known->own_attr || known->is_deferred ||
	    !tree_node_get(m->t, node, &step.attr) ||
	    step.attr.attr_rev <= known->attr.attr_rev)
		return;
	kview_move(m->kv, m->t, &step);
	if (kview_known(m->kv, node))
		kview_invalidate(m->kv, node);
}

/* Where the node is committed and not shown: it can be moved there. */
static enum home
home_of_shown(const struct mismatch *m, struct place *ret)
{
	struct slice name = SLICE_EMPTY;
	enum home answer = HOME_NONE;
	uint64_t dir = 0;
	struct attr attr;

	while (tree_backlink_next(m->t, m->shown, dir, name, &dir, &name)) {
		if (kview_lookup(m->kv, m->t, dir, name) == m->shown)
			continue;
		/* A directory the kernel cannot reach yet is no home, nor is
		 * one that is still below it. */
		if (!kview_attr(m->kv, m->t, dir, &attr) || attr.nlink == 0 ||
		    !is_attached(m, dir) ||
		    kview_is_below(m->kv, m->t, dir, m->shown)) {
			answer = HOME_UNREACHABLE;
			continue;
		}
		ret->dir = dir;
		memcpy(ret->name, name.ptr, name.len);
		ret->name[name.len] = '\0';
		return HOME_FOUND;
	}
	return answer;
}

/* Renames, exchanges or links within the view. */
static void
step_move(const struct mismatch *m, enum change_kind kind, const struct place *from,
    const struct place *to)
{
	struct change step = {.kind = kind, .node = shown_at(m, from)};
	struct attr c;

	freshen_node(m, step.node);
	kview_attr(m->kv, m->t, step.node, &step.attr);
	if (kind == CHANGE_LINK) {
		step.dir = to->dir;
		memcpy(step.name, to->name, sizeof step.name);
		replay_send(m->r, &step, HELPER_LINK, from->dir, from->name,
		    to->dir, to->name, false);
		return;
	}
	step.dir = from->dir;
	step.dir2 = to->dir;
	memcpy(step.name, from->name, sizeof step.name);
	memcpy(step.name2, to->name, sizeof step.name2);
	step.node2 = shown_at(m, to);
	if (kind == CHANGE_EXCHANGE) {
		freshen_node(m, step.node2);
		kview_attr(m->kv, m->t, step.node2, &step.attr2);
	} else if (step.node2 != 0 && !tree_node_get(m->t, step.node2, &c)) {
		kview_attr(m->kv, m->t, step.node2, &step.attr2);
		step.attr2.nlink = 0;
	}
	replay_send(m->r, &step,
	    kind == CHANGE_EXCHANGE ? HELPER_EXCHANGE : HELPER_RENAME,
	    from->dir, from->name, to->dir, to->name, false);
}
