/*
 * chores.c: what users ask for is done in turns.
 */
#include "config.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/tap.h"
#include "base/chores.h"
#include "base/container.h"

enum { N_USERS = 5, MANY = 50, LONG = 20, ENDED = 1 << 8 };

struct asked {
	struct chore chore;
	int again; /* so often he asks anew, as soon as he has his answer */
	unsigned until; /* it lasts until so many are done */
};

static struct chores all;
static atomic_int busy[N_USERS], n_busy;
static atomic_bool crowded;
static unsigned events[8 * MANY], n_events; /* by user, ends with ENDED */
static atomic_uint n_done;
static bool another_is_long;

static void ask(unsigned uid, int again, unsigned until);

static void
begin(struct chore *c)
{
	events[n_events++] = c->uid;
}

static void
work(struct chore *c)
{
	if (atomic_fetch_add(&busy[c->uid], 1) != 0 ||
	    atomic_fetch_add(&n_busy, 1) >= LIMIT_CHORES)
		atomic_store(&crowded, true);
	do
		usleep(100);
	while (n_done < container_of(c, struct asked, chore)->until);
	atomic_fetch_sub(&n_busy, 1);
	atomic_fetch_sub(&busy[c->uid], 1);
}

static void
done(struct chore *c)
{
	struct asked *a = container_of(c, struct asked, chore);

	if (++n_done == LONG - 2 && another_is_long)
		ask(3, 0, 2 * MANY);
	events[n_events++] = c->uid | ENDED;
	if (a->again-- > 0)
		chores_add(&all, c);
	else
		free(a);
}

static void
ask(unsigned uid, int again, unsigned until)
{
	struct asked *a = calloc(1, sizeof *a);

	a->chore = (struct chore){.uid = uid, .begin = begin, .work = work, .done = done};
	a->again = again;
	a->until = until;
	chores_add(&all, &a->chore);
}

/* The most that are begun while that user has none under way, and wants one. */
static unsigned
longest_wait(unsigned uid)
{
	unsigned most = 0, since = 0, n_his = 0;

	for (unsigned i = 0; i < n_events; i++) {
		if (events[i] == uid) {
			most = since > most ? since : most;
			since = 0;
			n_his++;
		} else if (events[i] == (uid | ENDED)) {
			n_his--; /* perhaps when his next one has begun */
		} else if (n_his == 0 && (events[i] & ENDED) == 0) {
			since++;
		}
	}
	return most;
}

static void
closed(void *arg)
{
	*(bool *)arg = true;
}

int
main(void)
{
	bool is_closed = false;
	uv_loop_t loop;

	uv_loop_init(&loop);
	is_int(chores_open(&all, &loop), 0, "there are threads");
	for (unsigned i = 0; i < MANY; i++)
		ask(1, 0, 0);
	for (unsigned i = 0; i < MANY; i++)
		ask(2, 0, 0);
	ask(3, 0, 0);
	ask(4, MANY - 1, 0);
	uv_run(&loop, UV_RUN_DEFAULT);
	is_int(n_done, 3 * MANY + 1, "all is done");
	ok(!atomic_load(&crowded), "by a few threads, and for a user by one at a time");
	for (unsigned uid = 1; uid < N_USERS; uid++)
		ok(longest_wait(uid) <= 2 * (N_USERS - 1), "user %u waits for %u of others, "
		    "whoever asks for much", uid, longest_wait(uid));

	n_events = n_done = 0;
	another_is_long = true;
	for (unsigned i = 0; i < 2 * MANY; i++)
		ask(1 + i % 2, 0, i == 0 ? LONG - 1 : 0);
	uv_run(&loop, UV_RUN_DEFAULT);
	ok(longest_wait(2) <= 2 * (N_USERS - 1), "who has had a long one hasn't saved up turns "
	    "meanwhile: another waits for %u", longest_wait(2));
	chores_close(&all, closed, &is_closed);
	uv_run(&loop, UV_RUN_DEFAULT);
	ok(is_closed && uv_loop_close(&loop) == 0, "nothing is left behind");
	return done_testing();
}
