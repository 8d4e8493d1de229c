/*
 * shadow_move.c: the changes that a host sees when it enters or leaves a shadow.
 *
 * A service may reload after any one of them.  So new paths come first, then contents and modes,
 * then replaced paths, and deletions last: a file never refers to one that is yet to appear.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <stdlib.h>

#include "machine/machine.h"
#include "machine/rollout.h"
#include "tree/shadow.h"

enum move_phase { PHASE_ADD, PHASE_EDIT, PHASE_REPLACE, PHASE_DELETE, N_PHASES };

struct shadow_move {
	struct machine_step *step;
	enum shadow_side from, to;
	unsigned n_paths;
	struct shadow_path paths[LIMIT_ROLLOUT_FILES];
};

/* A new node exists only in the shadow, so those attributes stand for both sides. */
static struct attr
attr_on_side(struct store_txn *txn, uint64_t ino, enum shadow_side side)
{
	struct attr a = {0};

	if (side == SHADOW_OLD && tree_node_get(txn, ino, &a))
		return a;
	tree_view_as(txn, SHADOW_ANY_HOST);
	(void)tree_node_get(txn, ino, &a);
	store_see(txn, NULL, 0);
	return a;
}

/* Open files, and a mount whose replay lags, still read the content that the host leaves. */
static void
retain_content(struct machine_step *s, const struct attr *a, enum shadow_side side)
{
	struct machine_heir *heir = store_attached(s->txn);
	struct slice content;

	if (heir == NULL || S_ISDIR(a->mode))
		return;
	if (side == SHADOW_NEW)
		tree_view_as(s->txn, SHADOW_ANY_HOST);
	content = tree_content(s->txn, a->ino);
	store_see(s->txn, NULL, 0);
	heir->inherit(heir, a, content, s->rev);
}

static void
move_attr(const struct shadow_move *m, uint64_t ino, struct attr *ret_old, struct attr *ret_new)
{
	*ret_old = attr_on_side(m->step->txn, ino, m->from);
	*ret_new = attr_on_side(m->step->txn, ino, m->to);
	/* The kernel view ignores attributes that seem older than those it has shown. */
	ret_new->attr_rev = m->step->rev;
}

static struct change *
add_path_change(const struct shadow_move *m, enum change_kind kind, const struct shadow_path *p,
    enum shadow_side side)
{
	struct change *ch = outcome_add_for_ring(m->step->out, kind);

	ch->rev = m->step->rev;
	ch->node = p->sides[side].ino;
	ch->dir = p->sides[side].dir;
	dir_set_name(ch->name, p->name);
	move_attr(m, ch->node, &ch->old, &ch->attr);
	if (!shadow_keeps_node(p))
		move_attr(m, ch->dir, &ch->dir_old, &ch->dir_attr);
	return ch;
}

/* A returning node keeps `old', because the kernel may still know it. */
static void
show_path(const struct shadow_move *m, const struct shadow_path *p)
{
	const uint32_t mode = p->sides[m->to].mode;
	struct change *ch = add_path_change(m, S_ISDIR(mode) ? CHANGE_MKDIR :
	    S_ISLNK(mode) ? CHANGE_SYMLINK : CHANGE_CREATE, p, m->to);

	if (m->to == SHADOW_NEW) {
		ch->old = (struct attr){0};
	} else if (S_ISDIR(mode)) {
		*ch = (struct change){.kind = CHANGE_RENAME, .rev = ch->rev, .node = ch->node,
		    .old = ch->old, .attr = ch->attr, .dir = SHADOW_HIDDEN, .dir2 = ch->dir,
		    .dir2_old = ch->dir_old, .dir2_attr = ch->dir_attr};
		(void)shadow_hidden_name(ch->node, ch->name);
		dir_set_name(ch->name2, p->name);
	}
}

static void
hide_path(const struct shadow_move *m, const struct shadow_path *p)
{
	const bool is_dir = S_ISDIR(p->sides[m->from].mode);
	struct change *ch = add_path_change(m, is_dir ? CHANGE_RMDIR : CHANGE_UNLINK, p, m->from);

	if (m->from == SHADOW_NEW) {
		ch->attr.nlink = 0;
		retain_content(m->step, &ch->old, m->from);
	} else if (is_dir) {
		ch->kind = CHANGE_RENAME;
		ch->dir2 = SHADOW_HIDDEN;
		(void)shadow_hidden_name(ch->node, ch->name2);
	}
}

static void
edit_path(const struct shadow_move *m, const struct shadow_path *p)
{
	struct attr old, now;

	move_attr(m, p->sides[m->to].ino, &old, &now);
	if (S_ISREG(old.mode) && old.rev != now.rev) {
		retain_content(m->step, &old, m->from);
		(void)add_path_change(m, CHANGE_CONTENT, p, m->to);
	}
	if (old.mode != now.mode)
		(void)add_path_change(m, CHANGE_ATTR, p, m->to);
}

static enum move_phase
phase_of(const struct shadow_move *m, const struct shadow_path *p)
{
	if (shadow_keeps_node(p))
		return PHASE_EDIT;
	if (p->sides[m->from].ino == 0)
		return PHASE_ADD;
	return p->sides[m->to].ino == 0 ? PHASE_DELETE : PHASE_REPLACE;
}

/* A directory that comes or goes takes the paths below it along.  Returns the index after them. */
static unsigned
subtree_end(const struct shadow_move *m, unsigned top)
{
	unsigned end = top + 1;

	while (end < m->n_paths &&
	    m->paths[end].sides[SHADOW_OLD].dir != m->paths[end].sides[SHADOW_NEW].dir)
		end++;
	return end;
}

static void
move_subtree(const struct shadow_move *m, unsigned top, unsigned end)
{
	if (shadow_keeps_node(&m->paths[top])) {
		edit_path(m, &m->paths[top]);
		return;
	}
	for (unsigned i = end; i-- > top;) {
		if (m->paths[i].sides[m->from].ino != 0)
			hide_path(m, &m->paths[i]);
	}
	for (unsigned i = top; i < end; i++) {
		if (m->paths[i].sides[m->to].ino != 0)
			show_path(m, &m->paths[i]);
	}
}

static void
move_hosts(struct machine_step *s, uint64_t id, enum shadow_side from, enum shadow_side to)
{
	struct shadow_move m = {.step = s, .from = from, .to = to};

	while (m.n_paths < LIMIT_ROLLOUT_FILES &&
	    shadow_path_get(s->txn, id, m.n_paths, &m.paths[m.n_paths]))
		m.n_paths++;
	for (enum move_phase phase = PHASE_ADD; phase < N_PHASES; phase++) {
		for (unsigned top = 0; top < m.n_paths; top = subtree_end(&m, top)) {
			if (phase_of(&m, &m.paths[top]) == phase)
				move_subtree(&m, top, subtree_end(&m, top));
		}
	}
}

void
shadow_reach(struct machine_step *s, uint64_t id)
{
	move_hosts(s, id, SHADOW_OLD, SHADOW_NEW);
}

void
shadow_roll_back(struct machine_step *s, uint64_t id)
{
	move_hosts(s, id, SHADOW_NEW, SHADOW_OLD);
	shadow_del(s->txn, id);
}

/* The node dies, unless the caller finds it in the tree after the commit. */
static void
release_node(struct machine_step *s, uint64_t id, uint64_t ino)
{
	struct change *ch = outcome_add_for_ring(s->out, CHANGE_ATTR);

	ch->rev = s->rev;
	ch->node = ino;
	ch->old = ch->attr = attr_on_side(s->txn, ino, SHADOW_NEW);
	ch->attr.attr_rev = s->rev;
	ch->attr.nlink = 0;
	tree_view_as(s->txn, SHADOW_ANY_HOST);
	step_name_of(s, ino, ch);
	store_see(s->txn, NULL, 0);
	if (ch->dir == SHADOW_HIDDEN)
		ch->kind = CHANGE_RMDIR;
	if (ch->old.rev == id)
		retain_content(s, &ch->old, SHADOW_NEW);
}

void
shadow_release(struct machine_step *s, uint64_t id, bool is_rehearsal, struct buf *ret_items)
{
	const struct slice items = shadow_items(s->txn, id);

	assert(ret_items->len == 0);
	buf_raw(ret_items, items.ptr, items.len);
	if (buf_error(ret_items) != 0)
		abort(); /* an outcome that depended on free memory would differ between hosts */
	for (uint64_t ino = 0; !is_rehearsal && (ino = shadow_held_next(s->txn, ino)) != 0;) {
		if (shadow_holder(s->txn, ino) == id)
			release_node(s, id, ino);
	}
	shadow_del(s->txn, id);
}
