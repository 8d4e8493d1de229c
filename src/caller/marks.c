/*
 * marks.c: which nodes of a file system does any process of this host watch?
 *
 * The kernel tells a file system nothing of inotify(7) and fanotify(7), but fdinfo lists
 * the marks of each such descriptor.  So a runner (errand.c) goes through all descriptors
 * there are.  Whatever it can't see may be a watcher, and then all nodes are marked: processes
 * outside of our pid namespace, those that we may not look at, descriptors on their way
 * through a socket.
 */
#include "config.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/fault.h"
#include "caller/caller_internal.h"

/* Of /proc/PID/ns/pid, in the namespace that has all others: linux/proc_ns.h. */
#define FIRST_PID_NAMESPACE 0xEFFFFFFCu
/* It is asked again long before. */
#define PATIENCE_MS 2000

struct marks_question {
	enum errand_kind kind;
	uint32_t device;
	bool blind; /* the fault point */
};

struct marks_errand {
	struct errand errand;
	struct marks_question question;
	void (*looked)(void *, const struct marks *);
	void *arg;
};

/* One look. */
struct search {
	struct marks_question asked;
	bool counts; /* the size of fd is the number of descriptors: Linux 6.2 */
	struct marks found;
};

_Static_assert(sizeof(struct marks) <= LIMIT_ERRAND_ANSWER, "it travels as one answer");

static unsigned
bit_of(uint64_t ino)
{
	return (unsigned)((ino * UINT64_C(0x9e3779b97f4a7c15)) >> 32) % MARKS_BITS;
}

bool
marks_have(const struct marks *m, uint64_t ino)
{
	return m->all || (m->bits[bit_of(ino) / 8] >> bit_of(ino) % 8 & 1) != 0;
}

/* ---- the loop ---- */

static void
on_marks(struct errand *e, struct errand_answer *a)
{
	struct marks_errand *m = container_of(e, struct marks_errand, errand);
	struct marks found = {.all = true};

	if (a != NULL && a->size == sizeof found)
		memcpy(&found, a->bytes, sizeof found);
	m->looked(m->arg, &found);
	free(m);
}

bool
marks_look(struct callers *all, unsigned major, unsigned minor,
    void (*looked)(void *, const struct marks *), void *arg)
{
	struct marks_errand *m = errand_welcome(all, UINT32_MAX) ? malloc(sizeof *m) : NULL;

	if (m == NULL)
		return false;
	/* As the kernel has it inside. */
	m->question = (struct marks_question){ERRAND_MARKS, major << 20 | minor,
	    fault_get(FAULT_marks_blind) != 0};
	m->errand = (struct errand){.question = &m->question, .size = sizeof m->question,
	    .back = on_marks, .patience_ms = PATIENCE_MS, .uid = UINT32_MAX, .is_long = true};
	m->looked = looked;
	m->arg = arg;
	errand_begin(all, &m->errand);
	return true;
}

/* ---- the runner ---- */

/* What has gone meanwhile has no marks; what can't be read may have. */
static void
unread(struct search *s)
{
	if (errno != ENOENT && errno != ESRCH && !(errno == EACCES && s->asked.blind))
		s->found.all = true;
}

/*
 *	inotify wd:1 ino:9e7e sdev:800013 mask:...
 *	fanotify ino:4f969 sdev:800013 mflags:...
 *	fanotify sdev:800013 mflags:...		a whole file system
 *	scm_fds: 1				of a socket
 *	    0: [inotify]			among the files of an io_uring
 *
 * A mark on a mount hears nothing of the helper, which has its own.
 */
static void
take_line(struct search *s, const char *line)
{
	uint64_t ino;

	if (proc_number(line, "scm_fds:", 10, 0) > 0 || (line[0] == ' ' &&
	    strstr(line, "notify") != NULL))
		s->found.all = true;
	if ((strncmp(line, "inotify ", 8) != 0 && strncmp(line, "fanotify ", 9) != 0) ||
	    proc_number(line, " sdev:", 16, 0) != s->asked.device)
		return;
	ino = proc_number(line, " ino:", 16, 0);
	if (ino == 0)
		s->found.all = true;
	s->found.bits[bit_of(ino) / 8] |= (uint8_t)(1u << bit_of(ino) % 8);
}

static void
read_fdinfo(struct search *s, int fds, const char *number)
{
	char path[NAME_MAX + 16], line[512];
	FILE *f;
	int fd;

	snprintf(path, sizeof path, "../fdinfo/%s", number);
	fd = openat(fds, path, O_RDONLY | O_CLOEXEC);
	f = fd < 0 ? NULL : fdopen(fd, "r");
	if (f == NULL) {
		unread(s);
		if (fd >= 0)
			(void)close(fd);
		return;
	}
	while (fgets(line, sizeof line, f) != NULL)
		take_line(s, line);
	if (ferror(f))
		unread(s);
	(void)fclose(f);
}

static bool
may_hide_marks(const char *link)
{
	return strncmp(link, "socket:", 7) == 0 || strcmp(link, "anon_inode:inotify") == 0 ||
	    strcmp(link, "anon_inode:[fanotify]") == 0 ||
	    strcmp(link, "anon_inode:[io_uring]") == 0;
}

/* Calls for each name in it that is a number. */
static void
each_number(struct search *s, int at, const char *path,
    void (*each)(struct search *, int dir, const char *number, void *), void *arg)
{
	int fd = openat(at, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *e;

	if (dir == NULL) {
		unread(s);
		if (fd >= 0)
			(void)close(fd);
		return;
	}
	while (!s->found.all && (e = readdir(dir)) != NULL)
		if (isdigit((unsigned char)e->d_name[0]))
			each(s, fd, e->d_name, arg);
	(void)closedir(dir);
}

static void
search_descriptor(struct search *s, int fds, const char *number, void *arg)
{
	char link[32];
	ssize_t n = readlinkat(fds, number, link, sizeof link - 1);

	if (n < 0) {
		if (errno != ENAMETOOLONG)
			unread(s);
		return;
	}
	link[n] = '\0';
	if (may_hide_marks(link))
		read_fdinfo(s, fds, number);
}

static void
search_table(struct search *s, int at, const char *number)
{
	char path[NAME_MAX + 8];
	struct stat st;

	snprintf(path, sizeof path, "%s/fd", number);
	if (!s->counts || fstatat(at, path, &st, 0) != 0 || st.st_size > 0)
		each_number(s, at, path, search_descriptor, NULL);
}

/* Threads mostly share one table; but the first may have ended, and any may have its own. */
static void
search_thread(struct search *s, int tasks, const char *number, void *arg)
{
	pid_t *before = arg, tid = atoi(number);

	if (*before != 0 && syscall(SYS_kcmp, *before, tid, KCMP_FILES, 0, 0) == 0)
		return;
	search_table(s, tasks, number);
	*before = tid;
}

static void
search_process(struct search *s, int proc, const char *number, void *arg)
{
	char path[NAME_MAX + 8];
	struct stat st;
	pid_t before = 0;

	snprintf(path, sizeof path, "%s/task", number);
	if (fstatat(proc, path, &st, 0) != 0)
		unread(s);
	else if (st.st_nlink > 3)
		each_number(s, proc, path, search_thread, &before);
	else
		search_table(s, proc, number);
}

/* The number that was given out last; 0: unknown. */
static unsigned long
newest_pid(void)
{
	FILE *f = fopen("/proc/loadavg", "re");
	char text[128] = "";
	const char *last;

	if (f == NULL)
		return 0;
	(void)!fgets(text, sizeof text, f);
	(void)fclose(f);
	last = strrchr(text, ' ');
	return last == NULL ? 0 : strtoul(last, NULL, 10);
}

static uint64_t
worked_ns(void)
{
	struct timespec t = {0};

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * NS_PER_S + (uint64_t)t.tv_nsec;
}

/*
 * A watcher that forks and leaves its descriptor to the child is found in one of them, since
 * the child comes later in /proc: unless numbers have begun anew meanwhile.
 */
void
marks_answer(const void *question, struct errand_answer *ret)
{
	struct search s = {.asked = *(const struct marks_question *)question};
	uint64_t began_ns = worked_ns();
	unsigned long newest = newest_pid();
	struct stat st;

	/* With 32 bits the kernel's numbers of nodes aren't ours. */
	s.found.all = sizeof(long) < sizeof(uint64_t) || newest == 0 ||
	    stat("/proc/self/ns/pid", &st) != 0 || st.st_ino != FIRST_PID_NAMESPACE ||
	    stat("/proc/1/fd", &st) != 0; /* hidepid, and no right to see them */
	s.counts = !s.found.all && st.st_size > 0;
	each_number(&s, AT_FDCWD, "/proc", search_process, NULL);
	s.found.all |= newest_pid() < newest;
	s.found.took_ns = worked_ns() - began_ns;
	memcpy(ret->bytes, &s.found, sizeof s.found);
	ret->size = sizeof s.found;
}
