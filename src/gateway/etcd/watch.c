/*
 * watch.c: the Watch method.
 *
 * A watch is a cursor over the journal, so a slow client needs no queue.  A watch is either idle,
 * having sent all its events, or pending.  Only a pending watch can be overtaken by compaction.
 * A response may combine several revisions, but never splits one unless `fragment' is set.
 */
#include "config.h"

#include "base/hash.h"
#include "etcd/methods.h"

#include <sys/param.h>

#include <assert.h>

#include <utlist.h>

#include "base/container.h"
#include "etcd/alloc.h"
#include "etcd/keys.h"
#include "etcd/range.h"
#include "gate/pushes.h"

/* Go clients compare this text. */
#define DENIED_REASON "rpc error: code = PermissionDenied desc = etcdserver: permission denied"

enum { WATCH_ID = 2, WATCH_CREATED, WATCH_CANCELED, WATCH_COMPACT_REVISION, WATCH_CANCEL_REASON,
	WATCH_FRAGMENT, WATCH_EVENTS = 11 };
enum { EVENT_TYPE = 1, EVENT_KV, EVENT_PREV_KV };
enum {
	NO_WATCH = -1,
	PROGRESS_INTERVAL_S = 5,
	BATCH_BYTES = 32 << 10,	   /* a response of this size takes no further revision */
	MISSES_BEFORE_SKIP = 16,
	WATCH_COST = 16, /* of advancing a watch at all, in journal entries */
};

struct watch {
	struct interest interest;
	struct call *call;
	int64_t id;
	int64_t next_rev; /* earlier revisions were sent, or are not wanted */
	bool no_put, no_delete, prev_kv, fragment, progress_notify; /* from the request */
	bool has_sent;		   /* events during this progress interval */
	bool owes_progress;
	struct watch *prev, *next; /* in `pending'; prev is NULL while idle */
	UT_hash_handle hh;
	char keys[]; /* of the span */
};

/* Journal entries in a row that did not concern a watch. */
struct misses {
	size_t n, before_skip;
};

struct watch_stream {
	struct watch *watches; /* by ID */
	struct watch *pending;
	int64_t next_id;
	unsigned age_s;
	bool owes_progress;
};

static void
make_pending(struct interest *interest, int64_t rev)
{
	struct watch *w = container_of(interest, struct watch, interest);
	struct watch_stream *s = w->call->state;

	if (w->prev != NULL)
		return;
	w->next_rev = MAX(w->next_rev, rev);
	DL_APPEND(s->pending, w);
	call_wake(w->call);
}

static void
make_idle(struct watch_stream *s, struct watch *w)
{
	if (w->prev != NULL)
		DL_DELETE(s->pending, w);
	w->prev = NULL;
}

static size_t
watch_bytes(struct key_span span)
{
	return sizeof(struct watch) + span.key.len + span.end.len;
}

static void
free_watch(struct watch_stream *s, struct watch *w)
{
	struct call *c = w->call;

	make_idle(s, w);
	interest_remove(&c->etcd->interests, &w->interest);
	assert(s->watches != NULL && s->watches->hh.prev == NULL);
	HASH_DEL(s->watches, w);
	call_charge(c, -(ssize_t)watch_bytes(w->interest.span));
	c->etcd->n_watches--;
	free(w);
}

/* Completes and sends a response, and leaves `r' ready for the next one. */
static void
send_response(struct call *c, int64_t id, int64_t rev, struct reply *r)
{
	call_header(c, rev, r);
	proto_number(&r->bytes, WATCH_ID, id);
	call_send(c, r);
	reply_init(r);
}

static void
cancel_watch(struct watch *w, int64_t compact_rev, const char *reason)
{
	struct reply r;

	reply_init(&r);
	proto_number(&r.bytes, WATCH_CANCELED, true);
	proto_number(&r.bytes, WATCH_COMPACT_REVISION, compact_rev);
	proto_bytes(&r.bytes, WATCH_CANCEL_REASON, slice_str(reason));
	send_response(w->call, w->id, etcd_revision(w->call->etcd), &r);
	free_watch(w->call->state, w);
}

static struct watch *
find_watch(struct watch_stream *s, int64_t id)
{
	struct watch *w;

	HASH_FIND(hh, s->watches, &id, sizeof(id), w);
	return w;
}

static int64_t
add_watch(struct call *c, const Etcd__WatchCreateRequest *rq, struct key_span span)
{
	struct watch *w = etcd_alloc(watch_bytes(span));
	struct watch_stream *s = c->state;

	*w = (struct watch){.call = c, .id = rq->watch_id, .prev_kv = rq->prev_kv,
	    .fragment = rq->fragment, .progress_notify = rq->progress_notify};
	if (rq->watch_id == 0) {
		while (find_watch(s, s->next_id) != NULL)
			s->next_id++;
		w->id = s->next_id++;
	}
	for (size_t i = 0; i < rq->n_filters; i++) {
		w->no_put |= rq->filters[i] == ETCD__FILTER__NOPUT;
		w->no_delete |= rq->filters[i] == ETCD__FILTER__NODELETE;
	}
	w->interest.span.key = slice_copy(w->keys, span.key);
	w->interest.span.end = slice_copy(w->keys + span.key.len, span.end);
	w->interest.changed = make_pending;
	interest_add(&c->etcd->interests, &w->interest);
	HASH_ADD(hh, s->watches, id, sizeof(w->id), w);
	call_charge(c, (ssize_t)watch_bytes(span));
	c->etcd->n_watches++;
	make_pending(&w->interest,
	    rq->start_revision != 0 ? rq->start_revision : etcd_revision(c->etcd) + 1);
	return w->id;
}

static const char *
why_not_watch(struct call *c, const Etcd__WatchCreateRequest *rq, struct key_span span)
{
	struct watch_stream *s = c->state;
	const int64_t id = rq->watch_id;

	if (rq->start_revision < 0)
		return "etcdserver: mvcc: required revision has been compacted";
	if (span_locate(span, span.key) != 0)
		return "mvcc: watcher range is empty";
	if (id == NO_WATCH || (id != 0 && find_watch(s, id) != NULL))
		return "mvcc: duplicate watch ID provided on the WatchStream";
	if (HASH_COUNT(s->watches) >= LIMIT_ETCD_WATCHES)
		return "govfs: the stream has too many watches; watch a prefix instead";
	return call_may_read_span(c, span, etcd_revision(c->etcd)) ? NULL : DENIED_REASON;
}

static void
create_watch(struct call *c, const Etcd__WatchCreateRequest *rq)
{
	struct key_span span = SPAN_OF(rq);
	const char *reason;
	struct reply r;

	if (span.key.len == 0)
		span.key = slice_of("", 1);
	reason = why_not_watch(c, rq, span);
	reply_init(&r);
	proto_number(&r.bytes, WATCH_CREATED, true);
	if (reason != NULL) {
		proto_number(&r.bytes, WATCH_CANCELED, true);
		proto_bytes(&r.bytes, WATCH_CANCEL_REASON, slice_str(reason));
	}
	send_response(c, reason != NULL ? NO_WATCH : add_watch(c, rq, span), etcd_revision(c->etcd),
	    &r);
}

static void
on_message(struct call *c, const void *message)
{
	const Etcd__WatchRequest *rq = message;
	struct watch_stream *s = c->state;
	struct watch *w;

	if (rq->create_request != NULL) {
		create_watch(c, rq->create_request);
	} else if (rq->cancel_request != NULL) {
		w = find_watch(s, rq->cancel_request->watch_id);
		if (w != NULL)
			cancel_watch(w, 0, "");
	} else if (rq->progress_request != NULL) {
		s->owes_progress = true;
		call_wake(c);
	}
}

/* Returns false if the user may not see the event. */
static bool
add_event(struct watch *w, struct kv *kv, struct reply *r)
{
	struct kv *old = w->prev_kv ? kv_at(kv->older, INT64_MAX) : NULL;
	size_t size = kv->head_len + kv_value(kv).len + (old != NULL ? kv_value(old).len : 0);
	const size_t max_bytes = w->call->etcd->gate->conf->etcd_max_request;
	struct reply_mark mark;

	if (!call_may_read(w->call, kv) || (old != NULL && !call_may_read(w->call, old)))
		return false;
	if (w->fragment && reply_size(r) > 0 && reply_size(r) + size > max_bytes) {
		proto_number(&r->bytes, WATCH_FRAGMENT, true);
		send_response(w->call, w->id, kv->since, r);
	}
	mark = reply_begin(r, WATCH_EVENTS);
	proto_number(&r->bytes, EVENT_TYPE, kv->data == NULL ? ETCD__EVENT__TYPE__DELETE : 0);
	reply_kv(r, EVENT_KV, kv, true);
	if (old != NULL)
		reply_kv(r, EVENT_PREV_KV, old, true);
	reply_end(r, mark);
	w->call->etcd->n_events++;
	gate_count_push(w->call->etcd->gate, (uint64_t)kv->since);
	return true;
}

/*
 * Returns the journal index at which to continue.  After a run of unrelated changes, the versions
 * of the watched keys may show sooner than the journal where the next event is.  Each attempt may
 * cost as much as the run, and the next one waits for a run twice as long.
 */
static size_t
skip_unrelated(struct watch *w, size_t i, struct misses *misses)
{
	struct etcd *e = w->call->etcd;
	const int64_t rev = e->index.journal[i]->since;
	int64_t next;

	if (misses->n < misses->before_skip)
		return i;
	next = mvcc_next_change(&e->index, w->interest.span, rev, misses->n);
	e->n_scanned += misses->n;
	misses->n = 0;
	if (next > rev)
		return mvcc_seek(&e->index, next);
	misses->before_skip *= 2;
	return i;
}

/* Sends the next batch of events. */
static void
advance_watch(struct watch *w)
{
	struct etcd *e = w->call->etcd;
	const struct mvcc *index = &e->index;
	struct misses misses = {.before_skip = MISSES_BEFORE_SKIP};
	size_t i = mvcc_seek(index, w->next_rev);
	int64_t rev = 0;
	struct reply r;

	reply_init(&r);
	e->n_scanned += WATCH_COST;
	for (; i < index->end; i++, e->n_scanned++) {
		struct kv *kv;

		if (index->journal[i]->since != rev && rev != 0) {
			if (reply_size(&r) >= BATCH_BYTES || e->n_scanned >= ETCD_SCANNED_PER_TURN)
				break;
			i = skip_unrelated(w, i, &misses);
			if (i == index->end)
				break;
		}
		kv = index->journal[i];
		rev = kv->since;
		if (span_locate(w->interest.span, kv_key(kv)) != 0) {
			misses.n++;
			continue;
		}
		misses.n = 0;
		if ((kv->data != NULL ? w->no_put : w->no_delete) || add_event(w, kv, &r))
			continue;
		reply_fini(&r);
		cancel_watch(w, 0, DENIED_REASON);
		return;
	}
	if (i < index->end)
		make_pending(&w->interest, index->journal[i]->since);
	else
		rev = etcd_revision(w->call->etcd);
	w->next_rev = MAX(w->next_rev, rev + 1);
	w->has_sent |= reply_size(&r) > 0;
	if (reply_size(&r) > 0 || (w->owes_progress && w->next_rev == rev + 1))
		send_response(w->call, w->id, rev, &r);
	w->owes_progress = false;
}

/* A client resumes from the reported revision, which must not take any watch backwards. */
static void
answer_progress_request(struct call *c)
{
	int64_t rev = etcd_revision(c->etcd);
	struct watch_stream *s = c->state;
	struct reply r;

	for (const struct watch *w = s->watches; w != NULL; w = w->hh.next) {
		if (w->next_rev > rev + 1)
			return;
	}
	s->owes_progress = false;
	reply_init(&r);
	send_response(c, NO_WATCH, rev, &r);
}

static void
on_resume(struct call *c)
{
	struct watch_stream *s = c->state;

	while (s->pending != NULL && call_is_writable(c)) {
		struct watch *w = s->pending;

		if (c->etcd->n_scanned >= ETCD_SCANNED_PER_TURN) {
			call_wake(c);
			return;
		}
		make_idle(s, w);
		if (w->next_rev < etcd_floor(c->etcd))
			cancel_watch(w, etcd_floor(c->etcd), "");
		else
			advance_watch(w);
	}
	if (s->pending == NULL && s->owes_progress)
		answer_progress_request(c);
}

static void
on_second(struct call *c)
{
	struct watch_stream *s = c->state;

	if (s->owes_progress)
		call_wake(c);
	if (++s->age_s % PROGRESS_INTERVAL_S != 0 || !call_is_writable(c))
		return;
	for (struct watch *w = s->watches; w != NULL; w = w->hh.next) {
		w->owes_progress = w->progress_notify && !w->has_sent;
		w->has_sent = false;
		if (w->owes_progress)
			make_pending(&w->interest, c->etcd->notified_rev + 1);
	}
}

static void
on_ended(struct call *c)
{
	struct watch_stream *s = c->state;
	struct watch *w, *next;

	HASH_ITER (hh, s->watches, w, next)
		free_watch(s, w);
}

const struct method etcd_watch = {&etcd__watch_request__descriptor,
    &etcd__watch_response__descriptor, .state_bytes = sizeof(struct watch_stream), .streams = true,
    .message = on_message, .resume = on_resume, .second = on_second, .ended = on_ended};
