/*
 * life.c: files that live as long as what they stand for.
 *
 * A life is inherited from the directory or set as the xattr gov.lifetime.  It
 * ends by a command: the leader's expire, the owner's reap, the end of the
 * session.  What still has a lock, or names in it, is doomed instead: it goes
 * with the last of them.  Names that go this way are told as changes `aside`.
 */
#include "config.h"

#include "machine/life.h"

#include <sys/stat.h>

#include <errno.h>
#include <string.h>

#include "tree/freezes.h"
#include "tree/permission.h"

/* A rename between two directories. */
struct life_move {
	uint64_t to;
	bool source_needs_claim; /* session_needs_claim() of the directory that it leaves */
};

static bool session_needs_claim(struct machine_step *, uint64_t dir);
static bool is_another_place(struct machine_step *, uint64_t from, uint64_t to);
static bool takes_place(struct machine_step *, const struct life_move *, uint64_t ino,
    uint64_t from);
static void inherit_anew(struct machine_step *, const struct life_move *, const struct attr *node,
    uint64_t from, bool claims);
static bool is_locked(struct machine_step *, uint64_t ino);
static void doom_node(struct machine_step *, uint64_t ino, const struct tree_life *);
static void remove_names(struct machine_step *, uint64_t ino);
static void remove_one_name(struct machine_step *, uint64_t dir, struct slice name,
    const struct attr *old);
static void end_nodes(struct machine_step *, uint64_t session);
static void end_names(struct machine_step *, uint64_t session);
static bool parse_lifetime(const struct machine_step *, struct slice text, struct tree_life *ret);
static bool same_life(const struct tree_life *, const struct tree_life *);

int
life_room(struct machine_step *s, enum life_kind kind)
{
	if (kind >= LIFE_SESSION && tree_life_count(s->txn,
	    s->c->stamp.session) >= LIMIT_SESSION_NODES)
		return step_refuse(s, -EDQUOT,
		    "this host has reached its limit of ephemeral files; remove some before "
		    "creating more");
	return 0;
}

void
life_inherit(struct machine_step *s, const struct attr *dir, const struct attr *node,
    bool claims)
{
	const struct stamp *st = &s->c->stamp;
	struct tree_life life, own = {0};

	if (!tree_life_get(s->txn, dir->ino, &life))
		return;
	own.kind = life.kind;
	own.ttl_ms = life.ttl_ms;
	if (life.kind == LIFE_SESSION && !claims && session_needs_claim(s, dir->ino))
		return;
	/* No handle ever holds a link. */
	if (life.kind == LIFE_OPEN && S_ISLNK(node->mode))
		own.kind = LIFE_SESSION;
	if (life.kind == LIFE_SESSION ||
	    (life.kind != LIFE_TTL && !S_ISDIR(node->mode))) {
		own.session = st->session;
		own.host = st->host;
	}
	tree_life_put(s->txn, node->ino, &own);
}

int
life_may_move(struct machine_step *s, const struct attr *node, uint64_t from,
    uint64_t to)
{
	struct life_move move = {.to = to};
	struct tree_life life = {0};

	if (!step_level(s, 2) || !is_another_place(s, from, to))
		return 0;
	move.source_needs_claim = session_needs_claim(s, from);
	if (!takes_place(s, &move, node->ino, from))
		return 0;
	if (S_ISDIR(node->mode) &&
	    step_count_below(s, node->ino, LIMIT_MOVED_LIVES) >= LIMIT_MOVED_LIVES)
		return step_refuse(s, -EXDEV, "the destination has a different gov.lifetime, and "
		    "the directory has too many files to convert in one commit; copy it instead");
	(void)tree_life_get(s->txn, to, &life);
	return life_room(s, life.kind);
}

void
life_moved(struct machine_step *s, const struct attr *node, uint64_t from, uint64_t to)
{
	if (step_level(s, 2) && is_another_place(s, from, to))
		inherit_anew(s, &(const struct life_move){to, session_needs_claim(s, from)}, node,
		    from, true);
}

/*
 * Below /locks, only a name that is itself a lock ends with the session.  A file that flock(1)
 * creates there is shared by all hosts, so it must not belong to the first one.  Before
 * LEVEL_INHERIT_SESSION, this rule applied to every directory.
 */
static bool
session_needs_claim(struct machine_step *s, uint64_t dir)
{
	return !step_level(s, LEVEL_INHERIT_SESSION) || life_is_below_locks(s->txn, dir);
}

bool
life_is_below_locks(struct store_txn *txn, uint64_t dir)
{
	return tree_is_ancestor(txn, tree_name_ino(txn, TREE_ROOT, slice_str("locks")), dir);
}

/* Does a file made in one directory live otherwise than one made in the other? */
static bool
is_another_place(struct machine_step *s, uint64_t from, uint64_t to)
{
	struct tree_life a = {0}, b = {0};

	(void)tree_life_get(s->txn, from, &a);
	(void)tree_life_get(s->txn, to, &b);
	if (from == to)
		return false;
	if (a.kind == LIFE_SESSION && b.kind == LIFE_SESSION)
		return session_needs_claim(s, from) && !session_needs_claim(s, to);
	return a.kind != b.kind || a.ttl_ms != b.ttl_ms;
}

/*
 * Not where somebody has said how long this very node lives: `forever` leaves no
 * trace but that it lacks what its directory gives.  Where `session` is given only to
 * names that were claimed, lacking it says nothing.
 */
static bool
takes_place(struct machine_step *s, const struct life_move *move, uint64_t ino, uint64_t from)
{
	struct tree_life own, there;

	if (tree_life_get(s->txn, ino, &own))
		return !own.set && !own.doomed;
	return !tree_life_get(s->txn, from, &there) ||
	    (there.kind == LIFE_SESSION && move->source_needs_claim);
}

/* The new place gives what it gives to a file that is made there; an `open` or
 * `process` file needs a holder, which what has moved has not, so it stays as
 * long as the host's session. */
static void
inherit_anew(struct machine_step *s, const struct life_move *move, const struct attr *node,
    uint64_t from, bool claims)
{
	struct tree_life was = {0}, now = {0};
	struct attr dir = {.ino = move->to}, a;
	struct slice name = SLICE_EMPTY;
	char copy[LIMIT_NAME];
	struct tree_name n;

	if (!takes_place(s, move, node->ino, from))
		return;
	/* Those below first: they are compared with what it gave them. */
	while (S_ISDIR(node->mode) &&
	    tree_name_next(s->txn, node->ino, name, &name, &n)) {
		name = slice_copy(copy, name);
		if (tree_node_get(s->txn, n.ino, &a))
			inherit_anew(s, move, &a, node->ino, false);
	}
	(void)tree_life_get(s->txn, node->ino, &was);
	tree_life_del(s->txn, node->ino);
	life_inherit(s, &dir, node, claims);
	if (tree_life_get(s->txn, node->ino, &now) && now.kind >= LIFE_OPEN &&
	    !S_ISDIR(node->mode)) {
		now.kind = LIFE_SESSION;
		tree_life_put(s->txn, node->ino, &now);
	}
	if (claims || same_life(&was, &now))
		return; /* the move itself tells of the one that moved */
	a = *node;
	attr_commit(s, node, &a)->aside = true;
}

void
life_linked(struct machine_step *s, uint64_t dir, struct slice name)
{
	struct tree_life life;

	if (tree_life_get(s->txn, dir, &life) && life.kind == LIFE_SESSION)
		tree_name_life_put(s->txn, dir, name, s->c->stamp.session);
}

/* Refused only where the leader is to ask again: what else stands in the way
 * is a change, which begins another ttl. */
int
life_expire(struct machine_step *s)
{
	const struct command *c = s->c;
	struct tree_life life;
	struct attr a;

	if (!tree_node_get(s->txn, c->node, &a) || S_ISDIR(a.mode) ||
	    !tree_life_get(s->txn, c->node, &life) || life.kind != LIFE_TTL ||
	    a.attr_rev != c->expect)
		return 0;
	if (is_locked(s, c->node))
		return step_refuse(s, -EBUSY, "the file cannot expire while it is locked");
	remove_names(s, c->node);
	return 0;
}

int
life_reap(struct machine_step *s)
{
	const struct command *c = s->c;
	struct tree_life life;

	if (!tree_life_get(s->txn, c->node, &life) || life.session == 0)
		return 0;
	if (life.session != c->stamp.session)
		return step_refuse(s, -EPERM, "the ephemeral file belongs to another session; "
		    "change it on the host that created it");
	doom_node(s, c->node, &life);
	return 0;
}

bool
life_is_foreign_lock_file(struct store_txn *txn, uint64_t ino, uint64_t host)
{
	struct tree_life life;
	struct slice name;
	uint64_t dir;

	if (!tree_life_get(txn, ino, &life) || life.kind != LIFE_SESSION)
		return false;
	if (life.set || life.host == host)
		return false;
	return tree_backlink_next(txn, ino, 0, SLICE_EMPTY, &dir, &name) &&
	    life_is_below_locks(txn, dir);
}

/*
 * An exclusive lock request from another host shows that the lock is not the file's existence.
 * If the file ended with its creator, a standby would lock the deleted file, and the next program
 * a new one.  A user who may only read the file must not make a pid file permanent.
 */
int
life_keep_lock_file(struct machine_step *s)
{
	const struct command *c = s->c;
	struct tree_freeze freeze;
	struct attr old, now;

	if (!step_level(s, LEVEL_LOCK_FILE))
		return -EOPNOTSUPP;
	if (!tree_node_get(s->txn, c->node, &old) || !S_ISREG(old.mode))
		return 0;
	if (!life_is_foreign_lock_file(s->txn, old.ino, c->stamp.host) ||
	    tree_access(s->txn, &old, &c->stamp, W_OK) != 0)
		return 0;
	if (tree_frozen(s->txn, old.ino, s->now_ns, &freeze))
		return 0; /* F9 */
	tree_life_del(s->txn, old.ino);
	now = old;
	attr_commit(s, &old, &now);
	return 0;
}

void
life_session_end(struct machine_step *s, uint64_t session)
{
	end_names(s, session);
	end_nodes(s, session);
}

void
life_end_with(struct machine_step *s, uint64_t node)
{
	uint64_t ino;

	while ((ino = tree_life_with_first(s->txn, node)) != 0)
		remove_names(s, ino);
}

void
life_let_go(struct machine_step *s, uint64_t node)
{
	struct tree_life life;

	if (tree_life_get(s->txn, node, &life) && life.doomed)
		doom_node(s, node, &life);
}

int
life_set(struct machine_step *s, const struct attr *old)
{
	const struct command *c = s->c;
	struct tree_life was = {0}, life = {0};
	struct attr now = *old;
	bool exists;
	int err;

	if (c->kind == COMMAND_setxattr && !parse_lifetime(s, c->data, &life))
		return step_refuse(s, -EINVAL, "gov.lifetime must be forever, session, open, "
		    "process or ttl=DURATION (100ms to 365d)");
	if (life_is_others(s, old->ino))
		return step_refuse(s, -EPERM,
		    "the file is ephemeral and belongs to another host; change it on that host");
	life.set = life.kind != LIFE_FOREVER && step_level(s, 2);
	if (life.kind >= LIFE_SESSION && !S_ISDIR(old->mode)) {
		life.session = c->stamp.session;
		life.host = c->stamp.host;
	}
	exists = tree_life_get(s->txn, old->ino, &was);
	if (exists && (c->flags & XATTR_FLAG_CREATE))
		return step_refuse(s, -EEXIST, "the extended attribute already exists");
	if (!exists && (c->kind == COMMAND_removexattr ||
	    (c->flags & XATTR_FLAG_REPLACE)))
		return step_refuse(s, -ENODATA, "the extended attribute does not exist");
	if (same_life(&was, &life))
		return step_answer(s, old);
	err = life_room(s, life.kind);
	if (err != 0)
		return err;
	if (life.kind == LIFE_FOREVER)
		tree_life_del(s->txn, old->ino);
	else
		tree_life_put(s->txn, old->ino, &life);
	attr_commit(s, old, &now);
	return 0;
}

bool
life_is_others(struct machine_step *s, uint64_t ino)
{
	struct tree_life life;

	return tree_life_get(s->txn, ino, &life) && life.session != 0 &&
	    life.host != s->c->stamp.host;
}

static bool
is_locked(struct machine_step *s, uint64_t ino)
{
	struct tree_lock l;

	return tree_lock_next(s->txn, ino, 0, &l);
}

/* Its owner is gone: it goes now, or with what keeps it. */
static void
doom_node(struct machine_step *s, uint64_t ino, const struct tree_life *life)
{
	struct tree_life doomed = *life;
	struct attr a;

	if (!tree_node_get(s->txn, ino, &a))
		return;
	if (!is_locked(s, ino) &&
	    (!S_ISDIR(a.mode) || tree_dir_empty(s->txn, ino))) {
		remove_names(s, ino);
		return;
	}
	doomed.doomed = true;
	doomed.session = 0;
	tree_life_put(s->txn, ino, &doomed);
}

static void
remove_names(struct machine_step *s, uint64_t ino)
{
	uint8_t copy[LIMIT_NAME];
	struct slice name;
	struct attr a;
	uint64_t dir;

	while (tree_node_get(s->txn, ino, &a) &&
	    tree_backlink_next(s->txn, ino, 0, SLICE_EMPTY, &dir, &name))
		remove_one_name(s, dir, slice_copy(copy, name), &a);
}

static void
remove_one_name(struct machine_step *s, uint64_t dir_ino, struct slice name,
    const struct attr *old)
{
	bool is_dir = S_ISDIR(old->mode), aside = s->aside;
	struct attr dir, now = *old;

	if (!tree_node_get(s->txn, dir_ino, &dir))
		return;
	s->aside = true;
	now.nlink = is_dir ? 0 : now.nlink - 1;
	dir_take_name(s, &dir, name, old, &now,
	    is_dir ? CHANGE_RMDIR : CHANGE_UNLINK);
	life_let_go(s, dir_ino);
	s->aside = aside;
}

/* In the order of their numbers; a directory goes with the last in it. */
static void
end_nodes(struct machine_step *s, uint64_t session)
{
	struct tree_life life;
	uint64_t ino = 0;

	while (tree_life_next(s->txn, ino, &ino, &life)) {
		if (life.session == session)
			doom_node(s, ino, &life);
	}
}

/* A file that had no lifetime leaves history here, and only a revision records what it was. */
static void
doom_linked(struct machine_step *s, const struct attr *old)
{
	struct tree_life life, doomed = {.kind = LIFE_SESSION, .doomed = true};
	bool was_mortal = tree_life_get(s->txn, old->ino, &life);
	struct attr now = *old;

	tree_life_put(s->txn, old->ino, &doomed);
	if (!was_mortal && step_level(s, LEVEL_DOOM))
		attr_commit(s, old, &now)->aside = true;
}

/* A name of a link goes alone; the last one takes the node with it. */
static void
end_names(struct machine_step *s, uint64_t session)
{
	struct slice name = SLICE_EMPTY;
	uint8_t copy[LIMIT_NAME];
	uint64_t dir = 0, of;
	struct tree_name n;
	struct attr a;

	while (tree_name_life_next(s->txn, dir, name, &dir, &name, &of)) {
		name = slice_copy(copy, name);
		if (of != session ||
		    !tree_name_get(s->txn, dir, name, &n) ||
		    !tree_node_get(s->txn, n.ino, &a))
			continue;
		if (a.nlink == 1 && is_locked(s, n.ino)) {
			doom_linked(s, &a);
			tree_name_life_del(s->txn, dir, name);
		} else {
			remove_one_name(s, dir, name, &a);
		}
	}
}

static bool
parse_lifetime(const struct machine_step *s, struct slice text, struct tree_life *ret)
{
	static const struct {
		const char *name;
		enum life_kind kind;
	} words[] = {
		{"forever", LIFE_FOREVER}, {"session", LIFE_SESSION},
		{"open", LIFE_OPEN}, {"process", LIFE_PROCESS},
	};
	const size_t len = strlen("ttl=");
	uint64_t ms;

	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
		if (slice_eq(text, slice_str(words[i].name))) {
			*ret = (struct tree_life){.kind = words[i].kind};
			return true;
		}
	}
	if (!slice_begins(text, "ttl=") ||
	    !step_duration(s, slice_of((const char *)text.ptr + len,
	    text.len - len), &ms) ||
	    ms < LIMIT_TTL_MIN_MS || ms > LIMIT_TTL_MAX_MS)
		return false;
	*ret = (struct tree_life){.kind = LIFE_TTL, .ttl_ms = ms};
	return true;
}

static bool
same_life(const struct tree_life *a, const struct tree_life *b)
{
	return a->kind == b->kind && a->ttl_ms == b->ttl_ms &&
	    a->session == b->session && a->host == b->host &&
	    a->set == b->set && a->doomed == b->doomed;
}
