/*
 * world.c: fibers, and the clock, randomness and log that the product sees.
 */
#include "config.h"

#include "world.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/random.h>
#include <ucontext.h>
#include <unistd.h>

#include "base/log.h"
#include "tests/random.h"

#define START_NS (1000 * SECOND)
#define EPOCH_NS (UINT64_C(1700000000) * SECOND)

/* The system call in swapcontext() takes an eighth of a run, but the sanitizers need that function. */
#if defined(__x86_64__) && !defined(__clang__) && !defined(__SANITIZE_ADDRESS__)
#define HAS_FAST_SWITCH
#endif

enum { FIBERS_MAX = 256, STACK_BYTES = 2 << 20, SLOW_CPU_FACTOR = 10 };

struct fiber {
	struct process *process; /* NULL: the simulator's own */
	uint64_t wake_ns;
	void (*function)(void *);
	void *arg;
	void *stack;
	struct random own_rng; /* used by the simulator's own fibers */
	struct fiber *next_idle;
	ucontext_t context;
	void *resume[5]; /* for __builtin_setjmp() */
	bool has_waited; /* so `resume' is valid */
};

struct host hosts[HOSTS_MAX];
unsigned n_hosts;
uint64_t now_ns = START_NS;
struct result *result;

static struct fiber *fibers[FIBERS_MAX], *current, *idle_fibers;
static unsigned n_fibers;
static struct random rng;
static bool verbose;

void
world_init(uint64_t seed, uint64_t schedule, bool is_verbose)
{
	static struct fiber first;

	random_init(&first.own_rng, seed);
	random_init(&rng, random_u64(&first.own_rng) + schedule);
	verbose = is_verbose;
	current = fibers[n_fibers++] = &first;
}

uint64_t
jitter(uint64_t low, uint64_t high)
{
	assert(low <= high);
	return low + random_u64(&rng) % (high - low + 1);
}

uint64_t
pick(uint64_t low, uint64_t high)
{
	if (current->process != NULL)
		return jitter(low, high);
	assert(low <= high);
	return low + random_u64(&current->own_rng) % (high - low + 1);
}

bool
one_in(unsigned n)
{
	return pick(1, n) == 1;
}

void
reached(enum path path)
{
	result->n_reached[path]++;
}

static double
elapsed_s(void)
{
	return (double)(now_ns - START_NS) / SECOND;
}

static void
print_line(const struct host *h, const char *fmt, va_list ap)
{
	if (!verbose)
		return;
	printf("# %8.4f %s ", elapsed_s(), h != NULL ? h->name : "-");
	vprintf(fmt, ap);
	putchar('\n');
	fflush(stdout);
}

void
note(const struct host *h, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_line(h, fmt, ap);
	va_end(ap);
}

void
violation(const char *fmt, ...)
{
	char text[sizeof(result->failure) - 32];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	snprintf(result->failure, sizeof(result->failure), "%s (at %.1f s)", text, elapsed_s());
	_exit(1);
}

/* ---- fibers ---- */

static bool
is_paused(const struct fiber *f)
{
	return f->process != NULL && f->process->host->fault == HOST_PAUSED;
}

#ifdef HAS_FAST_SWITCH
static __attribute__((noinline)) void
resume_fiber(struct fiber *f)
{
	if (f->has_waited)
		__builtin_longjmp(f->resume, 1);
	setcontext(&f->context);
	abort();
}
#endif

static __attribute__((noinline)) void
switch_fibers(struct fiber *from, struct fiber *to)
{
#ifdef HAS_FAST_SWITCH
	from->has_waited = true;
	if (__builtin_setjmp(from->resume) == 0)
		resume_fiber(to);
#else
	if (swapcontext(&from->context, &to->context) != 0)
		abort();
#endif
}

static void
run_next(void)
{
	struct fiber *previous = current, *next = fibers[0];

	for (unsigned i = 1; i < n_fibers; i++) {
		if (fibers[i]->wake_ns < next->wake_ns && !is_paused(fibers[i]))
			next = fibers[i];
	}
	assert(next->wake_ns != NEVER);
	if (next->wake_ns > now_ns)
		now_ns = next->wake_ns;
	result->simulated_ns = now_ns - START_NS;
	result->trace = (result->trace ^ now_ns) * UINT64_C(0x100000001b3);
	current = next;
	if (next != previous)
		switch_fibers(previous, next);
}

static void
run_fiber(void)
{
	unsigned i = 0;

	current->function(current->arg);
	while (fibers[i] != current)
		i++;
	fibers[i] = fibers[--n_fibers];
	current->next_idle = idle_fibers;
	idle_fibers = current;
	run_next();
}

static struct fiber *
fiber_new(void)
{
	struct fiber *f = idle_fibers;

	if (f != NULL) {
		idle_fibers = f->next_idle;
		return f;
	}
	f = calloc(1, sizeof(*f));
	assert(f != NULL);
	f->stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS | MAP_STACK | MAP_NORESERVE, -1, 0);
	if (f->stack == MAP_FAILED || mprotect(f->stack, 1, PROT_NONE) != 0)
		abort();
	return f;
}

static void
prepare_context(struct fiber *f)
{
	if (getcontext(&f->context) != 0)
		abort();
	f->context.uc_stack = (stack_t){.ss_sp = f->stack, .ss_size = STACK_BYTES};
	f->context.uc_link = NULL;
	makecontext(&f->context, run_fiber, 0);
}

struct fiber *
fiber_start(struct process *p, void (*function)(void *), void *arg)
{
	struct fiber *f = fiber_new();

	assert(n_fibers < FIBERS_MAX);
	f->process = p;
	f->function = function;
	f->arg = arg;
	f->has_waited = false;
	f->wake_ns = now_ns + jitter(10 * US, 200 * US);
	if (p == NULL)
		random_init(&f->own_rng, random_u64(&current->own_rng));
	prepare_context(f);
	return fibers[n_fibers++] = f;
}

struct fiber *
fiber_start_apart(void (*function)(void *))
{
	const struct random before = current->own_rng;
	struct fiber *f = fiber_start(NULL, function, NULL);

	random_init(&f->own_rng, ~random_u64(&f->own_rng));
	current->own_rng = before;
	return f;
}

struct fiber *
fiber_self(void)
{
	return current;
}

struct process *
process_self(void)
{
	return current != NULL ? current->process : NULL;
}

void
fiber_wait_until(uint64_t at_ns)
{
	current->wake_ns = at_ns;
	run_next();
}

void
fiber_sleep(uint64_t ns)
{
	fiber_wait_until(now_ns + ns);
}

void
fiber_compute(uint64_t ns)
{
	fiber_sleep(current->process->host->fault == HOST_CPU_SLOW ? SLOW_CPU_FACTOR * ns : ns);
}

void
fiber_wake(struct fiber *f, uint64_t at_ns)
{
	if (at_ns < f->wake_ns)
		f->wake_ns = at_ns;
}

void
fibers_end(struct process *p)
{
	unsigned n = 0;

	for (unsigned i = 0; i < n_fibers; i++) {
		if (fibers[i]->process != p)
			fibers[n++] = fibers[i];
	}
	n_fibers = n;
	if (current->process == p)
		run_next();
}

/* ---- replacements for the product's clock, randomness and log ---- */

/* The product uses readings as unique numbers. */
uint64_t
clock_now_ns(void)
{
	return ++now_ns;
}

uint64_t
clock_wall_ns(void)
{
	return EPOCH_NS + now_ns;
}

int
uv_random(uv_loop_t *loop, uv_random_t *req, void *buf, size_t len, unsigned flags, uv_random_cb cb)
{
	assert(cb == NULL);
	for (size_t i = 0; i < len; i++)
		((uint8_t *)buf)[i] = (uint8_t)random_u64(&rng);
	return 0;
}

WRAP(getrandom);
WRAP(log_line);
WRAP(log_fatal);

ssize_t
wrap_getrandom(void *buf, size_t len, unsigned flags)
{
	(void)uv_random(NULL, NULL, buf, len, 0, NULL);
	return (ssize_t)len;
}

void
wrap_log_line(enum log_level level, const char *fmt, ...)
{
	va_list ap;

	if (level == LOG_LEVEL_DEBUG)
		return;
	va_start(ap, fmt);
	print_line(current->process->host, fmt, ap);
	va_end(ap);
}

void
wrap_log_fatal(const char *fmt, ...)
{
	char why[256];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(why, sizeof(why), fmt, ap);
	va_end(ap);
	host_exit(current->process, why);
}
