/*
 * change.c: the leader makes the group what the list of members says (roles/roles.h).
 */
#include "config.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/log.h"
#include "group/internal.h"
#include "roles/roles.h"

#define ALMOST 1000  /* entries that a follower may lack and be promoted */
#define AGAIN_MS 500 /* after one that failed: a host that is slow needs its time */

static void change_done(struct raft_change *, int);

static enum role
role_of(const struct raft_configuration *c, unsigned i)
{
	int role = i == c->n ? -1 : c->servers[i].role;

	return role == -1 ? ROLE_NONE : role == RAFT_VOTER ? ROLE_VOTER :
	    role == RAFT_STANDBY ? ROLE_STANDBY : ROLE_SPARE;
}

static struct role_host
look_at(struct group *g, struct member *m)
{
	const struct raft *r = &g->step.raft;
	/* Only a leader knows that, the others what each has said. */
	uint64_t has = step_is_leader(&g->step) ? compat_progress_match(r, m->conf.id) :
	    m->applied;
	uint64_t silent = clock_now_ns() - (m->heard_ns != 0 ? m->heard_ns : g->led_ns);

	return (struct role_host){.id = m->conf.id,
	    .part = m->conf.part,
	    .role = role_of(step_configuration(&g->step), compat_server(r, m->conf.id)),
	    .self = m->self,
	    .alive = m->self || (m->up && member_is_alive(g, m)),
	    .linked = m->up,
	    .whole = !member_is_standby(g, m) && (m->self ||
		has + ALMOST > step_commit_index(&g->step)),
	    .gone = !m->self && silent > LIMIT_REPLACE_S * NS_PER_S,
	    .zone = m->conf.zone};
}

static unsigned
look_at_hosts(struct group *g, struct role_host ret[2 * LIMIT_MEMBERS])
{
	const struct raft_configuration *c = step_configuration(&g->step);
	unsigned n = 0;

	for (unsigned i = 0; i < g->n_members; i++)
		ret[n++] = look_at(g, &g->members[i]);
	for (unsigned i = 0; i < c->n && n < 2 * LIMIT_MEMBERS; i++) {
		if (member_find(g, c->servers[i].id) == NULL)
			ret[n++] = (struct role_host){.id = c->servers[i].id,
			    .part = PART_LEAVES,
			    .role = role_of(c, i)};
	}
	return n;
}

bool
group_has(struct group *g, uint64_t id)
{
	const struct raft *r = &g->step.raft;
	const unsigned n = step_configuration(&g->step)->n;

	return compat_server(r, id) < n || (member_find(g, id) != NULL &&
	    (n == 0 || step_pending_configuration(&g->step) != 0));
}

bool
group_counts_on(struct group *g, uint64_t id)
{
	const struct raft_configuration *c = step_configuration(&g->step);

	return !g->started || role_of(c, compat_server(&g->step.raft, id)) == ROLE_VOTER;
}

bool
group_is_behind(struct group *g)
{
	return g->started && g->step.guard.blank;
}

unsigned
group_refused_by(struct group *g, unsigned *ret_voters)
{
	bool knows = g->started && step_configuration(&g->step)->n > 0;
	const bool is_demoted = group_told_to_observe(g);
	unsigned refuse = 0;

	*ret_voters = knows && group_counts_on(g, g->conf.self);
	for (unsigned i = 0; i < g->n_members && g->net != NULL; i++) {
		uint64_t id = g->members[i].conf.id;
		enum net_refusal why = net_peer_refuses(g->net, id);

		if (g->members[i].self || (knows && !group_counts_on(g, id)))
			continue;
		++*ret_voters;
		/* An observer refuses every member, even if it has been promoted and does not
		 * know that yet.  Count its refusal only if the leader confirms the demotion. */
		refuse += why == NET_REFUSED_MEMBER || why == NET_REFUSED_OBSERVES ||
		    (why == NET_REFUSED_PART && is_demoted);
	}
	return refuse;
}

bool
group_told_to_observe(struct group *g)
{
	for (unsigned i = 0; i < g->n_members && g->net != NULL; i++) {
		if (net_peer_refuses(g->net, g->members[i].conf.id) == NET_REFUSED_OBSERVES)
			return true;
	}
	return false;
}

bool
group_can_do_without(struct group *g, uint64_t id)
{
	struct role_host hosts[2 * LIMIT_MEMBERS];

	return g->started && roles_can_do_without(hosts, look_at_hosts(g, hosts), id);
}

/*
 * A standby goes as soon as it has applied that it is to observe.  So no entry that makes it
 * a voter may come behind that one in the log: its vote would be counted on, and never given.
 */
void
group_members_proposed(struct group *g)
{
	g->members_index = raft_last_index(&g->step.raft);
	if (compat_promotion_cancel(&g->step.raft))
		g->changing = false;
}

/* Of all entries in the log, those of earlier leaders too. */
static bool
knows_members(struct group *g)
{
	return g->published >= g->members_index &&
	    guard_term_of(&g->step.guard, g->published) == step_term(&g->step);
}

void
change_tick(struct group *g)
{
	struct role_host hosts[2 * LIMIT_MEMBERS];
	struct raft *r = &g->step.raft;
	struct role_next next;
	char name[17];
	int rv = 0;

	if (!step_is_leader(&g->step)) {
		g->led_ns = clock_now_ns();
		g->members_index = 0;
	}
	if (!g->grows || !guard_leader_ready(&g->step.guard) || g->transferring ||
	    g->changing || step_pending_configuration(&g->step) != 0 || io_full(g) ||
	    clock_now_ns() < g->change_ns)
		return;
	next = roles_next(hosts, look_at_hosts(g, hosts), g->n_wanted);
	if (next.step == ROLES_VOTER && !knows_members(g))
		return;
	/* Nobody but us looks at the address, which has to be another one each time. */
	snprintf(name, sizeof(name), "%016" PRIx64, next.id);
	g->change_ns = clock_now_ns() + AGAIN_MS * NS_PER_MS;
	io_clock(g);
	switch (next.step) {
	case ROLES_ADD:
		rv = raft_add(r, &g->change, next.id, name, change_done);
		break;
	case ROLES_REMOVE:
		rv = raft_remove(r, &g->change, next.id, change_done);
		break;
	case ROLES_STANDBY:
	case ROLES_VOTER:
		rv = raft_assign(r, &g->change, next.id, next.step == ROLES_VOTER ?
		    RAFT_VOTER : RAFT_STANDBY, change_done);
		break;
	case ROLES_LEAVE:
		fitness_leave(g);
		return;
	case ROLES_FINE:
		return;
	}
	g->changing = rv == 0;
	if (rv != 0)
		log_debug("group: membership change for %s failed: %s", name, raft_strerror(rv));
	group_wake(g);
}

static void
change_done(struct raft_change *req, int status)
{
	struct group *g = container_of(req, struct group, change);

	g->changing = false;
	if (status == 0)
		g->change_ns = 0; /* else it is tried again, later */
	g->ops->status(g->ops_ctx);
}
