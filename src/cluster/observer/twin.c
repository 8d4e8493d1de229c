/*
 * twin.c: another machine observes as this host, as when one was cloned.
 *
 * Who votes hears that from those that it dials (net/twin.c).  Two that observe may be fed
 * by different hosts, so they find it in the log: a host has one session, and each ends the
 * other's by beginning one.  Who has just come gives up before who was there, so that one
 * of them goes on.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/conf.h"
#include "base/log.h"
#include "base/reader.h"
#include "net/net.h"
#include "observer/observer_internal.h"

/* Whose first session began before that was there: they end each other's at once. */
#define OLD_MS 10000
/* Sessions that end so close to each other are one quarrel. */
#define QUARREL_MS 60000
/* One may end by what the process before this one had under way. */
enum { LOSSES_NEW = 2, LOSSES_OLD = 10 };
/* A copy goes on until its next tick, with a session each few milliseconds: who was first
 * counts those as one. */
#define ONE_LOSS_MS 100
/* The log alone tells that the other one was there: who was first says so for an hour. */
#define NAMED_MS 3600000

void
twin_submitted(struct observer *o, const struct command *c)
{
	struct rival *r = &o->rival;

	if (c->kind == COMMAND_session_open && c->stamp.host == o->conf.self)
		r->own[r->n_own++ % RIVAL_OWN] = c->node;
}

static bool
is_own(const struct rival *r, uint64_t session)
{
	for (unsigned i = 0; i < RIVAL_OWN; i++) {
		if (r->own[i] == session)
			return true;
	}
	return false;
}

/* As govfsd says it with each session. */
static void
take_place(struct rival *r, struct slice facts)
{
	struct slice name, text;
	struct reader in;

	snprintf(r->place, sizeof(r->place), "an unknown address");
	for (reader_init(&in, facts); reader_left(&in) != 0;) {
		name = reader_slice16(&in, LIMIT_NAME);
		text = reader_slice16(&in, LIMIT_HOST_FACTS_BYTES);
		if (reader_ok(&in) && slice_eq(name, slice_str("address")) &&
		    text.len > 1 && text.len <= sizeof(r->place)) {
			memcpy(r->place, text.ptr, text.len - 1);
			r->place[text.len - 1] = '\0';
		}
	}
}

void
twin_applied(struct observer *o, const struct command *c, const struct outcome *outcome)
{
	uint64_t now = clock_now_ns();
	struct rival *r = &o->rival;
	bool old;

	if (c->kind != COMMAND_session_open || c->stamp.host != o->conf.self ||
	    outcome->err != 0 || o->copy)
		return;
	if (is_own(r, c->node)) {
		r->began_ns = r->began_ns == 0 ? now : r->began_ns;
		r->stands = true;
		return;
	}
	if (!r->stands)
		return; /* this host's own, of before */
	r->stands = false;
	old = now - r->began_ns > OLD_MS * NS_PER_MS;
	if (old && now - r->lost_ns < ONE_LOSS_MS * NS_PER_MS)
		return;
	r->n_lost = now - r->lost_ns < QUARREL_MS * NS_PER_MS ? r->n_lost + 1 : 1;
	r->lost_ns = now;
	take_place(r, c->data);
	o->copy = r->n_lost >= (old ? LOSSES_OLD : LOSSES_NEW);
	if (!old && !o->copy)
		return;
	r->named_ns = now;
	log_warn("observer: another machine, at %s, has this host's key, and %s", r->place,
	    o->copy ? "was running first; this host is a clone and is disconnecting" :
	    "started later; it is a clone, so this host keeps running");
}

void
twin_tick(struct observer *o)
{
	struct rival *r = &o->rival;

	if (o->copy || (r->named_ns != 0 &&
	    clock_now_ns() - r->named_ns < NAMED_MS * NS_PER_MS))
		net_has_twin(o->net, r->place, !o->copy);
}
