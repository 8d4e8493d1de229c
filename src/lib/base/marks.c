/*
 * marks.c: see marks.h.
 */
#include "config.h"

#include "base/marks.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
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
