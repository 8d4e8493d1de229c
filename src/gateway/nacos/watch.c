/*
 * watch.c: which clients listen to which configurations and services.
 *
 * A change only marks watches as due.  The notification is built when the client can take it, so
 * a slow client needs no queue.
 */
#include "config.h"

#include "nacos/nacos_internal.h"

#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#include "gate/pushes.h"

/* A configuration file or service directory that is watched.  It need not exist. */
struct nacos_topic {
	struct nacos_watch *watches;
	enum nacos_kind kind;
	struct nacos_topic *prev, *next; /* while in nacos->changed */
	uint64_t rev;			 /* the first revision that put it there */
	UT_hash_handle hh;
	char path[];
};

struct nacos_watch {
	struct nacos_watcher *watcher;
	struct nacos_topic *topic;
	struct nacos_watch *prev, *next;	 /* in the topic */
	struct nacos_watch *due_prev, *due_next; /* while due */
	uint64_t due_rev;			 /* what made it due; 0: the subscription */
	UT_hash_handle hh;			 /* in the watcher */
	char subject[];				 /* JSON */
};

static enum nacos_kind
kind_of(struct slice path)
{
	return slice_begins(path, NACOS_SERVICES "/") ? NACOS_SERVICE : NACOS_CONFIG;
}

static ssize_t
watch_bytes(const struct nacos_watch *w)
{
	return (ssize_t)(sizeof(*w) + w->hh.keylen + sizeof(*w->topic) + w->topic->hh.keylen);
}

static void
mark_watch_due(struct nacos_watch *w, uint64_t rev)
{
	if (w->due_prev == NULL) {
		w->due_rev = rev;
		DL_APPEND2(w->watcher->due, w, due_prev, due_next);
	}
	nacos_watcher_wake(w->watcher);
}

static void
add_watch(struct nacos_watcher *watcher, const char *path, const char *subject)
{
	struct nacos_watch *w = gate_allocate(sizeof(*w) + strlen(subject) + 1);
	struct nacos_topic *topic;

	HASH_FIND_STR(watcher->nacos->topics, path, topic);
	if (topic == NULL) {
		topic = gate_allocate(sizeof(*topic) + strlen(path) + 1);
		topic->kind = kind_of(slice_copy(topic->path, slice_str(path)));
		HASH_ADD_STR(watcher->nacos->topics, path, topic);
	}
	w->watcher = watcher;
	w->topic = topic;
	(void)slice_copy(w->subject, slice_str(subject));
	DL_APPEND(topic->watches, w);
	HASH_ADD_STR(watcher->watches, subject, w);
	gate_conn_charge(watcher->conn, watch_bytes(w));
	/* When the Rust client subscribes again, it discards the list in the response. */
	if (topic->kind == NACOS_SERVICE)
		mark_watch_due(w, 0);
}

static void
remove_watch(struct nacos_watcher *watcher, struct nacos_watch *w)
{
	struct nacos_topic *topic = w->topic;
	struct nacos *n = watcher->nacos;

	gate_conn_charge(watcher->conn, -watch_bytes(w));
	assert(watcher->watches != NULL && n->topics != NULL);
	if (w->due_prev != NULL)
		DL_DELETE2(watcher->due, w, due_prev, due_next);
	HASH_DEL(watcher->watches, w);
	DL_DELETE(topic->watches, w);
	free(w);
	if (topic->watches != NULL)
		return;
	if (topic->prev != NULL)
		DL_DELETE(n->changed[topic->kind], topic);
	HASH_DEL(n->topics, topic);
	free(topic);
}

bool
nacos_watch_set(struct nacos_watcher *watcher, const char *path, const json_t *subject,
    bool is_wanted)
{
	bool has_room = HASH_COUNT(watcher->watches) < LIMIT_NACOS_WATCHES, is_new;
	char *text = json_dumps(subject, JSON_COMPACT);
	struct nacos_watch *w;

	HASH_FIND_STR(watcher->watches, text, w);
	is_new = is_wanted && w == NULL;
	if (is_new && has_room)
		add_watch(watcher, path, text);
	else if (!is_wanted && w != NULL)
		remove_watch(watcher, w);
	free(text);
	return !is_new || has_room;
}

json_t *
nacos_watch_take_due(struct nacos_watcher *watcher, enum nacos_kind *ret_kind)
{
	struct nacos_watch *w = watcher->due;

	if (w == NULL)
		return NULL;
	DL_DELETE2(watcher->due, w, due_prev, due_next);
	w->due_prev = NULL;
	gate_count_push(watcher->nacos->gate, w->due_rev);
	*ret_kind = w->topic->kind;
	return nacos_parse_object(slice_str(w->subject));
}

uint64_t
nacos_watcher_due_rev(const struct nacos_watcher *watcher)
{
	return watcher->due != NULL ? watcher->due->due_rev : 0;
}

void
nacos_watcher_wake(struct nacos_watcher *watcher)
{
	if (watcher->prev == NULL)
		DL_APPEND(watcher->nacos->woken, watcher);
}

static void
unwake_watcher(struct nacos_watcher *watcher)
{
	if (watcher->prev != NULL)
		DL_DELETE(watcher->nacos->woken, watcher);
	watcher->prev = NULL;
}

void
nacos_watcher_fini(struct nacos_watcher *watcher)
{
	struct nacos_watch *w, *next;

	unwake_watcher(watcher);
	HASH_ITER (hh, watcher->watches, w, next)
		remove_watch(watcher, w);
}

void
nacos_watches_note(struct nacos *n, struct slice path, uint64_t rev)
{
	struct nacos_topic *topic;
	struct nacos_path regular;
	struct slice instance;

	if (kind_of(path) == NACOS_SERVICE)
		(void)nacos_split_last(path, '/', &path, &instance);
	else if (nacos_regular_path(path, &regular))
		path = slice_str(regular.text);
	HASH_FIND(hh, n->topics, path.ptr, (unsigned)path.len, topic);
	if (topic == NULL || topic->prev != NULL)
		return;
	topic->rev = rev;
	DL_APPEND(n->changed[topic->kind], topic);
}

void
nacos_watches_deliver(struct nacos *n, enum nacos_kind kind)
{
	if (!gate_is_readable(n->gate))
		return;
	for (struct nacos_topic *topic = n->changed[kind]; topic != NULL; topic = topic->next) {
		topic->prev = NULL;
		for (struct nacos_watch *w = topic->watches; w != NULL; w = w->next)
			mark_watch_due(w, topic->rev);
	}
	n->changed[kind] = NULL;
	while (n->woken != NULL && !n->gate->is_shedding) {
		struct nacos_watcher *watcher = n->woken;

		unwake_watcher(watcher);
		watcher->deliver(watcher);
	}
}
