/*
 * election.c: the Lock and Election services.
 *
 * Both use the keys of etcd's client-side recipes, so the two kinds of client exclude each other.
 * A candidate creates NAME/LEASE, and the oldest key below NAME/ wins.  A waiting candidate watches
 * only its own key and the one just ahead of it.
 */
#include "config.h"

#include "etcd/methods.h"

#include <sys/param.h>

#include <inttypes.h>

#include "base/container.h"
#include "etcd/alloc.h"
#include "etcd/keys.h"
#include "etcd/rpc.pb-c.h"
#include "keyspace/keypath.h"

enum { DEFAULT_TTL_S = 60 }; /* for a candidate that names no lease */
enum { LEADER_KV = 2 };

struct waiter {
	struct interest interest;
	struct call *call;
	struct kv *kv; /* held: the watched key; for Observe, the last leader sent */
};

struct election {
	struct buf names;	  /* the bytes of `candidates' and `key' */
	struct key_span candidates;
	struct slice key;	  /* of this candidate */
	bool needs_lease;	  /* the gateway chose the lease ID */
	bool has_created;	  /* the key was submitted by this call */
	bool has_joined;	  /* the key has existed with the right value */
	struct waiter own, ahead;
	int64_t next_rev;	  /* Observe: the first change still to examine; 0: none */
};

/* Deletes the key of a cancelled call, which it outlives. */
struct withdrawal {
	struct gate_request wait;
	struct copy_user *user; /* held */
	struct buf items;
};

/* Returns NULL after failing the call. */
static struct election *
open_election(struct call *c, ProtobufCBinaryData name, int64_t lease)
{
	struct election *e = c->state;
	size_t len = name.len + 1;

	if (e->key.len > 0)
		return e;
	buf_init(&e->names, 2 * LIMIT_ETCD_KEY);
	buf_raw(&e->names, name.data, name.len);
	buf_u8(&e->names, '/' + 1);
	buf_raw(&e->names, name.data, name.len);
	buf_printf(&e->names, "/%s%" PRIx64, lease < 0 ? "-" : "",
	    lease < 0 ? -(uint64_t)lease : (uint64_t)lease);
	if (buf_error(&e->names) != 0) {
		call_finish(c, ETCD_KEY_TOO_LONG);
		return NULL;
	}
	e->key = slice_of(e->names.ptr + len, e->names.len - len);
	e->candidates = (struct key_span){slice_of(e->key.ptr, len), slice_of(e->names.ptr, len)};
	return e;
}

static bool
check_readable(struct call *c, struct key_span span)
{
	if (!call_may_read_span(c, span, etcd_revision(c->etcd)))
		call_finish(c, ETCD_DENIED);
	return !c->is_finished;
}

static struct kv *
find_leader(struct call *c, int64_t rev)
{
	const struct election *e = c->state;
	struct kv *kv, *oldest = NULL;
	struct mvcc_scan scan;

	mvcc_scan(&c->etcd->index, e->candidates, rev, false, &scan);
	while ((kv = mvcc_next(&scan)) != NULL) {
		if (oldest == NULL || kv->data->created < oldest->data->created)
			oldest = kv;
	}
	return oldest;
}

static struct kv *
find_predecessor(struct call *c, const struct kv *own)
{
	const struct election *e = c->state;
	struct kv *kv, *ahead = NULL;
	struct mvcc_scan scan;

	mvcc_scan(&c->etcd->index, e->candidates, etcd_revision(c->etcd), false, &scan);
	while ((kv = mvcc_next(&scan)) != NULL) {
		if (kv->data->created < own->data->created &&
		    (ahead == NULL || kv->data->created > ahead->data->created))
			ahead = kv;
	}
	return ahead;
}

static void
on_changed(struct interest *interest, int64_t rev)
{
	struct call *c = container_of(interest, struct waiter, interest)->call;
	struct election *e = c->state;

	if (e->next_rev == 0)
		e->next_rev = rev;
	call_wake(c);
}

static void
remember(struct waiter *w, struct kv *kv)
{
	if (kv != NULL)
		kv_hold(kv);
	if (w->kv != NULL)
		kv_release(w->kv);
	w->kv = kv;
}

static void
watch_span(struct call *c, struct waiter *w, struct key_span span)
{
	w->call = c;
	w->interest = (struct interest){.span = span, .changed = on_changed};
	interest_add(&c->etcd->interests, &w->interest);
}

/* NULL stops watching. */
static void
watch_key(struct call *c, struct waiter *w, struct kv *kv)
{
	interest_remove(&c->etcd->interests, &w->interest);
	remember(w, kv);
	if (kv != NULL)
		watch_span(c, w, (struct key_span){.key = kv_key(kv)});
}

static void
submit_put(struct call *c, struct slice key, struct slice value, int64_t lease)
{
	enum etcd_error error = call_add_put(c, key, value, lease, 0);

	if (error != ETCD_OK)
		call_finish(c, error);
	else
		call_submit(c);
}

static void
announce_winner(struct call *c, const struct kv *own)
{
	Etcd__CampaignResponse campaign = ETCD__CAMPAIGN_RESPONSE__INIT;
	Etcd__LockResponse lock = ETCD__LOCK_RESPONSE__INIT;
	Etcd__LeaderKey leader = ETCD__LEADER_KEY__INIT;
	const Etcd__CampaignRequest *rq = c->request;
	const struct election *e = c->state;

	lock.key = (ProtobufCBinaryData){e->key.len, e->names.ptr + e->candidates.end.len};
	leader.name = rq->name;
	leader.key = lock.key;
	leader.rev = (int64_t)own->data->created;
	leader.lease = rq->lease;
	campaign.leader = &leader;
	call_respond(c, etcd_revision(c->etcd),
	    c->method == &etcd_lock ? &lock.base : &campaign.base);
}

static void
run_campaign(struct call *c)
{
	Etcd__CampaignRequest *rq = c->request;
	struct election *e = c->state;
	struct kv *own;

	if (rq->lease == 0) {
		rq->lease = etcd_new_lease_id(c->etcd);
		e->needs_lease = true;
	}
	if (open_election(c, rq->name, rq->lease) == NULL || !check_readable(c, e->candidates))
		return;
	own = mvcc_get(&c->etcd->index, e->key, etcd_revision(c->etcd));
	if (!e->has_joined && (own == NULL ||
	    (c->method != &etcd_lock && !slice_eq(kv_value(own), proto_slice(rq->value))))) {
		e->has_created = own == NULL;
		call_add_guard(c, (struct key_span){.key = e->key}, DEAL_CREATED);
		if (e->needs_lease)
			call_add_grant(c, rq->lease, DEFAULT_TTL_S);
		submit_put(c, e->key, proto_slice(rq->value), rq->lease);
		return;
	}
	/* On a lagging host, the candidate's lease may have expired long ago. */
	if (!call_sync(c))
		return;
	e->has_created &= e->has_joined;
	e->has_joined = true;
	if (own == NULL) {
		call_finish(c, ETCD_SESSION_EXPIRED);
		return;
	}
	watch_key(c, &e->own, own);
	watch_key(c, &e->ahead, find_predecessor(c, own));
	if (e->ahead.kv == NULL)
		announce_winner(c, own);
}

static void
campaign_committed(struct call *c, int64_t rev)
{
	struct election *e = c->state;

	e->has_joined = true;
	call_restart(c);
}

static void
resume_campaign(struct call *c)
{
	if (!gate_is_waiting(&c->wait))
		call_restart(c);
}

/* If this fails, the key still ends with its lease. */
static void
run_withdrawal(struct gate_request *wait)
{
	struct withdrawal *w = container_of(wait, struct withdrawal, wait);

	if (wait->phase == GATE_DEALT || wait->phase == GATE_FAILED) {
		copy_user_release(w->user);
		buf_fini(&w->items);
		free(w);
	} else if (gate_deal(wait)) {
		copy_deal_as(wait->gate->copy, &wait->ask, NULL, w->user, SLICE_EMPTY,
		    buf_slice(&w->items));
	}
}

static void
withdraw(struct call *c, struct slice key)
{
	struct key_path file;
	struct withdrawal *w;

	if (!etcd_key_to_path(key, &file))
		return;
	w = etcd_alloc(sizeof(*w));
	w->wait.gate = c->etcd->gate;
	w->wait.run = run_withdrawal;
	w->user = copy_user_hold(c->user);
	buf_init(&w->items, 2 * LIMIT_PATH);
	deal_add(&w->items, &(const struct deal_item){.what = DEAL_REMOVE, .path = file.path});
	gate_begin(&w->wait);
}

static void
election_ended(struct call *c)
{
	struct election *e = c->state;

	if (e->has_created && !c->is_finished)
		withdraw(c, e->key);
	watch_key(c, &e->own, NULL);
	watch_key(c, &e->ahead, NULL);
	buf_fini(&e->names);
}

static void
run_unlock(struct call *c)
{
	const Etcd__UnlockRequest *rq = c->request;

	call_add_delete(c, (struct key_span){.key = proto_slice(rq->key)});
	if (c->etcd->items.len == 0)
		call_finish(c, rq->key.len == 0 ? ETCD_EMPTY_KEY : ETCD_KEY_TOO_LONG);
	else
		call_submit(c);
}

/* Proclaim and Resign. */
static void
run_as_leader(struct call *c)
{
	const Etcd__ProclaimRequest *rq = c->request;
	struct key_span span = {0};
	const struct kv *kv;

	if (rq->leader == NULL) {
		call_finish(c, ETCD_NO_LEADER_KEY);
		return;
	}
	span.key = proto_slice(rq->leader->key);
	if (!call_sync(c) || !check_readable(c, span))
		return;
	kv = mvcc_get(&c->etcd->index, span.key, etcd_revision(c->etcd));
	call_add_guard(c, span, DEAL_CREATED);
	if (kv == NULL || (int64_t)kv->data->created != rq->leader->rev) {
		if (c->method == &etcd_resign)
			call_acknowledge(c, 0);
		else
			call_finish(c, ETCD_NOT_ELECTED);
	} else if (c->method == &etcd_resign) {
		call_add_delete(c, span);
		call_submit(c);
	} else {
		submit_put(c, span.key, proto_slice(rq->value), (int64_t)kv->data->mark);
	}
}

/* Sends the leader at `rev', unless there is none or the client already knows it. */
static void
report_leader(struct call *c, int64_t rev)
{
	struct kv *leader = find_leader(c, rev);
	struct election *e = c->state;
	const struct kv *last = e->own.kv;
	struct reply r;

	if (leader == NULL || (last != NULL && last->data->modified == leader->data->modified &&
	    slice_eq(kv_key(last), kv_key(leader))))
		return;
	if (!call_may_read(c, leader))
		call_finish(c, ETCD_DENIED);
	remember(&e->own, leader);
	reply_init(&r);
	call_header(c, rev, &r);
	reply_kv(&r, LEADER_KV, leader, true);
	call_send(c, &r);
}

/* Leader and Observe. */
static void
run_leader(struct call *c)
{
	const Etcd__LeaderRequest *rq = c->request;
	struct election *e = open_election(c, rq->name, 0);

	if (e == NULL || !call_sync(c) || !check_readable(c, e->candidates))
		return;
	report_leader(c, etcd_revision(c->etcd));
	if (c->method->streams)
		watch_span(c, &e->own, e->candidates);
	else if (e->own.kv == NULL)
		call_finish(c, ETCD_NOBODY_ELECTED);
}

static void
resume_observer(struct call *c)
{
	const struct mvcc *index = &c->etcd->index;
	struct election *e = c->state;

	if (e->next_rev == 0)
		return;
	e->next_rev = MAX(e->next_rev, etcd_floor(c->etcd));
	for (size_t i = mvcc_seek(index, e->next_rev); i < index->end; i++) {
		const struct kv *kv = index->journal[i];

		if (kv->since < e->next_rev || span_locate(e->candidates, kv_key(kv)) != 0)
			continue;
		if (!call_is_writable(c))
			return;
		report_leader(c, kv->since);
		e->next_rev = kv->since + 1;
	}
	report_leader(c, etcd_revision(c->etcd)); /* in case its change was compacted */
	e->next_rev = 0;
}

#define ELECTION_STATE .state_bytes = sizeof(struct election), .ended = election_ended

const struct method etcd_lock = {&etcd__campaign_request__descriptor,
    &etcd__lock_response__descriptor, ELECTION_STATE, .run = run_campaign,
    .committed = campaign_committed, .resume = resume_campaign};
const struct method etcd_campaign = {&etcd__campaign_request__descriptor,
    &etcd__campaign_response__descriptor, ELECTION_STATE, .run = run_campaign,
    .committed = campaign_committed, .resume = resume_campaign};
const struct method etcd_unlock = {&etcd__unlock_request__descriptor,
    &etcd__header_response__descriptor, .run = run_unlock, .committed = call_acknowledge};
const struct method etcd_proclaim = {&etcd__proclaim_request__descriptor,
    &etcd__header_response__descriptor, .run = run_as_leader, .committed = call_acknowledge};
const struct method etcd_resign = {&etcd__proclaim_request__descriptor,
    &etcd__header_response__descriptor, .run = run_as_leader, .committed = call_acknowledge};
const struct method etcd_leader = {&etcd__leader_request__descriptor,
    &etcd__leader_response__descriptor, ELECTION_STATE, .run = run_leader};
const struct method etcd_observe = {&etcd__leader_request__descriptor,
    &etcd__leader_response__descriptor, ELECTION_STATE, .streams = true, .run = run_leader,
    .resume = resume_observer};
