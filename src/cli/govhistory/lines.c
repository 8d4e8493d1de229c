/*
 * lines.c: see lines.h.
 */
#include "config.h"

#include "govhistory/lines.h"

#include <sys/mman.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fullio.h"

enum { LOOKED_AT = 8000 };

bool
lines_are_text(struct slice s)
{
	return s.len == 0 || memchr(s.ptr, '\0', s.len < LOOKED_AT ? s.len : LOOKED_AT) == NULL;
}

void
lines_of(struct slice text, struct lines *ret)
{
	const char *p = text.ptr, *end = p + text.len, *nl;
	size_t n = 0;

	for (; p < end; n++)
		p = (nl = memchr(p, '\n', (size_t)(end - p))) != NULL ? nl + 1 : end;
	*ret = (struct lines){.at = calloc(n + 1, sizeof(*ret->at))};
	if (ret->at == NULL)
		abort();
	for (p = text.ptr; p < end; p = nl) {
		nl = memchr(p, '\n', (size_t)(end - p));
		nl = nl != NULL ? nl + 1 : end;
		ret->at[ret->n++] = slice_of(p, (size_t)(nl - p));
	}
}

void
lines_fini(struct lines *l)
{
	free(l->at);
	*l = (struct lines){0};
}

void
hunks_fini(struct hunks *h)
{
	free(h->at);
	*h = (struct hunks){0};
}

static void
add_hunk(struct hunks *hunks, const struct hunk *h)
{
	/* Grows in powers of two. */
	if ((hunks->n & (hunks->n - 1)) == 0) {
		hunks->at = reallocarray(hunks->at, hunks->n == 0 ? 1 : 2 * hunks->n,
		    sizeof(*h));
		if (hunks->at == NULL)
			abort();
	}
	hunks->at[hunks->n++] = *h;
}

static int
by_bytes(const void *a, const void *b)
{
	return slice_cmp(*(const struct slice *)a, *(const struct slice *)b);
}

/* Is any line of the one part in the other? */
static bool
have_common(const struct slice *old, size_t n, const struct slice *new, size_t m)
{
	struct slice *sorted = calloc(n, sizeof(*sorted));
	bool found = false;

	if (sorted == NULL)
		abort();
	memcpy(sorted, old, n * sizeof(*sorted));
	qsort(sorted, n, sizeof(*sorted), by_bytes);
	for (size_t i = 0; i < m && !found; i++)
		found = bsearch(&new[i], sorted, n, sizeof(*sorted), by_bytes) != NULL;
	free(sorted);
	return found;
}

/* ---- diff(1) ---- */

/* A file that only this process and its children know. */
static int
as_file(const struct slice *at, size_t n)
{
	struct slice all = SLICE_EMPTY;
	int fd = memfd_create("lines", MFD_CLOEXEC);

	if (fd == -1)
		return -errno;
	if (n > 0)
		all = slice_of(at->ptr, (size_t)((const char *)at[n - 1].ptr + at[n - 1].len -
		    (const char *)at->ptr));
	if (full_write(fd, all.ptr, all.len) != 0 || lseek(fd, 0, SEEK_SET) == -1) {
		close(fd);
		return -EIO;
	}
	return fd;
}

/* Behind all that this process has open, so that neither takes the place of the other. */
enum { OLD_FD = 100, NEW_FD = 101 };

static int
run_diff(int old, int new, pid_t *ret_pid, FILE **ret)
{
	char *argv[] = {(char *)"diff", (char *)"-a", (char *)"/dev/fd/100",
	    (char *)"/dev/fd/101", NULL};
	char *env[] = {(char *)"LC_ALL=C", (char *)"PATH=/usr/bin:/bin", NULL};
	posix_spawn_file_actions_t actions;
	int fds[2], err;

	if (pipe2(fds, O_CLOEXEC) == -1)
		return -errno;
	posix_spawn_file_actions_init(&actions);
	posix_spawn_file_actions_adddup2(&actions, old, OLD_FD);
	posix_spawn_file_actions_adddup2(&actions, new, NEW_FD);
	posix_spawn_file_actions_adddup2(&actions, fds[1], STDOUT_FILENO);
	err = -posix_spawnp(ret_pid, "diff", &actions, NULL, argv, env);
	posix_spawn_file_actions_destroy(&actions);
	close(fds[1]);
	*ret = err == 0 ? fdopen(fds[0], "r") : NULL;
	if (*ret == NULL)
		close(fds[0]);
	return err;
}

/* "3,4c5,6", "3a4,5" or "3,4d2": what a side of it says, from 0 on. */
static const char *
parse_range(const char *p, size_t *ret_at, size_t *ret_n)
{
	char *end;
	size_t last;

	*ret_at = strtoul(p, &end, 10) - 1;
	last = *end == ',' ? strtoul(end + 1, &end, 10) - 1 : *ret_at;
	*ret_n = last - *ret_at + 1;
	return end;
}

static void
parse_hunk(const char *line, size_t offset, struct hunks *ret)
{
	struct hunk h;
	const char *p = parse_range(line, &h.from, &h.n);
	char how = *p;

	parse_range(p + 1, &h.to, &h.m);
	if (how == 'a') { /* behind that line */
		h.from++;
		h.n = 0;
	} else if (how == 'd') {
		h.to++;
		h.m = 0;
	}
	h.from += offset;
	h.to += offset;
	add_hunk(ret, &h);
}

static int
ask_diff(const struct slice *old, size_t n, const struct slice *new, size_t m, size_t offset,
    struct hunks *ret)
{
	int a = as_file(old, n), b = as_file(new, m), err, status = 0;
	char *line = NULL;
	size_t size = 0;
	FILE *f = NULL;
	pid_t pid;

	err = a < 0 ? a : b < 0 ? b : run_diff(a, b, &pid, &f);
	while (f != NULL && getline(&line, &size, f) != -1) {
		if (*line >= '0' && *line <= '9')
			parse_hunk(line, offset, ret);
	}
	free(line);
	if (f != NULL) {
		fclose(f);
		waitpid(pid, &status, 0);
	}
	if (err == 0 && (!WIFEXITED(status) || WEXITSTATUS(status) > 1))
		err = -EIO;
	close(a);
	close(b);
	return err;
}

int
lines_compare(const struct lines *old, const struct lines *new, struct hunks *ret)
{
	size_t head = 0, tail = 0, least = old->n < new->n ? old->n : new->n, n, m;

	*ret = (struct hunks){0};
	while (head < least && slice_eq(old->at[head], new->at[head]))
		head++;
	while (tail < least - head &&
	    slice_eq(old->at[old->n - 1 - tail], new->at[new->n - 1 - tail]))
		tail++;
	n = old->n - head - tail;
	m = new->n - head - tail;
	if (n == 0 && m == 0)
		return 0;
	if (n > 0 && m > 0 && have_common(old->at + head, n, new->at + head, m))
		return ask_diff(old->at + head, n, new->at + head, m, head, ret);
	add_hunk(ret, &(struct hunk){.from = head, .n = n, .to = head, .m = m});
	return 0;
}
