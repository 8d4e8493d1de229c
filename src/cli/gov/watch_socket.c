/*
 * watch_socket.c: gov watch on a host without a mount.
 *
 * The "events" request takes the place of inotify.  The revision of every watched path is
 * remembered.  After a restart of govfsd or lost events, the paths are listed again and the
 * differences are reported.  Events are requested before each listing, so nothing falls between.
 * tests/events/watch_sources.t has the events that this and inotify must both print.
 */
#include "config.h"

#include <sys/inotify.h>

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/limits.h"
#include "gov/files.h"

enum { RECONNECT_MS = 200, IS_DIRECTORY = -1 };

struct socket_operand {
	struct socket_watcher *watcher;
	const char *given;
	struct gov_place place;
	json_int_t id;	 /* of its "events" request */
	json_t *known;	 /* by path: the revision of its content, or IS_DIRECTORY */
	json_t *missing; /* during a scan: the known paths not seen yet */
	json_t *moving;	 /* as `known', by the path below a directory that has just left; or NULL */
	json_t *departure;	/* the last "moved_from" event of a directory */
	const char *arrival;	/* the directory that was moved in and caused this scan; or NULL */
	json_int_t arrival_rev; /* of that rename */
};

struct socket_watcher {
	struct gov_connection events, lists;
	struct socket_operand *operands;
	int n_operands;
	watch_print_fn *print;
	bool began, done;
	int code;
};

static void
emit(struct socket_operand *op, uint32_t mask, const char *rel, json_int_t version)
{
	struct socket_watcher *w = op->watcher;
	const char *below = rel + strnlen(rel, strlen(op->place.rel));
	char path[2 * LIMIT_PATH + 2];
	bool gone = (mask & (IN_DELETE | IN_MOVED_FROM)) != 0;

	if (!w->began || w->done)
		return;
	below += *below == '/';
	snprintf(path, sizeof(path), "%s%s%s", op->given, *below != '\0' ? "/" : "", below);
	if (gone && *below == '\0')
		mask = mask == IN_DELETE ? IN_DELETE_SELF : IN_MOVE_SELF;
	else if (version == IS_DIRECTORY)
		mask |= IN_ISDIR;
	w->done = !w->print(mask, path, gone || version == IS_DIRECTORY ? 0 : (uint64_t)version);
}

static json_int_t
version_of(const json_t *entry, const char *key)
{
	return strcmp(gov_str(entry, "type"), "directory") == 0 ? IS_DIRECTORY :
	    gov_int(entry, key);
}

static bool
is_below(const char *rel, const char *dir)
{
	const size_t len = strlen(dir);

	return strncmp(rel, dir, len) == 0 && rel[len] == '/';
}

/* Any other file that the scan finds needs CLOSE_WRITE, because its own event is skipped. */
static bool
came_with_arrival(const struct socket_operand *op, const char *rel, json_int_t version)
{
	return op->arrival != NULL && is_below(rel, op->arrival) && version < op->arrival_rev;
}

static void
on_listed(void *arg, json_t *entry)
{
	struct socket_operand *op = arg;
	char *rel = gov_json_path(entry, "path");
	json_int_t version = version_of(entry, "rev");
	json_int_t old = json_integer_value(json_object_get(op->known, rel));
	const bool was_only_moved = old == 0 && came_with_arrival(op, rel, version);

	if (old == 0 || (old == IS_DIRECTORY) != (version == IS_DIRECTORY))
		emit(op, IN_CREATE, rel, version);
	if (old != version && version != IS_DIRECTORY && !was_only_moved)
		emit(op, IN_CLOSE_WRITE, rel, version);
	json_object_set_new_nocheck(op->known, rel, json_integer(version));
	json_object_del(op->missing, rel);
	free(rel);
}

static void
stop_watching(struct socket_watcher *w, int code)
{
	w->code = code;
	w->done = true;
}

/* 0 and the last reply, or -errno. */
static int
list_operand(struct socket_operand *op, json_t **ret_reply)
{
	json_t *request = path_request("get", op->place.rel);
	char *real;
	int err;

	json_object_set_new(request, "content", json_false());
	err = gov_connection_call(&op->watcher->lists, request, ret_reply);
	json_decref(request);
	if (err != 0 || gov_refusal(*ret_reply) != REFUSAL_NONE)
		return err;
	real = gov_json_path(*ret_reply, "path");
	if (strcmp(real, op->place.rel) != 0)
		stop_watching(op->watcher, gov_fail("%s: watching through a symbolic link needs a "
		    "mount; watch a directory that contains both the link and %s", op->given,
		    real));
	free(real);
	on_listed(op, *ret_reply);
	if (version_of(*ret_reply, "rev") != IS_DIRECTORY)
		return 0;
	json_decref(*ret_reply);
	*ret_reply = NULL;
	request = path_request("list", op->place.rel);
	json_object_set_new(request, "recursive", json_true());
	return list_entries(&op->watcher->lists, request, on_listed, op, ret_reply);
}

static int
scan(struct socket_operand *op)
{
	json_t *reply = NULL, *version;
	enum refusal refusal;
	const char *rel;
	int err;

	op->missing = json_copy(op->known);
	err = list_operand(op, &reply);
	refusal = err == 0 ? gov_refusal(reply) : REFUSAL_NONE;
	if (refusal != REFUSAL_NONE && (!op->watcher->began ||
	    (refusal != REFUSAL_not_found && refusal != REFUSAL_not_directory)))
		stop_watching(op->watcher, gov_fail_reply(op->given, reply));
	if (err != 0)
		json_object_clear(op->missing);
	json_object_foreach(op->missing, rel, version) {
		emit(op, IN_DELETE, rel, json_integer_value(version));
		json_object_del(op->known, rel);
	}
	json_decref(op->missing);
	json_decref(reply);
	return err;
}

/* With inotify, a directory below the operand also reports on itself, with a final slash. */
static void
emit_self(struct socket_operand *op, uint32_t mask, const char *rel)
{
	char path[LIMIT_PATH + 2];

	snprintf(path, sizeof(path), "%s/", rel);
	emit(op, mask, path, 0);
}

static void
emit_event(struct socket_operand *op, const json_t *event, const char *rel)
{
	static const struct {
		const char *op;
		uint32_t mask;
	} masks[] = {{"create", IN_CREATE}, {"create", IN_MODIFY}, {"create", IN_CLOSE_WRITE},
	    {"mkdir", IN_CREATE}, {"symlink", IN_CREATE}, {"link", IN_CREATE}, {"write", IN_MODIFY},
	    {"write", IN_CLOSE_WRITE}, {"attr", IN_ATTRIB}, {"unlink", IN_DELETE},
	    {"rmdir", IN_DELETE}, {"moved_from", IN_MOVED_FROM}, {"moved_to", IN_MOVED_TO}};
	json_int_t version = version_of(event, "content_rev");
	const bool has_content = strcmp(gov_str(event, "op"), "create") == 0 ||
	    strcmp(gov_str(event, "op"), "write") == 0;
	const bool is_empty_create = strcmp(gov_str(event, "op"), "create") == 0 &&
	    gov_int(event, "size") == 0;

	/* A listing that overtook this event has reported it already. */
	if (has_content && version > 0 &&
	    json_integer_value(json_object_get(op->known, rel)) == version)
		return;
	for (size_t i = 0; i < sizeof(masks) / sizeof(*masks); i++) {
		if (strcmp(masks[i].op, gov_str(event, "op")) != 0)
			continue;
		if (masks[i].mask == IN_MODIFY && is_empty_create)
			continue;
		emit(op, masks[i].mask, rel, version);
		if (masks[i].mask & (IN_DELETE | IN_MOVED_FROM))
			json_object_del(op->known, rel);
		else
			json_object_set_new_nocheck(op->known, rel, json_integer(version));
	}
}

/* Takes the paths below that directory out of `known', and returns them. */
static json_t *
detach_below(struct socket_operand *op, const char *dir)
{
	const size_t len = strlen(dir);
	json_t *below = json_object(), *version;
	const char *rel;
	void *next;

	json_object_foreach_safe(op->known, next, rel, version) {
		if (!is_below(rel, dir))
			continue;
		json_object_set_nocheck(below, rel + len, version);
		json_object_del(op->known, rel);
	}
	return below;
}

static void
attach_below(struct socket_operand *op, const char *dir, json_t *below)
{
	char rel[2 * LIMIT_PATH + 2];
	const char *rest;
	json_t *version;

	json_object_foreach(below, rest, version) {
		snprintf(rel, sizeof(rel), "%s%s", dir, rest);
		json_object_set_nocheck(op->known, rel, version);
	}
}

/* One revision can also move a directory out and another one in, even under the same name. */
static bool
is_same_rename(const json_t *from, const json_t *to)
{
	return gov_int(from, "rev") == gov_int(to, "rev") &&
	    gov_int(from, "content_rev") == gov_int(to, "content_rev") &&
	    strcmp(gov_str(from, "path"), gov_str(to, "path")) != 0;
}

/* For a directory below the operand.  `left' has the content of one that the last event moved. */
static int
take_directory_event(struct socket_operand *op, const json_t *event, const char *rel, json_t *left)
{
	const char *what = gov_str(event, "op");
	int err = 0;

	if (strcmp(what, "rmdir") == 0)
		emit_self(op, IN_DELETE_SELF, rel);
	emit_event(op, event, rel);
	if (strcmp(what, "attr") == 0) {
		emit_self(op, IN_ATTRIB | IN_ISDIR, rel);
	} else if (strcmp(what, "moved_from") == 0) {
		op->moving = detach_below(op, rel);
		json_decref(op->departure);
		op->departure = json_deep_copy(event);
	} else if (strcmp(what, "moved_to") == 0 && left != NULL &&
	    is_same_rename(op->departure, event)) {
		attach_below(op, rel, left);
		emit_self(op, IN_MOVE_SELF, rel);
	} else if (strcmp(what, "moved_to") == 0) {
		op->arrival = rel;
		op->arrival_rev = gov_int(event, "rev");
		err = scan(op);
		op->arrival = NULL;
	}
	return err;
}

static int
take_event(struct socket_operand *op, const json_t *event)
{
	char *rel = gov_json_path(event, "path");
	const bool is_above = strlen(rel) < strlen(op->place.rel);
	const bool is_operand = strcmp(rel, op->place.rel) == 0;
	const bool is_dir = version_of(event, "content_rev") == IS_DIRECTORY;
	const bool is_link = strcmp(gov_str(event, "type"), "link") == 0;
	const bool moves = slice_begins(slice_str(gov_str(event, "op")), "moved_");
	json_t *left = op->moving;
	int err = 0;

	op->moving = NULL;
	if (is_above) {
		err = scan(op);
	} else if (is_dir && !is_operand) {
		err = take_directory_event(op, event, rel, left);
	} else {
		emit_event(op, event, rel);
		if (is_operand && (is_link || (is_dir && moves)))
			err = scan(op);
	}
	json_decref(left);
	free(rel);
	return err;
}

static int
take_line(struct socket_watcher *w, const json_t *line)
{
	struct socket_operand *op = w->operands, *last = op + w->n_operands - 1;
	int err;

	while (op < last && op->id != gov_int(line, "request_id"))
		op++;
	if (json_object_get(line, "ok") == NULL)
		return json_object_get(line, "op") != NULL ? take_event(op, line) : 0;
	if (gov_refusal(line) == REFUSAL_events_lost)
		return -ERESTART;
	if (gov_refusal(line) != REFUSAL_NONE) {
		stop_watching(w, gov_fail_reply(op->given, line));
		return 0;
	}
	err = scan(op);
	if (err == 0 && op == last && !w->began && !w->done) {
		w->began = true;
		gov_note("watching");
	}
	return err;
}

/* Until the connection fails, or the watch is done. */
static int
follow_events(struct socket_watcher *w)
{
	json_t *line;
	int err = 0;

	for (int i = 0; i < w->n_operands && err == 0; i++) {
		json_t *request = path_request("events", w->operands[i].place.rel);

		w->operands[i].id = gov_connection_send(&w->events, request);
		err = w->operands[i].id < 0 ? (int)w->operands[i].id : 0;
		json_decref(request);
	}
	while (err == 0 && !w->done) {
		struct pollfd p[] = {{.fd = STDOUT_FILENO},
		    {.fd = w->events.fd, .events = gov_connection_events(&w->events)}};

		err = gov_connection_receive(&w->events, &line);
		if (err == 1) {
			err = take_line(w, line);
			json_decref(line);
		} else if (err == 0) {
			err = poll(p, 2, LIMIT_CTL_ANSWER_S * 1000) == 0 ? -EAGAIN : 0;
			w->done = p[0].revents != 0;
		}
	}
	gov_connection_close(&w->events);
	gov_connection_close(&w->lists);
	return err;
}

static void
watch_until_done(struct socket_watcher *w)
{
	const char *control = w->operands[0].place.control;
	struct pollfd out = {.fd = STDOUT_FILENO};

	gov_connection_init(&w->events, control);
	gov_connection_init(&w->lists, control);
	while (!w->done) {
		int err = follow_events(w);

		if (err != 0 && err != -ERESTART && !w->began)
			stop_watching(w, gov_fail_daemon(control, err));
		else if (err == -EPIPE || err == -EAGAIN)
			gov_note("lost the connection to govfsd; waiting to reconnect");
		w->done = w->done || poll(&out, 1, RECONNECT_MS) > 0;
	}
}

int
watch_socket(const struct gov_args *args, watch_print_fn *print)
{
	struct socket_watcher w = {.print = print,
	    .operands = calloc((size_t)args->argc, sizeof(*w.operands))};

	if (w.operands == NULL)
		return gov_fail("out of memory");
	for (; w.n_operands < args->argc && !w.done; w.n_operands++) {
		struct socket_operand *op = &w.operands[w.n_operands];
		char *given = args->argv[w.n_operands];

		for (size_t len = strlen(given); len > 1 && given[len - 1] == '/'; len--)
			given[len - 1] = '\0';
		*op = (struct socket_operand){&w, given, .known = json_object()};
		if (!gov_find_unmounted(args, given, &op->place))
			stop_watching(&w, gov_fail("%s: not in the same tree as %s", given,
			    args->argv[0]));
	}
	watch_until_done(&w);
	for (int i = 0; i < w.n_operands; i++) {
		gov_place_fini(&w.operands[i].place);
		json_decref(w.operands[i].known);
		json_decref(w.operands[i].moving);
		json_decref(w.operands[i].departure);
	}
	free(w.operands);
	return w.code;
}
