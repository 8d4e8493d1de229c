/*
 * trial.c: an apply that keeps its way back, until it is confirmed or its time is over.
 *
 * Change and deadline are one command, so that nobody can be cut off between the two.
 */
#include "config.h"

#include "machine/trial.h"

#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "hosts/history.h"
#include "machine/rules.h"
#include "past/reinstated.h"
#include "tree/name_map.h"
#include "tree/permission.h"

/* One that is being made. */
struct trying {
	struct machine_step *step;
	struct tree_trial trial;
	struct slice *paths; /* owned; each once, in the command's data */
	uint64_t bytes;	     /* that are kept for it */
	struct buf room;
};

void
trial_look(struct machine_step *s, struct slice path, struct trial_spot *ret)
{
	struct attr a = {.ino = TREE_ROOT, .mode = S_IFDIR};

	do {
		ret->dir = S_ISDIR(a.mode) ? a.ino : 0;
		ret->name = path_next(&path);
		if (ret->dir == 0 || !tree_lookup(s->txn, ret->dir, ret->name, &a))
			a = (struct attr){0};
	} while (path.len != 0);
	ret->attr = a;
}

static struct trial_node
trial_node_of(const struct attr *a)
{
	return (struct trial_node){a->ino, a->mode, a->uid, a->gid};
}

/* ---- its beginning ---- */

static bool
is_open_trial(struct machine_step *s, uint64_t rev)
{
	struct tree_trial t;

	return tree_trial_get(s->txn, rev, &t) && t.state == TRIAL_OPEN;
}

/* Of a second trial the way back would lead to the first, which nobody has confirmed. */
bool
trial_covers(struct machine_step *s, const struct trial_spot *at)
{
	struct attr original = at->attr;
	const struct attr *a = &original;

	if (step_level(s, LEVEL_REINSTATE))
		(void)past_original(s->txn, at->dir, at->name, &original);
	return (at->dir != 0 && is_open_trial(s, tree_name_rev(s->txn, at->dir, at->name))) ||
	    (a->ino != 0 && !S_ISDIR(a->mode) &&
	    (is_open_trial(s, a->rev) || is_open_trial(s, a->attr_rev)));
}

static int
refuse_mortal(struct machine_step *s, const struct attr *a)
{
	struct tree_life life;

	if (a->ino == 0 || !tree_life_get(s->txn, a->ino, &life))
		return 0;
	s->changed = false; /* it is undone */
	return step_refuse(s, -EBUSY,
	    "a change with timed rollback cannot include ephemeral or TTL files");
}

static struct slice
encode_xattrs(struct machine_step *s, uint64_t ino, struct buf *b)
{
	struct slice name = SLICE_EMPTY, value;
	uint8_t copy[LIMIT_XATTR_NAME];

	buf_reset(b);
	while (ino != 0 && tree_xattr_next(s->txn, ino, name, &name, &value)) {
		buf_slice16(b, name);
		buf_slice16(b, value);
		name = slice_copy(copy, name);
	}
	if (buf_error(b) != 0)
		abort(); /* no memory is our end, never an outcome: hosts would differ */
	return buf_slice(b);
}

static int
keep_old_path(struct trying *t, struct slice path)
{
	struct machine_step *s = t->step;
	struct trial_path p = {.path = path};
	struct trial_spot at;

	trial_look(s, path, &at);
	if (trial_covers(s, &at))
		return step_refuse(s, -EBUSY, TRIAL_PENDING);
	p.dir = at.dir;
	p.was = trial_node_of(&at.attr);
	p.xattrs = encode_xattrs(s, at.attr.ino, &t->room);
	if (at.attr.ino != 0 && !S_ISDIR(at.attr.mode))
		p.content = tree_content(s->txn, at.attr.ino);
	t->bytes += path.len + p.content.len + p.xattrs.len;
	if (t->bytes > LIMIT_TRIAL_BYTES)
		return step_refuse(s, -E2BIG,
		    "the change is too large for a timed rollback; split it into smaller parts");
	tree_trial_path_put(s->txn, s->rev, t->trial.n_paths, &p);
	t->paths[t->trial.n_paths++] = path;
	return refuse_mortal(s, &at.attr);
}

static int
keep_old_paths(struct trying *t)
{
	struct apply_item item;
	struct reader r;
	struct name_map seen = {0};
	uint32_t n = 0;
	int err = 0;

	/* One with more items is refused as any apply. */
	reader_init(&r, t->step->c->data);
	while (err == 0 && n++ < LIMIT_BATCHED && apply_next(&r, &item) > 0) {
		if (name_map_find(&seen, 0, item.path) != NULL)
			continue;
		name_map_put(&seen, 0, item.path, t);
		err = keep_old_path(t, item.path);
	}
	name_map_fini(&seen);
	return err;
}

static int
note_new_paths(struct trying *t)
{
	struct machine_step *s = t->step;
	struct trial_spot at;
	struct trial_path p;
	int err = 0;

	for (uint32_t n = 0; err == 0 && tree_trial_path_get(s->txn, s->rev, n, &t->room, &p);
	    n++) {
		trial_look(s, p.path, &at);
		p.made = trial_node_of(&at.attr);
		tree_trial_path_put(s->txn, s->rev, n, &p);
		if (step_level(s, LEVEL_TRIAL_CONTENT) && at.attr.ino != 0 &&
		    !S_ISDIR(at.attr.mode))
			tree_trial_content_put(s->txn, s->rev, n, at.attr.ino);
		err = refuse_mortal(s, &at.attr);
	}
	return err;
}

/* The deepest node that is there, and on the way to all paths. */
static uint64_t
common_node(const struct trying *t)
{
	struct slice first = t->paths[0], rest = first;
	uint64_t node = TREE_ROOT, next;

	while (rest.len != 0) {
		struct slice name = path_next(&rest);
		size_t len = (size_t)((const char *)name.ptr - (const char *)first.ptr) + name.len;

		for (uint32_t i = 1; i < t->trial.n_paths; i++) {
			const char *other = t->paths[i].ptr;

			if (t->paths[i].len < len || memcmp(other, first.ptr, len) != 0 ||
			    (t->paths[i].len > len && other[len] != '/'))
				return node;
		}
		next = tree_name_ino(t->step->txn, node, name);
		if (next == 0)
			break;
		node = next;
	}
	return node;
}

/* Those that have ended make room, the oldest first. */
static int
make_room_for_trial(struct machine_step *s)
{
	struct tree_trial t = {0};
	unsigned n_open = 0, n_ended = 0;

	while (tree_trial_next(s->txn, t.rev, &t))
		++*(t.state == TRIAL_OPEN ? &n_open : &n_ended);
	if (n_open >= LIMIT_TRIALS / (s->c->stamp.privileged ? 1 : 2))
		return step_refuse(s, -ENOSPC,
		    "too many changes have a rollback pending; run 'gov status' to list them");
	for (t.rev = 0; n_ended > LIMIT_TRIALS && tree_trial_next(s->txn, t.rev, &t);) {
		if (t.state != TRIAL_OPEN) {
			tree_trial_del(s->txn, t.rev);
			n_ended--;
		}
	}
	return 0;
}

static void
drop_paths(struct machine_step *s, const struct tree_trial *t)
{
	for (uint32_t n = 0; n < t->n_paths; n++)
		tree_trial_path_del(s->txn, t->rev, n);
}

int
trial_begin(struct machine_step *s)
{
	const struct command *c = s->c;
	struct trying t = {.step = s, .trial = {.rev = s->rev, .state = TRIAL_OPEN,
	    .temporary = (c->flags & TRIAL_TEMPORARY) != 0,
	    .until_ns = s->lived_ns + c->size * UINT64_C(1000000000),
	    .spare = c->ino + LIMIT_BATCHED, .host = c->stamp.host, .uid = c->stamp.uid}};
	int err;

	if (!step_level(s, LEVEL_TRIAL) || c->ino <= s->range ||
	    c->ino - s->range > UINT32_MAX - 2 * LIMIT_BATCHED)
		return -EINVAL;
	t.paths = calloc(LIMIT_BATCHED, sizeof(*t.paths));
	if (t.paths == NULL)
		abort();
	buf_init(&t.room, SIZE_MAX);
	err = make_room_for_trial(s);
	if (err == 0)
		err = keep_old_paths(&t);
	if (err == 0)
		err = step_batch(s);
	if (err == 0)
		err = note_new_paths(&t);
	if (err == 0 && s->changed) {
		t.trial.node = common_node(&t);
		step_person(s, t.trial.by);
		tree_trial_put(s->txn, &t.trial);
	} else if (err == 0) {
		drop_paths(s, &t.trial);
	}
	buf_fini(&t.room);
	free(t.paths);
	return err;
}

/* ---- its end ---- */

/* Could the caller have made the change to that path? */
static bool
may_change_path(struct machine_step *s, const struct trial_path *p, struct buf *scratch)
{
	const struct stamp *st = &s->c->stamp;
	struct slice rest = p->path;
	struct attr dir = {0}, a;
	bool exists = tree_node_get(s->txn, TREE_ROOT, &a);

	while (exists && rest.len != 0 && S_ISDIR(a.mode)) {
		dir = a;
		if (tree_access(s->txn, &dir, st, X_OK) != 0)
			return false;
		exists = tree_lookup(s->txn, dir.ino, path_next(&rest), &a);
	}
	if (!exists || p->was.ino != p->made.ino)
		return tree_access(s->txn, &dir, st, W_OK) == 0 &&
		    (!(dir.mode & S_ISVTX) || step_owner(st, &dir));
	if (p->was.uid != p->made.uid)
		return false;
	if (p->was.mode != p->made.mode || p->was.gid != p->made.gid ||
	    !slice_eq(p->xattrs, encode_xattrs(s, a.ino, scratch)))
		return step_owner(st, &a);
	return tree_access(s->txn, &a, st, W_OK) == 0;
}

/* A temporary change asks for no confirmation, and may have been approved only as temporary. */
static bool
is_teammate(struct machine_step *s, const struct tree_trial *t)
{
	bool may = step_level(s, LEVEL_TEAM_CONFIRM) && !t->temporary;
	struct buf stored, scratch;
	struct trial_path p;

	buf_init(&stored, SIZE_MAX);
	buf_init(&scratch, SIZE_MAX);
	for (uint32_t n = 0; may && tree_trial_path_get(s->txn, t->rev, n, &stored, &p); n++)
		may = may_change_path(s, &p, &scratch) &&
		    !(step_level(s, LEVEL_RULED_HISTORY) && rules_protect_path(s, p.path));
	buf_fini(&scratch);
	buf_fini(&stored);
	return may;
}

/* A host that may change only some places ends those that were made there. */
static bool
may_end_trial(struct machine_step *s, const struct tree_trial *t)
{
	const struct stamp *st = &s->c->stamp;
	struct slice places;

	return (st->privileged || st->uid == t->uid || is_teammate(s, t)) &&
	    (st->host == t->host || !tree_allowed_get(s->txn, st->host, &places));
}

/* In the log of the cluster's hosts, for there may be no revision to say it. */
static void
finish_trial(struct machine_step *s, struct tree_trial *t, enum trial_state state)
{
	char by[LIMIT_USER + 1], kept[HISTORY_WHAT / 2], what[HISTORY_WHAT];
	unsigned n_kept = state == TRIAL_WITHDRAWN ? withdraw(s, t, kept, sizeof(kept)) : 0;
	int len;

	step_person(s, by);
	if (s->c->kind == COMMAND_confirm)
		len = snprintf(what, sizeof(what), "%s has %s revision %" PRIu64, by,
		    state == TRIAL_CONFIRMED ? "confirmed" : "taken back", t->rev);
	else
		len = snprintf(what, sizeof(what), "revision %" PRIu64 " is taken back: %s", t->rev,
		    t->temporary ? "its time is over" : "nobody has confirmed it");
	if (n_kept != 0)
		snprintf(what + len, sizeof(what) - (size_t)len,
		    "; %u changed since, and kept: %s", n_kept, kept);
	if (n_kept != 0 && step_level(s, LEVEL_TRIAL_CONTENT))
		tree_trial_shortfall_put(s->txn,
		    &(const struct trial_shortfall){t->rev, s->now_ns, n_kept});
	history_add(s->txn, s->now_ns, &s->c->stamp, "", what);
	s->message = strdup(what);
	if (s->message == NULL)
		abort();
	drop_paths(s, t);
	t->state = state;
	tree_trial_put(s->txn, t);
}

int
trial_end(struct machine_step *s)
{
	const struct command *c = s->c;
	enum trial_state state = c->kind == COMMAND_withdraw || (c->flags & CONFIRM_NOT) ?
	    TRIAL_WITHDRAWN : TRIAL_CONFIRMED;
	struct tree_trial t;

	if (!tree_trial_get(s->txn, c->expect, &t))
		return step_refuse(s, -ENOENT, "that revision is not waiting for confirmation; run "
		    "'gov status' to list the pending changes");
	if (c->kind == COMMAND_withdraw && s->lived_ns < t.until_ns)
		return 0;
	if (c->kind == COMMAND_confirm && !may_end_trial(s, &t))
		return step_refuse(s, -EPERM, "only root, the author or (except with --for) a user "
		    "who may change all its files now, without approval, can confirm or undo a "
		    "change; a restricted host can do so only for its own changes");
	if (t.state == TRIAL_OPEN)
		finish_trial(s, &t, state);
	return t.state == state ? 0 : step_refuse(s, -ESTALE, t.state == TRIAL_CONFIRMED ?
	    "the change is already confirmed; use 'gov restore' to roll it back" :
	    "too late: the rollback has already run, except on files that had changed again; apply "
	    "the change again if you still need it");
}
