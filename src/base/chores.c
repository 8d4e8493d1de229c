/*
 * chores.c: see chores.h.
 *
 * In each round every user has one: his first is of the next round, his second of the one
 * after that.  Who asks again at once, as who reads on does, is of the next one, too.
 */
#include "config.h"

#include "base/chores.h"

#include <assert.h>
#include <stdbool.h>
#include <utlist.h>

#include "base/container.h"

/* Beside what the daemon does for all: a machine that is busy has them wait. */
#define NICE 5

static void begin_next(struct chores *);
static struct chore *next_chore(struct chores *);
static void chore_work(struct worker *);
static void chore_done(struct worker *);
static void close_idle(struct chores *);
static void hand_closed(uv_handle_t *);

int
chores_open(struct chores *all, uv_loop_t *loop)
{
	struct chore_hand *h = all->hands;
	int err = 0;

	*all = (struct chores){0};
	for (; h < all->hands + LIMIT_CHORES && err == 0; h++) {
		h->chores = all;
		err = worker_open(&h->worker, loop, NICE);
		h->worker.back.data = all;
		all->n_hands += err == 0;
	}
	return all->n_hands > 0 ? 0 : err;
}

void
chores_add(struct chores *all, struct chore *c)
{
	const struct chore *other;

	assert(all->closed == NULL);
	c->round = all->round + 1;
	LL_FOREACH (all->waiting, other) {
		if (other->uid == c->uid && other->round >= c->round)
			c->round = other->round + 1;
	}
	LL_APPEND(all->waiting, c);
	begin_next(all);
}

static void
begin_next(struct chores *all)
{
	struct chore *c;

	for (unsigned i = 0; i < all->n_hands; i++) {
		struct chore_hand *h = &all->hands[i];

		if (h->chore != NULL || (c = next_chore(all)) == NULL)
			continue;
		LL_DELETE(all->waiting, c);
		if (c->round > all->round)
			all->round = c->round;
		h->chore = c;
		c->begin(c);
		worker_begin(&h->worker, chore_work, chore_done);
	}
}

static bool
has_hand(const struct chores *all, uint32_t uid)
{
	for (unsigned i = 0; i < all->n_hands; i++) {
		if (all->hands[i].chore != NULL && all->hands[i].chore->uid == uid)
			return true;
	}
	return false;
}

static struct chore *
next_chore(struct chores *all)
{
	struct chore *c, *best = NULL;

	LL_FOREACH (all->waiting, c) {
		if ((best == NULL || c->round < best->round) && !has_hand(all, c->uid))
			best = c;
	}
	return best;
}

static void
chore_work(struct worker *w)
{
	struct chore_hand *h = container_of(w, struct chore_hand, worker);

	h->chore->work(h->chore);
}

/* Rounds that have passed while he had a hand are not saved up. */
static void
forgo_rounds(struct chores *all, uint32_t uid)
{
	uint64_t round = all->round;
	struct chore *c;

	LL_FOREACH (all->waiting, c) {
		if (c->uid != uid)
			continue;
		if (c->round < round)
			c->round = round;
		round = c->round + 1;
	}
}

/* Who goes on asks for his next one in c->done(): others come first. */
static void
chore_done(struct worker *w)
{
	struct chore_hand *h = container_of(w, struct chore_hand, worker);
	struct chores *all = h->chores;
	struct chore *c = h->chore;

	h->chore = NULL;
	forgo_rounds(all, c->uid);
	begin_next(all);
	c->done(c);
	if (all->closed != NULL)
		close_idle(all);
}

void
chores_close(struct chores *all, void (*closed)(void *), void *arg)
{
	all->closed = closed;
	all->closed_arg = arg;
	close_idle(all);
}

static void
close_idle(struct chores *all)
{
	for (unsigned i = 0; i < all->n_hands; i++) {
		if (all->hands[i].chore != NULL)
			return;
	}
	assert(all->waiting == NULL);
	for (unsigned i = 0, n = all->n_hands; i < n; i++)
		worker_close(&all->hands[i].worker, hand_closed);
}

static void
hand_closed(uv_handle_t *h)
{
	struct chores *all = h->data;

	if (--all->n_hands == 0)
		all->closed(all->closed_arg);
}
