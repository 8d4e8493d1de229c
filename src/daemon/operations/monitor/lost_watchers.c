/*
 * lost_watchers.c: follows the recorded watchers until none is left.
 *
 * A detached thread reads /proc, because that can block (attach/watchers.h).  It fills the list
 * once and then publishes its length.  Afterwards only the flags `has_ended' change.
 */
#include "config.h"

#include "operations/monitor/lost_watchers.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "attach/watchers.h"
#include "base/clock.h"
#include "base/fullio.h"
#include "base/log.h"
#include "base/metric.h"
#include "base/thread.h"
#include "command/principal.h"
#include "operations/monitor/watchers_notice.h"

enum {
	MAX_WATCHERS = 16384,
	LOG_AFTER_TICKS = 5, /* programs that watch again by themselves need a moment */
	PAUSE_FACTOR = 20,   /* the thread pauses this many times as long as it has worked */
	START_TIME_FIELD = 22, /* of /proc/PID/stat */
};

struct watcher {
	struct program program;
	int fd;			     /* its inotify descriptor */
	unsigned long long recorded; /* in clock ticks since the boot */
	off_t offset;		     /* of its line in the file */
	_Atomic bool has_ended;	     /* it is no longer a lost watcher, and never becomes one */
};

/* Never freed: the thread may be blocked when govfsd exits. */
static struct {
	char path[PATH_MAX];
	dev_t device;
	struct watcher *list;
	_Atomic size_t n;
	_Atomic bool is_incomplete; /* a search has left out processes; until it is dismissed */
	_Atomic bool is_finished; /* the thread has ended, and the file is to be deleted */
	unsigned ticks_to_log;	  /* 0: nothing is to be logged */
} lost;

/* False: the process has ended. */
static bool
load_process_file(pid_t pid, const char *name, char *ret, size_t size)
{
	char path[48];
	ssize_t len;

	snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
	len = full_load(AT_FDCWD, path, ret, size - 1);
	ret[len > 0 ? len : 0] = '\0';
	return len > 0;
}

/* These files do not block, so a stuck process cannot keep the others from being named. */
static bool
identify_program(struct program *p)
{
	char text[8192];
	struct stat st;

	snprintf(text, sizeof(text), "/proc/%d", (int)p->pid);
	if (stat(text, &st) != 0 || !load_process_file(p->pid, "comm", text, sizeof(text)))
		return false;
	p->uid = st.st_uid;
	snprintf(p->name, sizeof(p->name), "%.*s", (int)strlen(text) - 1, text);
	(void)load_process_file(p->pid, "cgroup", text, sizeof(text));
	program_set_unit(p, text);
	return true;
}

/* A process that started after the search has only reused the pid. */
static bool
is_same_process(const struct watcher *w)
{
	char text[1024];
	const char *field;

	(void)load_process_file(w->program.pid, "stat", text, sizeof(text));
	field = strrchr(text, ')'); /* the end of the name, which is the second field */
	for (int i = 2; i < START_TIME_FIELD && field != NULL; i++)
		field = strchr(field + 1, ' ');
	return field != NULL && strtoull(field, NULL, 10) <= w->recorded;
}

static bool
is_still_lost(const struct watcher *w)
{
	return watchers_is_inotify(w->program.pid, w->fd) && is_same_process(w) &&
	    watchers_find(w->program.pid, lost.device, NULL) < 0;
}

/* False also for a line of another boot, or one that begins with '#'. */
static bool
parse_watcher(const char *line, const char *boot, struct watcher *w)
{
	const size_t len = strlen(boot);

	return strncmp(line, boot, len) == 0 &&
	    sscanf(line + len, " %llu %d %d", &w->recorded, &w->program.pid, &w->fd) == 3 &&
	    w->program.pid > 0;
}

/* A process can be recorded twice if it watched again just before a second crash. */
static struct watcher *
find_slot(pid_t pid, size_t n)
{
	size_t i = 0;

	while (i < n && lost.list[i].program.pid != pid)
		i++;
	return &lost.list[i];
}

static size_t
load_watchers(FILE *f)
{
	char boot[WATCHERS_BOOT_ID_LEN + 1] = "-", line[128], incomplete[128];
	size_t n = 0;

	(void)full_load(AT_FDCWD, WATCHERS_BOOT_ID, boot, WATCHERS_BOOT_ID_LEN);
	snprintf(incomplete, sizeof(incomplete), "%s " WATCHERS_INCOMPLETE "\n", boot);
	while (n < MAX_WATCHERS) {
		struct watcher *slot, w = {.offset = ftello(f)};

		if (fgets(line, sizeof(line), f) == NULL)
			break;
		if (strcmp(line, incomplete) == 0)
			lost.is_incomplete = true;
		if (!parse_watcher(line, boot, &w) || !identify_program(&w.program))
			continue;
		slot = find_slot(w.program.pid, n);
		n += slot == &lost.list[n];
		*slot = w;
	}
	if (n == MAX_WATCHERS)
		lost.is_incomplete = true;
	return n;
}

/* Marks ended watchers in the file too, for the next govfsd.  Returns whether any may be left. */
static bool
check_watchers(int file)
{
	struct stat st;
	const bool is_dismissed = fstat(file, &st) == 0 && st.st_nlink == 0;
	bool has_any = false;

	for (struct watcher *w = lost.list; w < lost.list + lost.n; w++) {
		if (w->has_ended)
			continue;
		if (!is_dismissed && is_still_lost(w)) {
			has_any = true;
			continue;
		}
		(void)full_pwrite(file, "#", 1, (uint64_t)w->offset);
		w->has_ended = true;
	}
	if (is_dismissed)
		lost.is_incomplete = false;
	return has_any || lost.is_incomplete;
}

static void *
follow_watchers(void *file)
{
	lost.n = load_watchers(file);
	for (uint64_t began_ns = clock_now_ns(); check_watchers(fileno(file));
	    began_ns = clock_now_ns()) {
		const uint64_t pause_s = (clock_now_ns() - began_ns) * PAUSE_FACTOR / NS_PER_S;

		sleep(pause_s < 1 ? 1 : pause_s > 10 ? 10 : (unsigned)pause_s);
	}
	fclose(file);
	lost.is_finished = true;
	return NULL;
}

void
lost_watchers_start(const char *state_dir, dev_t device, bool logs)
{
	FILE *file;
	int err;

	assert(lost.list == NULL);
	snprintf(lost.path, sizeof(lost.path), "%s/" WATCHERS_FILE, state_dir);
	file = device != 0 ? fopen(lost.path, "r+e") : NULL;
	if (file == NULL)
		return;
	lost.device = device;
	lost.ticks_to_log = logs ? LOG_AFTER_TICKS : 0;
	lost.list = calloc(MAX_WATCHERS, sizeof(*lost.list));
	err = lost.list == NULL ? -ENOMEM : thread_start(follow_watchers, file, NULL);
	if (err == 0)
		return;
	log_warn("mount: cannot follow the programs in %s: %s", lost.path, strerror(-err));
	fclose(file);
}

/* Other users' processes are only counted, as /proc with hidepid would not show them either. */
json_t *
lost_watchers_notice(const struct principal *caller)
{
	const size_t n = lost.n;
	const bool is_incomplete = lost.is_incomplete;
	const struct program **shown = n > 0 ? calloc(n, sizeof(*shown)) : NULL;
	size_t n_shown = 0, n_hidden = 0;
	json_t *notice = NULL;

	for (size_t i = 0; shown != NULL && i < n; i++) {
		const struct watcher *w = &lost.list[i];

		if (w->has_ended)
			continue;
		if (caller->privileged || caller->uid == w->program.uid)
			shown[n_shown++] = &w->program;
		else
			n_hidden++;
	}
	if (n_shown + n_hidden > 0 || is_incomplete)
		notice = watchers_notice(shown, n_shown, n_hidden, is_incomplete);
	free(shown);
	return notice;
}

static void
log_notice(void)
{
	json_t *notice = lost_watchers_notice(&(const struct principal){.privileged = true});

	if (notice != NULL)
		log_warn("mount: %s; run 'gov health' for the restart command",
		    json_string_value(json_object_get(notice, "text")));
	json_decref(notice);
}

void
lost_watchers_tick(void)
{
	const size_t n = lost.n;
	int64_t n_lost = 0;

	for (size_t i = 0; i < n; i++)
		n_lost += !lost.list[i].has_ended;
	metric_set(METRIC_lost_watchers, n_lost);
	if (lost.ticks_to_log > 0 && --lost.ticks_to_log == 0)
		log_notice();
	/* Not in the thread, where it could remove the record of a stop that has just begun. */
	if (lost.is_finished) {
		(void)unlink(lost.path);
		lost.is_finished = false;
		lost.n = 0;
	}
}

/* ---- the search during a stop ---- */

static struct {
	const char *state_dir;
	dev_t device;
	pthread_t thread; /* not of libuv's pool, which a hung disk or name server can occupy */
	uv_async_t ended;
	void (*done)(void *);
	void *arg;
} search;

static void *
run_search(void *unused)
{
	watchers_record(search.state_dir, search.device);
	uv_async_send(&search.ended);
	return NULL;
}

static void
on_search_ended(uv_async_t *ended)
{
	pthread_join(search.thread, NULL);
	uv_close((uv_handle_t *)ended, NULL);
	search.done(search.arg);
}

void
lost_watchers_record(uv_loop_t *loop, const char *state_dir, dev_t device, void (*done)(void *),
    void *arg)
{
	int err;

	assert(search.done == NULL && done != NULL);
	search.state_dir = state_dir;
	search.device = device;
	search.done = done;
	search.arg = arg;
	err = -uv_async_init(loop, &search.ended, on_search_ended);
	if (err == 0) {
		err = -thread_start(run_search, NULL, &search.thread);
		if (err == 0)
			return;
		uv_close((uv_handle_t *)&search.ended, NULL);
	}
	log_warn("mount: cannot search for inotify watchers: %s; 'gov health' will not name the "
	    "programs that lose their watches", strerror(err));
	done(arg);
}
