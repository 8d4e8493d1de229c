/*
 * cycle.c: EDEADLK, for byte ranges.
 *
 * An owner waits for each holder and each earlier waiter that stands against a
 * waiting range of his.  From whoever would block the new one, the walk goes
 * along those edges; if it comes back to its owner, he would wait for himself.
 * A deadlock is only what remains without the earlier waiters: they can be
 * passed.
 */
#include "config.h"

#include <stdlib.h>

#include "machine/lock.h"

struct waiter {
	uint64_t node;
	struct tree_lock lock;
	bool seen; /* is in the walk */
};

struct cycle_walk {
	struct waiter *waiters; /* of byte ranges, in the whole tree; by owner */
	unsigned n, cap;
	unsigned *todo;		/* indexes, in the order they were reached */
	unsigned n_todo;
	const struct tree_lock *want;
	bool holders;		/* nobody waits for who waits himself */
};

static bool is_waiting(struct machine_step *, const struct lockset *,
    const struct tree_lock *owner);
static void collect_waiters(struct machine_step *, struct cycle_walk *);
static int by_owner(const void *, const void *);
static bool reach_blockers(struct cycle_walk *, const struct lockset *,
    const struct tree_lock *blocked);

bool
lock_cycle(struct machine_step *s, const struct lockset *set,
    const struct tree_lock *want, bool holders)
{
	struct cycle_walk w = {.want = want, .holders = holders};
	const struct lockset *at;
	struct lockset other = {0};
	bool cycle;

	/* Mostly it is one holder, who waits for nobody. */
	if (holders && set->n_held == 1 && !is_waiting(s, set, &set->locks[0]))
		return false;
	collect_waiters(s, &w);
	cycle = reach_blockers(&w, set, want);
	for (unsigned i = 0; !cycle && i < w.n_todo &&
	    i < LIMIT_DEADLOCK_WALK; i++) {
		const struct waiter *next = &w.waiters[w.todo[i]];

		at = next->node == set->node ? set : &other;
		if (at->node != next->node) {
			lockset_close(s, &other);
			lockset_open(s, next->node, &other);
		}
		cycle = reach_blockers(&w, at, &next->lock);
	}
	lockset_close(s, &other);
	free(w.waiters);
	free(w.todo);
	return cycle;
}

static bool
is_waiting(struct machine_step *s, const struct lockset *set, const struct tree_lock *owner)
{
	uint64_t node = 0, ordinal = 0;
	struct tree_lock l;

	for (unsigned i = set->n_held; i < set->n; i++)
		if (tree_locks_same_owner(&set->locks[i], owner))
			return true;
	while (tree_lock_waiter_next(s->txn, node, ordinal, &node, &l)) {
		if (node != set->node && tree_locks_same_owner(&l, owner))
			return true;
		ordinal = node == set->node ? UINT64_MAX : l.ordinal;
	}
	return false;
}

static void
collect_waiters(struct machine_step *s, struct cycle_walk *w)
{
	uint64_t node = 0, ordinal = 0;
	struct tree_lock l;

	while (tree_lock_waiter_next(s->txn, node, ordinal, &node, &l)) {
		ordinal = l.ordinal;
		if (l.is_flock)
			continue;
		if (w->n == w->cap) {
			w->cap = w->cap != 0 ? 2 * w->cap : 16;
			w->waiters = reallocarray(w->waiters, w->cap,
			    sizeof(w->waiters[0]));
			if (w->waiters == NULL)
				abort();
		}
		w->waiters[w->n++] = (struct waiter){.node = node, .lock = l};
	}
	if (w->n != 0)
		qsort(w->waiters, w->n, sizeof(w->waiters[0]), by_owner);
	w->todo = calloc(w->n + 1, sizeof(w->todo[0]));
	if (w->todo == NULL)
		abort();
}

/* Of one owner as they came: no two are equal, so there is one order. */
static int
by_owner(const void *a, const void *b)
{
	const struct tree_lock *x = &((const struct waiter *)a)->lock;
	const struct tree_lock *y = &((const struct waiter *)b)->lock;

	if (x->session != y->session)
		return x->session < y->session ? -1 : 1;
	if (x->owner != y->owner)
		return x->owner < y->owner ? -1 : 1;
	return x->ordinal < y->ordinal ? -1 : x->ordinal > y->ordinal;
}

/* Where an owner's waits begin, if there are any. */
static unsigned
first_of(const struct cycle_walk *w, const struct tree_lock *owner)
{
	struct waiter key = {.lock = *owner};
	unsigned low = 0, high = w->n, middle;

	key.lock.ordinal = 0;
	while (low < high) {
		middle = low + (high - low) / 2;
		if (by_owner(&w->waiters[middle], &key) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Goes on to the waits of whoever blocks; true: one of them is the asker. */
static bool
reach_blockers(struct cycle_walk *w, const struct lockset *set,
    const struct tree_lock *blocked)
{
	for (unsigned i = 0; i < set->n; i++) {
		const struct tree_lock *l = &set->locks[i];

		if ((w->holders && l->waits) ||
		    !lockset_blocks(set, l, blocked))
			continue;
		if (tree_locks_same_owner(l, w->want))
			return true;
		/* All of an owner's waits are reached at once. */
		for (unsigned k = first_of(w, l); k < w->n &&
		    !w->waiters[k].seen &&
		    tree_locks_same_owner(&w->waiters[k].lock, l); k++) {
			w->waiters[k].seen = true;
			w->todo[w->n_todo++] = k;
		}
	}
	return false;
}
