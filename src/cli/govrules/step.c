/*
 * step.c: see step.h.
 */
#include "config.h"

#include "govrules/step.h"

#include <sys/inotify.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "govcommon/brief_status.h"

#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)
#define RETRY_S 1
/* Cluster time can jump, so a distant deadline is computed again after this time. */
#define LONGEST_WAIT_S 60

int
steps_open(const struct gov_place *place)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof(path), "%s/steps", place->mount);
	fd = open(path, DIRECTORY);
	return fd == -1 ? -errno : fd;
}

int
step_open(const struct gov_place *place, const char *name, struct step *ret)
{
	int all = steps_open(place), err;

	*ret = (struct step){.place = place, .name = name, .dir = -1};
	if (all < 0)
		return all;
	ret->dir = openat(all, name, DIRECTORY);
	err = ret->dir == -1 ? -errno : 0;
	close(all);
	if (err == 0)
		ret->what = note_json(ret->dir, "step");
	if (json_object_get(ret->what, STEP_BATCHED_COMMAND) != NULL)
		json_object_set(ret->what, "command",
		    json_object_get(ret->what, STEP_BATCHED_COMMAND));
	if (err == 0 && json_array_size(json_object_get(ret->what, "command")) == 0)
		err = -EBADMSG;
	if (err != 0)
		step_close(ret);
	else
		(void)note_read(ret->dir, "outcome", ret->outcome, sizeof(ret->outcome));
	return err;
}

void
step_close(struct step *s)
{
	if (s->dir != -1)
		close(s->dir);
	json_decref(s->what);
	s->dir = -1;
	s->what = NULL;
}

void
step_on(const struct step *s, const char *host, char ret[2 * STEP_LINE])
{
	char name[NAME_MAX + 1];

	snprintf(name, sizeof(name), "on.%s",
	    host != NULL && strchr(host, '/') == NULL ? host : "");
	(void)note_read(s->dir, name, ret, 2 * STEP_LINE);
}

uint64_t
step_now_s(const struct gov_place *place)
{
	json_t *status = gov_try(place, gov_brief_status());
	uint64_t now_s = (uint64_t)gov_int(status, "time_ms") / 1000;

	json_decref(status);
	return now_s;
}

static bool
is_disposable(const struct step *s, const char *host)
{
	return json_object_get(json_object_get(s->what, "disposable"), host) != NULL;
}

/* A disposable host that was removed counts as lost. */
static bool
is_disposable_in(const struct step *s, const char *host, const char *state)
{
	char path[PATH_MAX], found[32];
	int err;

	if (!is_disposable(s, host))
		return false;
	snprintf(path, sizeof(path), "%s/nodes/%s/state", s->place->mount, host);
	err = note_read(AT_FDCWD, path, found, sizeof(found));
	return strcmp(err == -ENOENT ? "lost" : found, state) == 0;
}

bool
step_has_departed(const struct step *s, const char *host)
{
	return is_disposable_in(s, host, "lost") || is_disposable_in(s, host, "left");
}

bool
step_finished_without(const struct step *s, const char *host)
{
	char said[2 * STEP_LINE];

	if (strcmp(s->outcome, "finished") != 0 || !is_disposable(s, host))
		return false;
	step_on(s, host, said);
	return strcmp(said, "done") != 0;
}

static bool
is_done_anywhere(const struct step *s)
{
	char said[2 * STEP_LINE];
	const json_t *host;
	size_t i;

	json_array_foreach(json_object_get(s->what, "hosts"), i, host) {
		step_on(s, json_string_value(host), said);
		if (strcmp(said, "done") == 0)
			return true;
	}
	return false;
}

/*
 * The program itself may have ended the session of a host that has started it.  That host is
 * therefore awaited until another host has survived the program.  After a clean stop, it also keeps
 * its place in a batch, or a rolling reboot would take all hosts down at once.
 */
static bool
may_skip(const struct step *s, const char *host)
{
	char said[2 * STEP_LINE];

	if (!is_disposable(s, host))
		return false;
	step_on(s, host, said);
	if (*said == '\0')
		return step_has_departed(s, host);
	if (strcmp(said, "running") != 0)
		return slice_begins(slice_str(said), "skipped");
	if (gov_int(s->what, "batch") > 0)
		return is_disposable_in(s, host, "lost") && is_done_anywhere(s);
	return step_has_departed(s, host) && is_done_anywhere(s);
}

/* "": it goes on. */
static void
find_outcome(const struct step *s, bool late, char ret[STEP_LINE])
{
	json_t *missing = json_array(), *skipped = json_array(), *host;
	char said[2 * STEP_LINE], names[200];
	size_t i;

	*ret = '\0';
	json_array_foreach(json_object_get(s->what, "hosts"), i, host) {
		step_on(s, json_string_value(host), said);
		if (slice_begins(slice_str(said), "failed") && *ret == '\0')
			snprintf(ret, STEP_LINE, "withdrawn: %.64s has %.400s",
			    json_string_value(host), said);
		else if (strcmp(said, "done") != 0)
			json_array_append(may_skip(s, json_string_value(host)) ? skipped :
			    missing, host);
	}
	if (json_array_size(skipped) == i) /* a step that ran nowhere is not finished */
		json_array_extend(missing, skipped);
	list_print(missing, names, sizeof(names));
	if (*ret == '\0' && json_array_size(missing) == 0)
		snprintf(ret, STEP_LINE, "finished");
	else if (*ret == '\0' && late)
		snprintf(ret, STEP_LINE, "withdrawn: not done in time by %s", names);
	json_decref(missing);
	json_decref(skipped);
}

static int
make_outcome(struct step *s, const char *text)
{
	int err = note_create(s->dir, "outcome", text);
	uint64_t shown;

	(void)gov_barrier(s->place->mount, &shown);
	return note_read(s->dir, "outcome", s->outcome, sizeof(s->outcome)) == 0 ? 0 : err;
}

bool
step_settle(struct step *s)
{
	char outcome[STEP_LINE];
	uint64_t shown;
	bool late;

	if (*s->outcome != '\0' ||
	    note_read(s->dir, "outcome", s->outcome, sizeof(s->outcome)) == 0)
		return true;
	/* Nobody is late only because this host hasn't heard of him. */
	late = step_now_s(s->place) > (uint64_t)gov_int(s->what, "until_s") &&
	    gov_barrier(s->place->mount, &shown) == 0;
	find_outcome(s, late, outcome);
	s->overdue = *outcome != '\0' && make_outcome(s, outcome) != 0;
	return *s->outcome != '\0';
}

int
step_withdraw(struct step *s, const char *why)
{
	char outcome[STEP_LINE];

	snprintf(outcome, sizeof(outcome), "withdrawn: %s", why);
	return step_settle(s) ? 0 : make_outcome(s, outcome);
}

bool
step_is_withdrawn(const struct step *s)
{
	return slice_begins(slice_str(s->outcome), "withdrawn");
}

/* The note keeps a host that returns from exceeding the batch.  A second line prevents an undo. */
static bool
take_slot(const struct step *s, const char *host)
{
	char name[NAME_MAX + 1], said[2 * STEP_LINE];

	if (!may_skip(s, host) || strchr(host, '/') != NULL)
		return false;
	snprintf(name, sizeof(name), "on.%s", host);
	step_on(s, host, said);
	if (*said == '\0')
		return note_create(s->dir, name, "skipped\nnot started") == 0;
	if (strcmp(said, "running") == 0)
		return note_write(s->dir, name, "skipped") == 0;
	return slice_begins(slice_str(said), "skipped");
}

bool
step_has_turn(const struct step *s, const char *host)
{
	long long free_slots = gov_int(s->what, "batch");
	char said[2 * STEP_LINE];
	const json_t *other;
	size_t i;

	if (free_slots <= 0)
		return true;
	json_array_foreach(json_object_get(s->what, "hosts"), i, other) {
		if (json_is_string(other) && strcmp(json_string_value(other), host) == 0)
			return true;
		step_on(s, json_string_value(other), said);
		if (strcmp(said, "done") != 0 && !take_slot(s, json_string_value(other)) &&
		    --free_slots == 0)
			break;
	}
	return false;
}

bool
step_awaits_undo(const struct step *s, const char *host)
{
	char said[2 * STEP_LINE];

	if (!step_is_withdrawn(s))
		return false;
	step_on(s, host, said);
	return *said != '\0' && strchr(said, '\n') == NULL;
}

/* ---- waiting ---- */

void
step_events_init(struct step_events *e, const struct gov_place *place)
{
	*e = (struct step_events){.place = place, .timeout_ms = -1,
	    .inotify = inotify_init1(IN_NONBLOCK | IN_CLOEXEC),
	    .mounts = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC)};
}

void
step_events_fini(struct step_events *e)
{
	if (e->inotify != -1)
		close(e->inotify);
	if (e->mounts != -1)
		close(e->mounts);
}

static void
wake_within(struct step_events *e, uint64_t seconds)
{
	int ms = (int)(seconds < LONGEST_WAIT_S ? seconds : LONGEST_WAIT_S) * 1000;

	if (e->timeout_ms < 0 || ms < e->timeout_ms)
		e->timeout_ms = ms;
}

void
step_events_retry(struct step_events *e)
{
	e->failed = true;
	wake_within(e, RETRY_S);
}

/* The watch on its parent covers a missing directory. */
static void
watch_directory(struct step_events *e, const char *dir, const char *name, uint32_t mask)
{
	char path[PATH_MAX];

	if (snprintf(path, sizeof(path), "%s/%s%s", e->place->mount, dir, name) >= PATH_MAX ||
	    (inotify_add_watch(e->inotify, path, mask) == -1 && errno != ENOENT) || e->mounts == -1)
		step_events_retry(e);
}

void
step_events_watch_list(struct step_events *e)
{
	watch_directory(e, "", "", IN_CREATE | IN_MOVE);
	watch_directory(e, "steps/", "", IN_CREATE | IN_MOVE | IN_DELETE);
}

void
step_events_watch_files(struct step_events *e, const char *name)
{
	watch_directory(e, "steps/", name, IN_CREATE | IN_CLOSE_WRITE | IN_MOVED_TO);
}

void
step_events_watch(struct step_events *e, const struct step *s)
{
	uint64_t now_s = step_now_s(e->place), until_s = (uint64_t)gov_int(s->what, "until_s");
	const char *host;
	json_t *unused;

	step_events_watch_files(e, s->name);
	json_object_foreach(json_object_get(s->what, "disposable"), host, unused)
		watch_directory(e, "nodes/", host, IN_CLOSE_WRITE | IN_DELETE);
	wake_within(e, now_s != 0 && now_s < until_s ? until_s - now_s : RETRY_S);
}

void
step_events_wait(struct step_events *e)
{
	struct pollfd fds[] = {{e->inotify, POLLIN, 0}, {e->mounts, POLLPRI, 0}};
	char events[4096];

	/* A write that keeps failing raises events itself, and must not make the caller spin. */
	(void)poll(fds, e->failed ? 0 : 2, e->timeout_ms);
	while (read(e->inotify, events, sizeof(events)) > 0)
		;
	e->timeout_ms = -1;
	e->failed = false;
}
