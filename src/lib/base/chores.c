/*
 * chores.c: see chores.h.
 *
 * They wait in one queue.  Who has had his turn goes to its end, with all that he has in it.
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
	assert(all->closed == NULL);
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
	struct chore *c = all->waiting;

	while (c != NULL && has_hand(all, c->uid))
		c = c->next;
	return c;
}

static void
chore_work(struct worker *w)
{
	struct chore_hand *h = container_of(w, struct chore_hand, worker);

	h->chore->work(h->chore);
}

static void
send_to_end(struct chores *all, uint32_t uid)
{
	struct chore **at = &all->waiting, *his = NULL, **his_end = &his, *c;

	while ((c = *at) != NULL) {
		if (c->uid == uid) {
			*at = c->next;
			*his_end = c;
			his_end = &c->next;
		} else {
			at = &c->next;
		}
	}
	*his_end = NULL;
	*at = his;
}

/* Who goes on asks for his next one in c->done(): others come first. */
static void
chore_done(struct worker *w)
{
	struct chore_hand *h = container_of(w, struct chore_hand, worker);
	struct chores *all = h->chores;
	struct chore *c = h->chore;

	h->chore = NULL;
	send_to_end(all, c->uid);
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
