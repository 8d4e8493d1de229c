/*
 * clock.c: a library that is preloaded into govfsd, to control the clock of some source files.
 *
 * clock.py describes the effect, and writes the file that COMPARE_CLOCK names.
 */
#include <sys/mman.h>

#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum kind { OTHER, CLOCK, STOPPED, FAST };
enum { MAX_FRAMES = 5, TICK_MS = 4, FAST_STEP_S = 2 };

static volatile struct shared {
	int64_t stopped_s, fast_s, n_functions;
	struct {
		uint64_t offset, size, kind;
	} functions[];
} *shared;

int uv_timer_start(void *timer, void *callback, uint64_t ms, uint64_t repeat_ms);

__attribute__((constructor)) static void
map_shared(void)
{
	const char *path = getenv("COMPARE_CLOCK");
	void *frame;
	int fd;

	if (path == NULL || strcmp(program_invocation_short_name, "govfsd") != 0)
		return;
	backtrace(&frame, 1); /* loads the unwinder */
	fd = open(path, O_RDWR);
	if (fd < 0)
		abort();
	shared = mmap(NULL, lseek(fd, 0, SEEK_END), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	if (shared == MAP_FAILED)
		abort();
	close(fd);
}

static enum kind
kind_of(const void *code)
{
	const uint64_t offset = (uintptr_t)code - _r_debug.r_map->l_addr;

	for (int64_t i = 0; shared != NULL && i < shared->n_functions; i++) {
		if (offset - shared->functions[i].offset < shared->functions[i].size)
			return shared->functions[i].kind;
	}
	return OTHER;
}

int /* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
clock_gettime(clockid_t id, struct timespec *ret)
{
	static int (*real)(clockid_t, struct timespec *);
	void *frames[MAX_FRAMES];
	const int n = id == CLOCK_BOOTTIME && shared != NULL ? backtrace(frames, MAX_FRAMES) : 0;
	enum kind caller = OTHER; /* of clock_now_ns() */

	for (int i = 1; i < n; i++) {
		if (kind_of(frames[i - 1]) == CLOCK)
			caller = kind_of(frames[i]);
	}
	if (real == NULL)
		real = dlsym(RTLD_NEXT, "clock_gettime");
	if (caller == STOPPED)
		*ret = (struct timespec){shared->stopped_s};
	else if (caller == FAST)
		*ret = (struct timespec){shared->fast_s += FAST_STEP_S};
	else
		return real(id, ret);
	return 0;
}

int
uv_timer_start(void *timer, void *callback, uint64_t ms, uint64_t repeat_ms)
{
	static int (*real)(void *, void *, uint64_t, uint64_t);

	if (real == NULL)
		real = dlsym(RTLD_NEXT, "uv_timer_start");
	if (kind_of(callback) == STOPPED)
		ms = repeat_ms = TICK_MS;
	return real(timer, callback, ms, repeat_ms);
}
