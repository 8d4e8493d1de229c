/*
 * loop.c: the part of libuv that the replicated core uses, on fibers and simulated time.
 *
 * An iteration has libuv's phases in libuv's order.  Threads are fibers, so a thread that waits
 * for a hung disk blocks nothing else, and an event loop that does so blocks its whole host.
 */
#include "config.h"

#include "world.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/container.h"
#include "check.h"

#define ITERATION_NS (20 * US)

enum { HANDLE_ACTIVE = 1, HANDLE_CLOSING = 2, HANDLE_SIGNALED = 4 };

struct job {
	struct job *next;
	uv_work_t *req;
};

struct thread {
	void (*function)(void *);
	void *arg;
	bool has_ended;
};

/* Lives in the bytes of a uv_sem_t. */
struct semaphore {
	unsigned value;
	struct fiber *waiter; /* at most one */
};
_Static_assert(sizeof(struct semaphore) <= sizeof(uv_sem_t), "it fits");

static struct process *
process_of(uv_loop_t *loop)
{
	return container_of(loop, struct process, loop);
}

static bool
is_active(const uv_handle_t *h, uv_handle_type type)
{
	return h->type == type && (h->flags & HANDLE_ACTIVE) != 0;
}

/* ---- an iteration ---- */

static uv_timer_t *
first_timer(const struct process *p)
{
	uv_timer_t *first = NULL;

	for (unsigned i = 0; i < p->n_handles; i++) {
		uv_timer_t *t = (uv_timer_t *)p->handles[i];

		if (is_active(p->handles[i], UV_TIMER) &&
		    (first == NULL || t->timeout < first->timeout))
			first = t;
	}
	return first;
}

static void
run_timers(struct process *p)
{
	const uint64_t began_ns = now_ns;
	uv_timer_t *t;

	while ((t = first_timer(p)) != NULL && t->timeout <= began_ns) {
		if (t->repeat != 0)
			uv_timer_start(t, t->timer_cb, t->repeat, t->repeat);
		else
			uv_timer_stop(t);
		t->timer_cb(t);
	}
}

static void
run_phase(struct process *p, uv_handle_type type)
{
	for (unsigned i = 0; i < p->n_handles; i++) {
		uv_handle_t *h = p->handles[i];

		if (!is_active(h, type))
			continue;
		if (type == UV_IDLE)
			((uv_idle_t *)h)->idle_cb((uv_idle_t *)h);
		else if (type == UV_PREPARE)
			((uv_prepare_t *)h)->prepare_cb((uv_prepare_t *)h);
		else
			((uv_check_t *)h)->check_cb((uv_check_t *)h);
	}
}

static uint64_t
next_event_ns(const struct process *p)
{
	const uv_timer_t *timer = first_timer(p);
	const uint64_t frame_ns = network_next_ns(p->net);

	if (p->has_work)
		return 0;
	for (unsigned i = 0; i < p->n_handles; i++) {
		if (is_active(p->handles[i], UV_IDLE) || uv_is_closing(p->handles[i]))
			return 0;
	}
	return timer != NULL && timer->timeout < frame_ns ? timer->timeout : frame_ns;
}

static void
poll_events(struct process *p)
{
	const uint64_t next_ns = next_event_ns(p);
	struct job *job;

	if (next_ns <= now_ns) {
		fiber_compute(ITERATION_NS);
	} else {
		p->poller = fiber_self();
		fiber_wait_until(next_ns);
		p->poller = NULL;
	}
	p->has_work = false;
	network_poll(p->net);
	for (unsigned i = 0; i < p->n_handles; i++) {
		uv_async_t *async = (uv_async_t *)p->handles[i];

		if (p->handles[i]->flags != (HANDLE_ACTIVE | HANDLE_SIGNALED))
			continue;
		async->flags = HANDLE_ACTIVE;
		async->async_cb(async);
	}
	while ((job = p->finished_jobs) != NULL) {
		p->finished_jobs = job->next;
		job->req->after_work_cb(job->req, 0);
		free(job);
	}
}

static void
close_handles(struct process *p)
{
	for (unsigned i = 0; i < p->n_handles;) {
		uv_handle_t *h = p->handles[i];

		if (!uv_is_closing(h)) {
			i++;
			continue;
		}
		p->handles[i] = p->handles[--p->n_handles];
		if (h->close_cb != NULL)
			h->close_cb(h);
	}
}

void
loop_run(struct process *p)
{
	for (;;) {
		run_timers(p);
		run_phase(p, UV_IDLE);
		run_phase(p, UV_PREPARE);
		check_turn(p);
		poll_events(p);
		run_phase(p, UV_CHECK);
		close_handles(p);
	}
}

void
loop_wake(struct process *p, uint64_t at_ns)
{
	if (p->poller != NULL)
		fiber_wake(p->poller, at_ns);
}

static void
signal_loop(struct process *p)
{
	p->has_work = true;
	loop_wake(p, now_ns + ITERATION_NS);
}

/* ---- handles ---- */

static int
add_handle(uv_loop_t *loop, void *handle, uv_handle_type type)
{
	struct process *p = process_of(loop);
	uv_handle_t *h = handle;

	assert(p->n_handles < HANDLES_MAX);
	h->loop = loop;
	h->type = type;
	h->flags = 0;
	p->handles[p->n_handles++] = h;
	return 0;
}

#define PHASE_HANDLE(name, type)                                       \
	int uv_##name##_init(uv_loop_t *loop, uv_##name##_t *h)        \
	{                                                              \
		return add_handle(loop, h, type);                      \
	}                                                              \
	int uv_##name##_start(uv_##name##_t *h, uv_##name##_cb cb)     \
	{                                                              \
		h->name##_cb = cb;                                     \
		h->flags |= HANDLE_ACTIVE;                             \
		return 0;                                              \
	}                                                              \
	int uv_##name##_stop(uv_##name##_t *h)                         \
	{                                                              \
		h->flags &= ~(unsigned)HANDLE_ACTIVE;                  \
		return 0;                                              \
	}

PHASE_HANDLE(idle, UV_IDLE)
PHASE_HANDLE(prepare, UV_PREPARE)
PHASE_HANDLE(check, UV_CHECK)

int
uv_timer_init(uv_loop_t *loop, uv_timer_t *t)
{
	return add_handle(loop, t, UV_TIMER);
}

int
uv_timer_start(uv_timer_t *t, uv_timer_cb cb, uint64_t timeout_ms, uint64_t repeat_ms)
{
	if (uv_is_closing((uv_handle_t *)t))
		return UV_EINVAL;
	t->timer_cb = cb;
	t->timeout = clock_now_ns() + timeout_ms * MS;
	t->repeat = repeat_ms;
	t->flags |= HANDLE_ACTIVE;
	return 0;
}

int
uv_timer_stop(uv_timer_t *t)
{
	t->flags &= ~(unsigned)HANDLE_ACTIVE;
	return 0;
}

uint64_t
uv_now(const uv_loop_t *loop)
{
	return clock_now_ns() / MS;
}

uint64_t
uv_timer_get_repeat(const uv_timer_t *t)
{
	return t->repeat;
}

uint64_t
uv_timer_get_due_in(const uv_timer_t *t)
{
	return t->timeout > now_ns ? (t->timeout - now_ns) / MS : 0;
}

int
uv_async_init(uv_loop_t *loop, uv_async_t *async, uv_async_cb cb)
{
	add_handle(loop, async, UV_ASYNC);
	async->async_cb = cb;
	async->flags = HANDLE_ACTIVE;
	return 0;
}

int
uv_async_send(uv_async_t *async)
{
	async->flags |= HANDLE_SIGNALED;
	signal_loop(process_of(async->loop));
	return 0;
}

void
uv_close(uv_handle_t *h, uv_close_cb cb)
{
	assert(!uv_is_closing(h));
	h->flags = HANDLE_CLOSING;
	h->close_cb = cb;
}

int
uv_is_active(const uv_handle_t *h)
{
	return (h->flags & HANDLE_ACTIVE) != 0;
}

int
uv_is_closing(const uv_handle_t *h)
{
	return (h->flags & HANDLE_CLOSING) != 0;
}

/* A simulated loop runs until its process ends, whatever its handles are. */
void
uv_ref(uv_handle_t *h)
{
}

void
uv_unref(uv_handle_t *h)
{
}

/* ---- threads ---- */

static void
run_job(void *arg)
{
	struct job *job = arg, **last = &process_self()->finished_jobs;

	job->req->work_cb(job->req);
	while (*last != NULL)
		last = &(*last)->next;
	*last = job;
	signal_loop(process_self());
}

int
uv_queue_work(uv_loop_t *loop, uv_work_t *req, uv_work_cb work, uv_after_work_cb after)
{
	struct job *job = calloc(1, sizeof(*job));

	assert(job != NULL);
	req->loop = loop;
	req->work_cb = work;
	req->after_work_cb = after;
	job->req = req;
	fiber_start(process_of(loop), run_job, job);
	return 0;
}

static void
run_thread(void *arg)
{
	struct thread *t = arg;

	t->function(t->arg);
	t->has_ended = true;
}

int
uv_thread_create(uv_thread_t *ret, uv_thread_cb function, void *arg)
{
	struct thread *t = malloc(sizeof(*t));

	assert(t != NULL);
	*t = (struct thread){.function = function, .arg = arg};
	*ret = (uv_thread_t)t;
	fiber_start(process_self(), run_thread, t);
	return 0;
}

int
uv_thread_join(uv_thread_t *thread)
{
	struct thread *t = (struct thread *)*thread;

	while (!t->has_ended)
		fiber_sleep(MS);
	free(t);
	return 0;
}

int
uv_sem_init(uv_sem_t *sem, unsigned value)
{
	*(struct semaphore *)sem = (struct semaphore){.value = value};
	return 0;
}

void
uv_sem_destroy(uv_sem_t *sem)
{
}

void
uv_sem_post(uv_sem_t *sem)
{
	struct semaphore *s = (struct semaphore *)sem;

	s->value++;
	if (s->waiter != NULL)
		fiber_wake(s->waiter, now_ns);
}

void
uv_sem_wait(uv_sem_t *sem)
{
	struct semaphore *s = (struct semaphore *)sem;

	assert(s->waiter == NULL);
	s->waiter = fiber_self();
	while (s->value == 0)
		fiber_wait_until(NEVER);
	s->waiter = NULL;
	s->value--;
}

void
uv_sleep(unsigned ms)
{
	fiber_sleep(ms * MS);
}

WRAP(usleep);
WRAP(setpriority);
WRAP(getpid);

/* It shifts the timers' grid, and a seed must repeat its run. */
pid_t
wrap_getpid(void)
{
	return process_self() != NULL ? 2 : real_getpid();
}

int
wrap_usleep(useconds_t us)
{
	fiber_sleep(us * US);
	return 0;
}

/* A background thread would lower the priority of the whole simulator. */
int
wrap_setpriority(__priority_which_t which, id_t who, int priority)
{
	return 0;
}
