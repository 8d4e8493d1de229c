/*
 * session.c: gRPC connections: their pushes, and the TTL file that holds their instances.
 *
 * Clients register and subscribe again only after a reconnect.  So the gateway closes a connection
 * whenever it can no longer keep that connection's instances or subscriptions.
 */
#include "config.h"

#include "nacos/nacos_internal.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

#include "base/container.h"
#include "command/refusal.h"
#include "gate/identity.h"

enum { RENEW_S = 3, PROBE_S = LIMIT_NACOS_SILENCE_S / 2 };

/* The instances stay until the file expires, which gives the client time to take them over. */
static void
evict_session(struct nacos_session *s, const char *why)
{
	s->is_evicted = true;
	gate_conn_close(s->watcher.conn, why);
}

static bool
push_request(struct nacos_session *s, const char *type, const json_t *fields, struct slice list)
{
	json_t *body = json_pack("{s{} so}", "headers", "requestId",
	    json_sprintf("%u", ++s->n_pushes));
	bool fits;

	(void)json_object_update_new(body, json_deep_copy(fields));
	fits = nacos_send(s->stream, type, body, list);
	json_decref(body);
	return fits;
}

static void
push_list(struct nacos_session *s, const json_t *subject)
{
	struct nacos *n = s->watcher.nacos;
	struct nacos_path path;
	struct buf list;

	/* An empty list would tell the client that the service is down. */
	(void)nacos_service_path(subject, &path);
	if (!copy_may_read(n->gate->copy, s->user, slice_str(path.text), NULL)) {
		evict_session(s, "it may no longer read a service");
		return;
	}
	buf_init(&list, LIMIT_NACOS_MESSAGE);
	(void)nacos_encode_list(n, subject, s->user, false, &list);
	if (buf_error(&list) != 0 ||
	    !push_request(s, "NotifySubscriberRequest", subject, buf_slice(&list)))
		gate_limit(n->gate, "the instance list of %s exceeds 10 MiB, so subscribers are "
		    "not updated; reduce the metadata", path.text);
	buf_fini(&list);
}

static void
on_woken(struct nacos_watcher *watcher)
{
	struct nacos_session *s = container_of(watcher, struct nacos_session, watcher);
	enum nacos_kind kind;
	json_t *subject;

	while (s->stream != NULL && http_is_writable(s->stream) &&
	    (subject = nacos_watch_take_due(watcher, &kind)) != NULL) {
		if (kind == NACOS_SERVICE)
			push_list(s, subject);
		else
			(void)push_request(s, "ConfigChangeNotifyRequest", subject, SLICE_EMPTY);
		json_decref(subject);
	}
}

static void
add_vacant(struct nacos_session *s, json_t *paths)
{
	struct nacos *n = s->watcher.nacos;
	json_t *settings;
	const char *path;

	json_object_foreach(paths, path, settings) {
		if (nacos_find_file(n, path) != NULL)
			continue;
		nacos_expect(n, path);
		nacos_apply_update(n, path, settings);
		(void)nacos_add_settings(n, (struct deal_item){.what = DEAL_SET,
		    .path = slice_str(path), .lease = slice_str(s->path), .mark = s->id}, settings);
	}
}

/* Registers the displaced instances whose files are gone.  keep_alive() retries a failure. */
static void
reclaim_instances(struct gate_request *reclaim)
{
	struct nacos_session *s = container_of(reclaim, struct nacos_session, reclaim);
	struct buf *items = &s->watcher.nacos->items;
	const char *service;
	json_t *paths;

	buf_reset(items);
	if (reclaim->phase == GATE_DEALT && reclaim->err != 0) {
		gate_log_refused_write(s->watcher.conn, s->user, slice_str(NACOS_SERVICES),
		    slice_str(refusal_info(reclaim->ask.refusal)->code));
	} else if (reclaim->phase == GATE_FRESH || reclaim->phase == GATE_SYNCED) {
		json_object_foreach(s->displaced, service, paths)
			add_vacant(s, paths);
	}
	if (items->len > 0 && buf_error(items) == 0)
		gate_submit(reclaim, s->user, s->watcher.conn->subject, buf_slice(items));
	else if (s->registrations != NULL)
		gate_begin(&s->registrations->wait);
}

static void
begin_reclaim(struct nacos_session *s)
{
	if (json_object_size(s->displaced) > 0 && s->registrations == NULL &&
	    !gate_is_waiting(&s->reclaim) && !s->watcher.conn->stream.closing)
		gate_begin(&s->reclaim);
}

void
nacos_sessions_reclaim(struct nacos *n)
{
	for (struct nacos_session *s = n->sessions; n->has_vacancy && s != NULL; s = s->hh.next)
		begin_reclaim(s);
	n->has_vacancy = false;
}

struct nacos_session *
nacos_session_heard(struct http_call *http)
{
	struct nacos_session *s = http->conn->state;
	struct nacos *n = http->arg;

	if (s == NULL) {
		s = http->conn->state = gate_allocate(sizeof(*s));
		s->watcher = (struct nacos_watcher){.nacos = n, .conn = &http->conn->base,
		    .deliver = on_woken};
		while (s->id <= NACOS_MARK_HEARTBEAT)
			randombytes_buf(&s->id, sizeof(s->id));
		(void)snprintf(s->path, sizeof(s->path), "%s/%016" PRIx64, KEY_SESSIONS, s->id);
		s->instances = json_object();
		s->displaced = json_object();
		s->reclaim = (struct gate_request){.gate = n->gate, .run = reclaim_instances};
		HASH_ADD(hh, n->sessions, id, sizeof(s->id), s);
	}
	s->silent_s = 0;
	return s;
}

static void
on_stream_writable(struct http_call *stream)
{
	struct nacos_session *s = stream->conn->state;

	nacos_watcher_wake(&s->watcher);
}

static void
on_stream_ended(struct http_call *stream)
{
	struct nacos_session *s = stream->conn->state;

	s->stream = NULL;
	gate_conn_close(s->watcher.conn, "its stream has ended");
}

void
nacos_session_open_stream(struct http_call *stream)
{
	struct nacos_session *s = nacos_session_heard(stream);

	if (s->stream != NULL) {
		grpc_finish(stream, GRPC_ALREADY_EXISTS, "this connection already has a stream; "
		    "a proxy must forward TCP connections, not gRPC calls");
		return;
	}
	/* The Rust client reconnects only if the stream that it loses had received its headers. */
	http_begin(stream, NACOS_OK, "application/grpc");
	s->stream = stream;
	stream->ended = on_stream_ended;
	stream->writable = on_stream_writable;
	nacos_watcher_wake(&s->watcher);
}

/* If the removal fails, the file expires. */
static void
remove_file(struct gate_request *removal)
{
	struct nacos_session *s = container_of(removal, struct nacos_session, removal);
	struct buf *items = &s->watcher.nacos->items;

	if (removal->phase == GATE_DEALT || removal->phase == GATE_FAILED) {
		free(s);
		return;
	}
	buf_reset(items);
	deal_add(items, &(const struct deal_item){.what = DEAL_REMOVE, .path = slice_str(s->path)});
	gate_submit(removal, NULL, NULL, buf_slice(items));
}

void
nacos_session_closed(struct http_conn *conn, void *nacos)
{
	struct nacos_session *s = conn->state;
	struct nacos *n = nacos;

	if (s == NULL)
		return;
	HASH_DEL(n->sessions, s);
	nacos_watcher_fini(&s->watcher);
	gate_renewal_cancel(&s->renewal);
	copy_user_release(s->user);
	json_decref(s->instances);
	json_decref(s->displaced);
	gate_cancel(&s->reclaim);
	/* Without a leader, the client has probably left for another gateway. */
	if (!s->may_have_file || s->is_evicted || gate_is_stranded(n->gate) ||
	    n->gate->status->health != DOORWAY_OK) {
		free(s);
		return;
	}
	s->removal = (struct gate_request){.gate = n->gate, .run = remove_file};
	gate_begin(&s->removal);
}

static struct nacos_session *
find_owner(const struct nacos *n, const struct copy_version *version)
{
	struct nacos_session *s = NULL;

	if (version != NULL)
		HASH_FIND(hh, n->sessions, &version->mark, sizeof(version->mark), s);
	return s;
}

/* Sets or, without a value, deletes an entry of {service path: {instance path: value}}. */
static void
set_entry(json_t *services, struct slice path, json_t *value /* takes */)
{
	struct slice service = SLICE_EMPTY, name;
	json_t *paths;

	(void)nacos_split_last(path, '/', &service, &name);
	paths = json_object_getn(services, service.ptr, service.len);
	if (paths == NULL) {
		paths = json_object();
		(void)json_object_setn_new_nocheck(services, service.ptr, service.len, paths);
	}
	if (value != NULL)
		(void)json_object_setn_new_nocheck(paths, path.ptr, path.len, value);
	else
		(void)json_object_deln(paths, path.ptr, path.len);
	if (json_object_size(paths) == 0)
		(void)json_object_deln(services, service.ptr, service.len);
}

/* Replicas behind one virtual address share a file.  The one that loses it takes it back later. */
static void
note_instance(struct nacos *n, const struct copy_update *u)
{
	struct nacos_session *old_owner = find_owner(n, u->old), *owner = find_owner(n, u->now);
	json_t *settings;

	if (old_owner != NULL)
		set_entry(old_owner->instances, u->path, NULL);
	if (old_owner != NULL && u->now != NULL && owner != old_owner) {
		(void)nacos_instance_read(u->old->value, &settings);
		set_entry(old_owner->displaced, u->path, settings);
	}
	if (owner != NULL) {
		set_entry(owner->instances, u->path, json_true());
		set_entry(owner->displaced, u->path, NULL);
	}
	n->has_vacancy |= u->now == NULL;
}

void
nacos_sessions_note(struct nacos *n, const struct copy_update *u)
{
	struct nacos_session *old_owner = find_owner(n, u->old);

	if (slice_begins(u->path, NACOS_SERVICES "/"))
		note_instance(n, u);
	else if (key_is_lease(u->path) && old_owner != NULL && u->now == NULL)
		evict_session(old_owner, "its session file is gone");
}

static void
keep_alive(struct nacos *n, struct nacos_session *s)
{
	const struct copy_key *file = nacos_find_file(n, s->path);

	if (gate_is_stranded(n->gate)) {
		evict_session(s, "this host has no quorum");
	} else if (file != NULL) {
		s->renewal.file = file->facts.value;
		gate_renew(n->gate, &s->renewal, false);
		begin_reclaim(s);
	}
}

/* Silence is counted in calls, not by a clock, so that a stalled gateway blames no client. */
void
nacos_sessions_second(struct nacos *n)
{
	for (struct nacos_session *s = n->sessions; s != NULL; s = s->hh.next) {
		if (++s->silent_s == PROBE_S && s->may_have_file && s->stream != NULL)
			(void)push_request(s, "ClientDetectionRequest", NULL, SLICE_EMPTY);
		if (s->silent_s >= LIMIT_NACOS_SILENCE_S && s->may_have_file)
			gate_conn_close(s->watcher.conn, "it does not respond");
		else if (s->user != NULL && !copy_user_is_valid(s->user))
			evict_session(s, "its login has ended");
		else if (++s->age_s % RENEW_S == 0)
			keep_alive(n, s);
	}
}
