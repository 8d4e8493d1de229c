/*
 * step.c: see step.h.
 */
#include "config.h"

#include "govrules/step.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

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
	json_t *status = gov_try(place, json_pack("{s:s}", "request", "status"));
	uint64_t now_s = (uint64_t)gov_int(status, "time_ms") / 1000;

	json_decref(status);
	return now_s;
}

/* "": it goes on. */
static void
find_outcome(const struct step *s, bool late, char ret[STEP_LINE])
{
	json_t *missing = json_array(), *host;
	char said[2 * STEP_LINE], names[200];
	size_t i;

	*ret = '\0';
	json_array_foreach(json_object_get(s->what, "hosts"), i, host) {
		step_on(s, json_string_value(host), said);
		if (slice_begins(slice_str(said), "failed") && *ret == '\0')
			snprintf(ret, STEP_LINE, "withdrawn: %.64s has %.400s",
			    json_string_value(host), said);
		else if (strcmp(said, "done") != 0)
			json_array_append(missing, host);
	}
	list_print(missing, names, sizeof(names));
	if (*ret == '\0' && json_array_size(missing) == 0)
		snprintf(ret, STEP_LINE, "finished");
	else if (*ret == '\0' && late)
		snprintf(ret, STEP_LINE, "withdrawn: not done in time by %s", names);
	json_decref(missing);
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
	return *outcome != '\0' && make_outcome(s, outcome) == 0;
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
