/*
 * events.c: the snapshot as server-sent events.
 *
 *	hello	who has logged in
 *	patch	what differs from the last one, as RFC 7386 has it; at first all.  Hosts are
 *		an object by their ids there, so that each is patched by itself
 *	silent	the daemon doesn't answer
 *
 * The next one is made when the last has left: a browser that is slow gets the newest.
 */
#include "config.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "web/web.h"

#define EVENT_MS 500

/* What is the same in both is left out. */
static json_t *
merge_patch(json_t *was, json_t *is)
{
	json_t *patch, *value, *old;
	const char *key;

	if (!json_is_object(was) || !json_is_object(is))
		return json_incref(is);
	patch = json_object();
	json_object_foreach(was, key, value) {
		if (json_object_get(is, key) == NULL)
			json_object_set_new(patch, key, json_null());
	}
	json_object_foreach(is, key, value) {
		old = json_object_get(was, key);
		if (!json_equal(old, value))
			json_object_set_new(patch, key, merge_patch(old, value));
	}
	return patch;
}

static json_t *
fetch_snapshot(const struct web *w)
{
	json_t *snapshot = gov_try(&w->place, json_pack("{s:s}", "request", "snapshot"));
	json_t *hosts = json_object(), *host;
	size_t i;

	json_array_foreach(json_object_get(snapshot, "hosts"), i, host)
		json_object_set(hosts, gov_str(host, "id"), host);
	json_object_set_new(snapshot, "hosts", hosts);
	return snapshot;
}

/* True: the next one is asked for. */
static bool
send_event(int fd, const char *name, json_t *data /* takes */)
{
	char *text = json_dumps(data, JSON_COMPACT | JSON_REAL_PRECISION(10)), more;
	bool sent = text != NULL && dprintf(fd, "event: %s\ndata: %s\n\n", name, text) > 0;

	free(text);
	json_decref(data);
	return sent && read(fd, &more, 1) == 1;
}

void
events_send(const struct web *w, uint64_t until_s, int fd)
{
	json_t *last = NULL, *next, *hello = json_object();
	struct pollfd gone = {.fd = fd};
	bool goes_on;

	json_set_text(hello, "person", gov_person());
	json_set_number(hello, "uid", getuid());
	goes_on = dprintf(fd, "200\n") > 0 && send_event(fd, "hello", hello);
	while (goes_on && clock_wall_ns() / NS_PER_S < until_s) {
		next = fetch_snapshot(w);
		if (next == NULL) {
			goes_on = send_event(fd, "silent", json_object());
		} else {
			goes_on = send_event(fd, "patch", merge_patch(last, next));
			json_decref(last);
			last = next;
		}
		goes_on = goes_on && poll(&gone, 1, EVENT_MS) == 0;
	}
	json_decref(last);
}
