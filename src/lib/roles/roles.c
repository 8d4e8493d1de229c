/*
 * roles.c: see roles.h.
 */
#include "config.h"

#include "roles/roles.h"

#include <stddef.h>
#include <string.h>

struct view {
	const struct role_host *hosts;
	unsigned n;
	unsigned n_voters, n_want;
};

static struct role_next change_group(const struct view *);
static const struct role_host *to_promote(const struct view *);
static const struct role_host *to_demote(const struct view *, bool must);
static bool should_lead_no_more(const struct view *);
static const struct role_host *self_of(const struct view *);
static unsigned in_zone(const struct view *, const char *zone);

static bool
is_member(const struct role_host *h)
{
	return h->part == PART_VOTES || h->part == PART_DRAINS;
}

/* It goes itself, when it has no vote.  The tree doesn't say that of one that has lost its
 * session, nor among older releases: then its link does. */
static bool
host_turns(const struct role_host *h)
{
	return h->part == PART_DEMOTED ||
	    (h->part == PART_OBSERVES && (h->alive || (h->linked && !h->gone)));
}

unsigned
roles_voters(unsigned n, unsigned wanted)
{
	if (wanted == 0)
		wanted = 3;
	while (wanted > 1 && wanted > n)
		wanted -= 2;
	return wanted;
}

bool
roles_can_do_without(const struct role_host *hosts, unsigned n, uint64_t id)
{
	unsigned n_voters = 0, n_alive = 0;

	for (unsigned i = 0; i < n; i++) {
		if (hosts[i].role != ROLE_VOTER || hosts[i].id == id)
			continue;
		n_voters++;
		n_alive += hosts[i].alive && hosts[i].whole;
	}
	return n_alive > n_voters / 2;
}

/* The first thing that is not as it should be, one at a time. */
struct role_next
roles_next(const struct role_host *hosts, unsigned n, unsigned wanted)
{
	struct view v = {.hosts = hosts, .n = n};
	const struct role_host *in, *out;
	unsigned n_members = 0;
	struct role_next next;

	for (unsigned i = 0; i < n; i++) {
		v.n_voters += hosts[i].role == ROLE_VOTER && is_member(&hosts[i]);
		n_members += is_member(&hosts[i]);
	}
	v.n_want = roles_voters(n_members, wanted);
	next = change_group(&v);
	if (next.step != ROLES_FINE)
		return next;
	if (should_lead_no_more(&v))
		return (struct role_next){ROLES_LEAVE, self_of(&v)->id};
	in = to_promote(&v);
	out = to_demote(&v, wanted != 0);
	/* First the new one, then the old one goes: there is no moment with less. */
	if (in != NULL && (v.n_voters < v.n_want || (out != NULL &&
	    v.n_voters == v.n_want)))
		return (struct role_next){ROLES_VOTER, in->id};
	if (out != NULL && v.n_voters > v.n_want)
		return (struct role_next){out->self ? ROLES_LEAVE : ROLES_STANDBY, out->id};
	return (struct role_next){0};
}

static const struct role_host *
self_of(const struct view *v)
{
	unsigned i = 0;

	while (i < v->n && !v->hosts[i].self)
		i++;
	return i < v->n ? &v->hosts[i] : NULL;
}

/* It is drained, and another one that isn't can. */
static bool
should_lead_no_more(const struct view *v)
{
	const struct role_host *self = self_of(v);

	for (unsigned i = 0; self != NULL && self->part == PART_DRAINS && i < v->n; i++) {
		const struct role_host *h = &v->hosts[i];

		if (h->role == ROLE_VOTER && h->part == PART_VOTES && h->alive && h->whole)
			return true;
	}
	return false;
}

/* Out of the group, or out of its vote.  Who is to observe votes until he is replaced. */
static bool
goes_now(const struct view *v, const struct role_host *h)
{
	if (is_member(h) || h->role == ROLE_NONE)
		return false;
	if (h->role != ROLE_VOTER)
		return !host_turns(h);
	return roles_can_do_without(v->hosts, v->n, h->id) &&
	    !(host_turns(h) && v->n_voters < v->n_want && to_promote(v) != NULL);
}

/* Who is in the group at all, with a vote or without. */
static struct role_next
change_group(const struct view *v)
{
	const struct role_host *self = self_of(v);

	for (unsigned i = 0; i < v->n; i++) {
		const struct role_host *h = &v->hosts[i];

		if (!h->self && goes_now(v, h))
			return (struct role_next){host_turns(h) ? ROLES_STANDBY : ROLES_REMOVE,
			    h->id};
	}
	/* Last, or two that go would hand leadership to each other for ever. */
	if (self != NULL && goes_now(v, self))
		return (struct role_next){ROLES_LEAVE, self->id};
	for (unsigned i = 0; i < v->n; i++) {
		const struct role_host *h = &v->hosts[i];

		if ((is_member(h) || h->part == PART_DEMOTED) && h->role == ROLE_NONE)
			return (struct role_next){ROLES_ADD, h->id};
		/* A spare gets no entries: nor the one by which it is to observe. */
		if ((is_member(h) || host_turns(h)) && h->role == ROLE_SPARE)
			return (struct role_next){ROLES_STANDBY, h->id};
	}
	return (struct role_next){0};
}

static bool
has_zone(const struct role_host *h)
{
	return h->zone != NULL && h->zone[0] != '\0';
}

/* Voters there; who doesn't say where he is may be anywhere. */
static unsigned
in_zone(const struct view *v, const char *zone)
{
	unsigned n = 0;

	for (unsigned i = 0; i < v->n; i++)
		n += v->hosts[i].role == ROLE_VOTER && has_zone(&v->hosts[i]) &&
		    strcmp(v->hosts[i].zone, zone) == 0;
	return n;
}

/* A standby that is up and whole, in a zone with as few voters as there is. */
static const struct role_host *
to_promote(const struct view *v)
{
	const struct role_host *best = NULL;
	unsigned best_n = 0;

	for (unsigned i = 0; i < v->n; i++) {
		const struct role_host *h = &v->hosts[i];
		unsigned n = has_zone(h) ? in_zone(v, h->zone) : 0;

		if (h->part != PART_VOTES || h->role != ROLE_STANDBY || !h->alive ||
		    !h->whole || (best != NULL && n >= best_n))
			continue;
		best = h;
		best_n = n;
	}
	return best;
}

/* One in whose zone there are others, while there is a standby where nobody votes. */
static bool
is_crowded(const struct view *v, const struct role_host *h)
{
	const struct role_host *in = to_promote(v);

	if (!has_zone(h) || h->self || in_zone(v, h->zone) < 2)
		return false;
	return v->n_voters > v->n_want ||
	    (in != NULL && has_zone(in) && in_zone(v, in->zone) == 0);
}

/*
 * Who has gone, or is drained, or is one of several in a zone; `must`: or else anybody
 * but the leader, since there are more than an operator wants, and first who is down or
 * lacks something.  Never one without whom there is no majority.
 */
static const struct role_host *
to_demote(const struct view *v, bool must)
{
	const struct role_host *best = NULL;
	int best_why = 0;

	for (unsigned i = 0; i < v->n; i++) {
		const struct role_host *h = &v->hosts[i];
		bool surplus = must && !h->self && v->n_voters > v->n_want;
		int why = h->gone ? 5 : h->part == PART_DRAINS ? 4 :
		    surplus && !(h->alive && h->whole) ? 3 : is_crowded(v, h) ? 2 : surplus;

		/* Of equals not the leader: the next one would hand it back. */
		if (h->role == ROLE_VOTER &&
		    (why > best_why || (why == best_why && best != NULL && best->self)) &&
		    (v->n_voters <= v->n_want ||
			roles_can_do_without(v->hosts, v->n, h->id))) {
			best = h;
			best_why = why;
		}
	}
	return best;
}
