/*
 * notifications.c: the long poll /notifications/v2.
 *
 * A notification ID is computed from the tree alone, so a client can continue on any gateway.  It
 * is the newest revision of the namespace's files and, to cover deletions, of their directories.
 */
#include "config.h"

#include <sys/param.h>

#include <stdio.h>
#include <stdlib.h>
#include <utlist.h>

#include "apollo/request.h"
#include "base/container.h"
#include "gate/pushes.h"

enum { POLL_MS = 60000, CHECK_MS = 3000 };

struct apollo_watch {
	struct apollo_watch *prev, *next;
	struct apollo_namespace *ns; /* may be NULL */
	struct apollo_poll *poll;
};

struct subscription {
	json_t *name;
	json_int_t client_id, initial_id; /* initial_id: this gateway's when the poll began */
	struct apollo_watch watches[APOLLO_OWNERS];
};

struct apollo_poll {
	struct apollo_request rq;
	struct apollo_poll *prev, *next; /* in apollo.woken; prev is NULL otherwise */
	uint64_t woken_rev;		 /* the first revision that put it there */
	bool is_waiting;
	unsigned waited_ms;
	ssize_t charged_bytes;
	size_t n_subscriptions;
	struct subscription subscriptions[];
};

/* Clients do not send their label with a poll, so every gray release of a cluster counts. */
static bool
is_watched(const struct apollo_poll *p, struct slice directory)
{
	const char *name = directory.ptr;

	for (int i = 0; i < APOLLO_CLUSTERS; i++) {
		struct slice c = p->rq.clusters[i].file;

		if (c.len > 0 && directory.len >= c.len && memcmp(name, c.ptr, c.len) == 0 &&
		    (directory.len == c.len || name[c.len] == '@'))
			return true;
	}
	return false;
}

static uint64_t
directories_revision(const struct apollo_poll *p, struct slice owner)
{
	const struct copy *copy = p->rq.apollo->gate->copy;
	const struct copy_key *top = copy_find(copy, owner), *dir;
	uint64_t rev = copy_path_revision(copy, owner);

	if (top == NULL)
		return rev;
	DL_FOREACH (top->children, dir) {
		if (is_watched(p, dir->name))
			rev = MAX(rev, dir->below.rev);
	}
	return MAX(rev, top->below.rev);
}

static json_int_t
notification_id(const struct apollo_poll *p, const struct subscription *s)
{
	uint64_t files = 0, directories = 0;

	for (int i = 0; i < APOLLO_OWNERS; i++) {
		const struct apollo_namespace *ns = s->watches[i].ns;
		const struct apollo_file *f;
		uint64_t rev;

		if (ns == NULL)
			continue;
		DL_FOREACH (ns->files, f) {
			if (is_watched(p, f->directory))
				files = MAX(files, f->version->modified);
		}
		rev = directories_revision(p, ns->owner);
		directories = MAX(directories, rev);
	}
	/* A new client of a missing namespace has nothing to fetch. */
	return files == 0 && s->client_id <= 0 ? s->client_id : (json_int_t)MAX(files, directories);
}

static json_t *
describe_change(const struct apollo_poll *p, const struct subscription *s, json_int_t id)
{
	struct slice name = apollo_strip_properties(slice_str(json_string_value(s->name)));
	char key[3 * (LIMIT_NAME + 1)];

	snprintf(key, sizeof(key), "%s+%s+%.*s", (const char *)p->rq.app.text.ptr,
	    p->rq.clusters[0].text.len > 0 ? (const char *)p->rq.clusters[0].text.ptr : "default",
	    (int)name.len, (const char *)name.ptr);
	return json_pack("{ss% sI s{s{sI}}}", "namespaceName", name.ptr, name.len,
	    "notificationId", id, "messages", "details", key, id);
}

/*
 * A client's ID can be higher than ours, if it comes from Apollo itself or from before a restore
 * from backup.  It is corrected at the next change or when the poll ends.  Doing that at once
 * would make a client that ignores lower IDs poll in a tight loop.
 */
static void
check_poll(struct apollo_poll *p, bool corrects)
{
	json_t *changes = json_array();

	for (size_t i = 0; i < p->n_subscriptions; i++) {
		const struct subscription *s = &p->subscriptions[i];
		json_int_t id = notification_id(p, s);

		if (id > s->client_id || (id < s->client_id && (corrects || id != s->initial_id)))
			json_array_append_new(changes, describe_change(p, s, id));
	}
	p->is_waiting = json_array_size(changes) == 0;
	if (p->is_waiting)
		json_decref(changes);
	else
		apollo_respond(p->rq.call, 200, changes);
}

/* Without a quorum, "not modified" may be false.  An error makes clients try another gateway. */
static void
on_poll_timer(struct http_call *call)
{
	struct apollo_poll *p = call->state;
	const struct gate *gate = p->rq.apollo->gate;

	p->waited_ms += CHECK_MS;
	if (p->waited_ms < POLL_MS && !gate_is_stranded(gate)) {
		http_set_timer(call, CHECK_MS, on_poll_timer);
		return;
	}
	if (gate_is_readable(gate))
		check_poll(p, gate->status->health == DOORWAY_OK);
	if (p->is_waiting && gate_is_stranded(gate))
		apollo_fail_unavailable(call);
	else if (p->is_waiting)
		http_respond(call, 304, NULL, SLICE_EMPTY);
	p->is_waiting = false;
}

static void
run_poll(struct gate_request *wait)
{
	struct apollo_poll *p = container_of(wait, struct apollo_poll, rq.wait);

	if (!apollo_identify(&p->rq) || !apollo_admit(&p->rq))
		return;
	for (size_t i = 0; i < p->n_subscriptions; i++) {
		struct subscription *s = &p->subscriptions[i];
		struct apollo_namespace *ns[APOLLO_OWNERS];

		apollo_namespaces(&p->rq, slice_str(json_string_value(s->name)), ns);
		for (int o = 0; o < APOLLO_OWNERS; o++) {
			s->watches[o] = (struct apollo_watch){.ns = ns[o], .poll = p};
			if (ns[o] != NULL)
				DL_APPEND(ns[o]->watches, &s->watches[o]);
		}
		s->initial_id = notification_id(p, s);
	}
	http_set_timer(p->rq.call, CHECK_MS, on_poll_timer);
	check_poll(p, false);
}

static void
end_subscription(struct apollo *a, struct subscription *s)
{
	for (struct apollo_watch *w = s->watches; w < s->watches + APOLLO_OWNERS; w++) {
		if (w->ns != NULL)
			DL_DELETE(w->ns->watches, w);
		apollo_index_release(&a->index, w->ns);
	}
	json_decref(s->name);
}

static void
on_poll_ended(struct http_call *call)
{
	struct apollo_poll *p = call->state;
	struct apollo *a = call->arg;

	apollo_request_fini(&p->rq);
	if (p->prev != NULL)
		DL_DELETE(a->woken, p);
	for (size_t i = 0; i < p->n_subscriptions; i++)
		end_subscription(a, &p->subscriptions[i]);
	gate_conn_charge(&call->conn->base, -p->charged_bytes);
	free(p);
}

/* Like Apollo, this accepts a quoted ID and skips an entry without a name. */
static bool
add_subscription(struct apollo_poll *p, const json_t *entry)
{
	json_t *name = json_object_get(entry, "namespaceName");
	const json_t *id = json_object_get(entry, "notificationId");

	if (json_string_length(name) == 0)
		return true;
	p->subscriptions[p->n_subscriptions++] = (struct subscription){.name = json_incref(name),
	    .client_id = json_is_string(id) ? strtoll(json_string_value(id), NULL, 10) :
	    json_integer_value(id)};
	return apollo_check_name(p->rq.call, "namespaceName", slice_str(json_string_value(name)));
}

void
apollo_poll(struct http_call *call)
{
	struct slice text = http_param(call, "notifications");
	json_t *list = json_loadb(text.ptr, text.len, 0, NULL);
	size_t n = json_array_size(list) <= APOLLO_MAX_NAMESPACES ? json_array_size(list) : 0;
	size_t size = sizeof(struct apollo_poll) + n * sizeof(struct subscription);
	struct apollo_poll *p = gate_allocate(size);
	bool is_valid = apollo_request_init(&p->rq, call, http_param(call, "appId"),
	    http_param(call, "cluster"));

	call->state = p;
	call->ended = on_poll_ended;
	p->rq.wait.run = run_poll;
	/* Watching a missing namespace adds it to the index. */
	p->charged_bytes = (ssize_t)(size + text.len + APOLLO_OWNERS *
	    (text.len + n * (sizeof(struct apollo_namespace) + p->rq.app.file.len)));
	gate_conn_charge(&call->conn->base, p->charged_bytes);
	for (size_t i = 0; i < n && is_valid; i++)
		is_valid = add_subscription(p, json_array_get(list, i));
	json_decref(list);
	if (is_valid && p->n_subscriptions == 0)
		apollo_fail(call, 400, "notifications must be a JSON array of 1 to %d objects with "
		    "namespaceName and notificationId", APOLLO_MAX_NAMESPACES);
	else if (is_valid)
		gate_begin(&p->rq.wait);
}

/* The answer waits for the rest of the revision, so that it names all changed namespaces. */
void
apollo_wake_polls(struct apollo *a, const struct apollo_namespace *ns, uint64_t rev)
{
	const struct apollo_watch *w;

	DL_FOREACH (ns->watches, w) {
		if (w->poll->prev != NULL)
			continue;
		w->poll->woken_rev = rev;
		DL_APPEND(a->woken, w->poll);
	}
}

void
apollo_answer_polls(struct apollo *a)
{
	while (a->woken != NULL && gate_is_readable(a->gate)) {
		struct apollo_poll *p = a->woken;

		DL_DELETE(a->woken, p);
		p->prev = NULL;
		if (!p->is_waiting)
			continue;
		check_poll(p, false);
		if (!p->is_waiting)
			gate_count_push(a->gate, p->woken_rev);
	}
}
