/*
 * loop.c: random numbers, simulated time, and the part of libuv that a mount uses.
 */
#include "config.h"

#include "world.h"

#include <assert.h>
#include <stdlib.h>

#include "base/container.h"

enum { MAX_EVENTS = 1 << 16, MAX_STEPS = 2000000 };

struct event {
	uint64_t at_ns, number;
	struct daemon *daemon; /* or NULL */
	void (*run)(void *);
	void *arg;
};

uint64_t now_ns = 100 * SECOND;
static uint64_t random_state, last_number;
static struct event heap[MAX_EVENTS];
static unsigned n_events;
static struct event current;

void
random_seed(uint64_t seed)
{
	random_state = seed * UINT64_C(0xd1342543de82ef95);
}

/* SplitMix64. */
uint64_t
random_below(uint64_t limit)
{
	uint64_t z = random_state += UINT64_C(0x9e3779b97f4a7c15);

	z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
	return (z ^ z >> 31) % limit;
}

uint64_t
random_time(uint64_t most_ns)
{
	return 1 + random_below(1 + (most_ns >> random_below(8)));
}

bool
chance(unsigned percent)
{
	return random_below(100) < percent;
}

uint64_t
clock_now_ns(void)
{
	return now_ns;
}

uint64_t
clock_wall_ns(void)
{
	return now_ns;
}

static bool
precedes(const struct event *a, const struct event *b)
{
	return a->at_ns != b->at_ns ? a->at_ns < b->at_ns : a->number < b->number;
}

static void
push_event(struct event e)
{
	unsigned i = n_events++;

	assert(n_events < MAX_EVENTS);
	for (; i > 0 && precedes(&e, &heap[(i - 1) / 2]); i = (i - 1) / 2)
		heap[i] = heap[(i - 1) / 2];
	heap[i] = e;
}

static struct event
pop_event(void)
{
	const struct event first = heap[0], last = heap[--n_events];
	unsigned i = 0, child;

	for (; (child = 2 * i + 1) < n_events; i = child) {
		child += child + 1 < n_events && precedes(&heap[child + 1], &heap[child]);
		if (!precedes(&heap[child], &last))
			break;
		heap[i] = heap[child];
	}
	heap[i] = last;
	return first;
}

void
daemon_after(struct daemon *d, uint64_t delay_ns, void (*run)(void *), void *arg)
{
	push_event((struct event){now_ns + delay_ns, ++last_number, d, run, arg});
}

void
after(uint64_t delay_ns, void (*run)(void *), void *arg)
{
	daemon_after(NULL, delay_ns, run, arg);
}

void
run_for(uint64_t ns)
{
	const uint64_t end_ns = now_ns + ns;
	static unsigned n_steps;

	while (n_events > 0 && heap[0].at_ns <= end_ns) {
		const struct daemon *d;

		if (++n_steps > MAX_STEPS)
			violation("govfsd is busy without end");
		current = pop_event();
		now_ns = current.at_ns;
		d = current.daemon;
		if (d != NULL && d->has_ended)
			continue;
		if (d != NULL && d->host->fault == PAUSE && now_ns < d->host->fault_end_ns) {
			current.at_ns = d->host->fault_end_ns;
			push_event(current);
		} else {
			current.run(current.arg);
		}
	}
	now_ns = end_ns;
}

/* ---- libuv ---- */

static struct daemon *
daemon_of(uv_loop_t *loop)
{
	return container_of(loop, struct daemon, loop);
}

static int
init_handle(uv_loop_t *loop, void *handle, uv_handle_type type)
{
	uv_handle_t *h = handle;

	h->loop = loop;
	h->type = type;
	h->flags = 0;
	return 0;
}

/* Only the timer's latest start counts. */
static void
run_timer(void *timer)
{
	uv_timer_t *t = timer;

	if (t->flags == 0 || t->start_id != current.number)
		return;
	t->flags = 0;
	if (t->repeat != 0)
		uv_timer_start(t, t->timer_cb, t->repeat, t->repeat);
	t->timer_cb(t);
}

int
uv_timer_init(uv_loop_t *loop, uv_timer_t *t)
{
	return init_handle(loop, t, UV_TIMER);
}

int
uv_timer_start(uv_timer_t *t, uv_timer_cb cb, uint64_t timeout_ms, uint64_t repeat_ms)
{
	t->timer_cb = cb;
	t->timeout = now_ns + timeout_ms * MS;
	t->repeat = repeat_ms;
	t->flags = 1;
	daemon_after(daemon_of(t->loop), timeout_ms * MS + US, run_timer, t);
	t->start_id = last_number;
	return 0;
}

int
uv_timer_stop(uv_timer_t *t)
{
	t->flags = 0;
	return 0;
}

uint64_t
uv_timer_get_due_in(const uv_timer_t *t)
{
	return t->timeout > now_ns ? (t->timeout - now_ns) / MS : 0;
}

int
uv_idle_init(uv_loop_t *loop, uv_idle_t *idle)
{
	return init_handle(loop, idle, UV_IDLE);
}

int
uv_idle_stop(uv_idle_t *idle)
{
	return 0;
}

int
uv_poll_init(uv_loop_t *loop, uv_poll_t *poll, int fd)
{
	poll->io_watcher.fd = fd;
	return init_handle(loop, poll, UV_POLL);
}

int
uv_poll_start(uv_poll_t *poll, int events, uv_poll_cb cb)
{
	struct daemon *d = daemon_of(poll->loop);

	poll->poll_cb = cb;
	if (poll->io_watcher.fd >= DEVICE_FD) {
		d->device = poll;
		host_wake(d->host);
	}
	return 0;
}

int
uv_poll_stop(uv_poll_t *poll)
{
	if (daemon_of(poll->loop)->device == poll)
		daemon_of(poll->loop)->device = NULL;
	return 0;
}

static void
run_close(void *handle)
{
	uv_handle_t *h = handle;

	if (h->close_cb != NULL)
		h->close_cb(h);
}

void
uv_close(uv_handle_t *h, uv_close_cb cb)
{
	if (h->type == UV_POLL)
		uv_poll_stop((uv_poll_t *)h);
	h->flags = 0;
	h->close_cb = cb;
	daemon_after(daemon_of(h->loop), US, run_close, h);
}

int
uv_is_active(const uv_handle_t *h)
{
	return h->flags != 0;
}

void
uv_unref(uv_handle_t *h)
{
}

uint64_t
uv_now(const uv_loop_t *loop)
{
	return now_ns / MS;
}

uint64_t run_digest;

void
run_digest_add(const void *bytes, size_t len)
{
	const uint64_t fnv_prime = UINT64_C(0x100000001b3);

	run_digest = (run_digest ^ now_ns) * fnv_prime;
	for (size_t i = 0; i < len; i++)
		run_digest = (run_digest ^ ((const uint8_t *)bytes)[i]) * fnv_prime;
}
