/*
 * cancellations.c: recognizes known fault 127 in the log.
 *
 * A range request is granted, its owner is granted another range of that file, and only then the
 * first request is cancelled.  The state machine can no longer undo it, unless it had waited in the
 * queue and the ranges are disjoint.
 */
#include "config.h"

#include "world.h"

#include <stdlib.h>

struct range_request {
	uint64_t session, seq, node;
	struct lock_spec spec;
	bool is_exclusive, has_waited, is_granted, is_final;
	struct range_request *next;
};

static struct range_request *requests; /* the newest first */

static struct range_request *
find_request(uint64_t session, uint64_t seq)
{
	struct range_request *r;

	LL_FOREACH (requests, r) {
		if (r->session == session && r->seq == seq)
			break;
	}
	return r;
}

static bool
have_one_owner(const struct range_request *a, const struct range_request *b)
{
	return a->session == b->session && a->node == b->node && a->spec.owner == b->spec.owner;
}

static void
note_grant(struct range_request *granted)
{
	struct range_request *r;

	LL_FOREACH (requests, r) {
		const bool overlaps = r->spec.start <= granted->spec.end &&
		    granted->spec.start <= r->spec.end;

		if (r->is_granted && have_one_owner(r, granted))
			r->is_final |= !r->has_waited || overlaps;
	}
	granted->is_granted = true;
}

static void
note_request(const struct command *c, bool has_waited)
{
	struct range_request *r = malloc(sizeof(*r));

	*r = (struct range_request){.session = c->stamp.session, .seq = c->stamp.seq,
	    .node = c->node, .spec = c->lock, .is_exclusive = (c->flags & LOCK_EXCLUSIVE) != 0,
	    .has_waited = has_waited};
	LL_PREPEND(requests, r);
	if (!has_waited)
		note_grant(r);
}

void
cancellations_follow(const struct command *c, const struct outcome *outcome)
{
	const bool is_range = c->kind == COMMAND_lock && (c->flags & LOCK_FLOCK) == 0;
	struct range_request *r;

	if (outcome->err != 0)
		return;
	if (is_range && outcome->n_changes != 0) /* a repeat has no changes */
		note_request(c, outcome->value == 0);
	r = c->kind == COMMAND_lock_cancel ? find_request(c->stamp.session, c->expect) : NULL;
	if (r != NULL && r->is_final)
		judge_range_stays(&hosts[c->stamp.host - 1], r->node, &r->spec,
		    r->is_exclusive ? EXCLUSIVE : SHARED);
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		const struct change *change = &outcome->changes[i];

		r = change->kind == CHANGE_GRANT ? find_request(change->session, change->seq) : NULL;
		if (r != NULL)
			note_grant(r);
	}
}
