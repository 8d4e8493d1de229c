/*
 * shift_clock.c: a preloaded library that shifts the wall clock; see aged.sh.
 *
 * The shift is the size of the file that SHIFT_CLOCK names, in seconds, minus SHIFT_ZERO_S.  So
 * truncate(1) moves the clocks of all running programs at once.  Unlike libfaketime, the library
 * leaves the timestamps of files alone.
 */
#include <sys/stat.h>

#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <time.h>

enum { SHIFT_ZERO_S = 1000000000 };

static int (*real_clock_gettime)(clockid_t, struct timespec *);
static const char *path;

__attribute__((constructor)) static void
find_clock(void)
{
	real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
	path = getenv("SHIFT_CLOCK");
}

int /* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
clock_gettime(clockid_t id, struct timespec *ret)
{
	const int saved_errno = errno;
	struct stat file;

	if (real_clock_gettime == NULL) /* another library's constructor came first */
		find_clock();
	if (real_clock_gettime(id, ret) != 0)
		return -1;
	if (id == CLOCK_REALTIME && path != NULL && stat(path, &file) == 0)
		ret->tv_sec += file.st_size - SHIFT_ZERO_S;
	errno = saved_errno;
	return 0;
}

time_t /* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
time(time_t *ret)
{
	struct timespec now;

	if (clock_gettime(CLOCK_REALTIME, &now) != 0)
		return -1;
	if (ret != NULL)
		*ret = now.tv_sec;
	return now.tv_sec;
}
