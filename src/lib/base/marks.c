/*
 * marks.c: see marks.h.
 */
#include "config.h"

#include "base/marks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/limits.h"
#include "base/line.h"

/* One that can't be read is there all the same. */
bool
mark_get(const char *state_dir, const char *name, char *ret, size_t size)
{
	char path[LIMIT_PATH], bytes[LIMIT_PATH];
	ssize_t n;

	snprintf(path, sizeof(path), "%s/%s", state_dir, name);
	n = full_load(AT_FDCWD, path, bytes, sizeof(bytes));
	ret[line_clean(slice_of(bytes, n < 0 ? 0 : (size_t)n), ret, size - 1)] = '\0';
	return n >= 0 || access(path, F_OK) == 0;
}

int
mark_put(const char *state_dir, const char *name, const char *line)
{
	int dir_fd = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), err;
	char text[LIMIT_PATH];

	if (dir_fd < 0)
		return -errno;
	if (line != NULL) {
		snprintf(text, sizeof(text), "%s\n", line);
		err = full_replace(dir_fd, name, text, strlen(text));
	} else {
		err = unlinkat(dir_fd, name, 0) == 0 || errno == ENOENT ? 0 : -errno;
	}
	close(dir_fd);
	return err;
}

void
fence_describe(const char *promoted, uint64_t time_s, bool mirror, char *ret, size_t size)
{
	time_t t = (time_t)time_s;
	char when[32] = "";
	struct tm tm;

	if (gmtime_r(&t, &tm) != NULL)
		(void)strftime(when, sizeof(when), "%F %T UTC", &tm);
	snprintf(ret, size, "mirror %s was promoted at %s, and its new cluster replaced %s",
	    promoted, when, mirror ? "the cluster that wrote this archive" :
	    "this cluster, which is now read-only");
}

/* In this order: the second mark alone would mean that the fence was lifted. */
int
mark_fenced(const char *state_dir, const char *promoted, uint64_t time_s)
{
	char text[256];
	int err;

	fence_describe(promoted, time_s, false, text, sizeof(text));
	err = mark_put(state_dir, MARK_FENCED, text);
	snprintf(text, sizeof(text), "%llu", (unsigned long long)time_s);
	return err != 0 ? err : mark_put(state_dir, MARK_FENCE_TIME, text);
}

bool
mark_fence_was_lifted(const char *state_dir, uint64_t time_s)
{
	char text[32];

	return mark_get(state_dir, MARK_FENCE_TIME, text, sizeof(text)) &&
	    strtoull(text, NULL, 10) == time_s &&
	    !mark_get(state_dir, MARK_FENCED, text, sizeof(text));
}

struct slice
archive_location(const char *url)
{
	size_t len = strcspn(url, "?");

	while (len > 0 && url[len - 1] == '/')
		len--;
	return slice_of(url, len);
}
