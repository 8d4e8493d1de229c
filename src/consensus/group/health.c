/*
 * health.c: whether changes have a chance, and what one may know of a group.
 */
#include "config.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/log.h"
#include "group/internal.h"

static const char *disk_trouble(struct group *);

void
health_update(struct group *g)
{
	enum group_health was = g->health;
	struct member *leader = group_leader(g);
	uint64_t now = clock_now_ns();

	if (g->quarantine[0] != '\0' || g->closing)
		return;
	if (leader != NULL && disk_trouble(g) == NULL) {
		g->lost_ns = 0;
		g->ever_ok = true;
		g->contact_ns = leader->self ? member_majority_heard_ns(g)
					     : leader->heard_ns;
		g->health = GROUP_OK;
	} else {
		if (g->lost_ns == 0)
			g->lost_ns = g->contact_ns != 0 ? g->contact_ns : now;
		if (now - g->lost_ns < g->conf.write_timeout_ms * NS_PER_MS)
			g->health = GROUP_SUSPENDED;
		else
			g->health = g->ever_ok || disk_trouble(g) != NULL ?
			    GROUP_READONLY : GROUP_LOST;
	}
	if (g->health == was)
		return;
	g->since_ns = now;
	if (g->health == GROUP_READONLY || g->health == GROUP_LOST) {
		if (disk_trouble(g) != NULL)
			log_warn("group: changes are refused: %s",
			    disk_trouble(g));
		else
			log_warn("group: no leader for %u ms, changes are "
			    "refused until there is one",
			    g->conf.write_timeout_ms);
		g->ops->lost(g->ops_ctx);
		readindex_fail(g, -EROFS);
	} else if (was == GROUP_READONLY || was == GROUP_LOST) {
		log_info("group: changes are possible again");
	}
	g->ops->status(g->ops_ctx);
}

/* What keeps changes from being kept, where it is a disk; or NULL. */
static const char *
disk_trouble(struct group *g)
{
	return g->disk.error != 0 || io_full(g) ? disk_text(g) : member_full(g);
}

void
group_status(struct group *g, struct group_status *ret)
{
	static const char *const roles[] = {[RAFT_FOLLOWER] = "follower",
	    [RAFT_CANDIDATE] = "candidate",
	    [RAFT_LEADER] = "leader"};
	struct member *leader = group_leader(g);
	enum net_refusal why;

	*ret = (struct group_status){.health = g->health,
	    .role = "stopped",
	    .leader = leader == NULL ? 0 : leader->conf.id,
	    .applied = g->published,
	    .since_ns = g->since_ns,
	    .n_voters = member_voters(g),
	    .n_alive = member_alive(g),
	    .removed = blank_removed(g)};
	if (g->quarantine[0] != '\0') {
		ret->role = "quarantined";
		ret->disk = g->quarantine;
	} else {
		ret->disk = disk_trouble(g);
		ret->disk_is_fine = ret->disk == NULL;
		if (ret->disk == NULL)
			ret->disk = blank_text(g);
		ret->refused = g->net != NULL && net_refuses_us(g->net, &why) != NULL;
	}
	if (!g->started)
		return;
	ret->term = g->step.raft.current_term;
	ret->commit = g->step.raft.commit_index;
	if (g->step.raft.state >= RAFT_FOLLOWER && g->step.raft.state <= RAFT_LEADER)
		ret->role = roles[g->step.raft.state];
}

unsigned
group_members(struct group *g, struct group_member_status *ret, unsigned max)
{
	struct member *leader = group_leader(g);
	unsigned n = g->n_members < max ? g->n_members : max;

	for (unsigned i = 0; i < n; i++) {
		struct member *m = &g->members[i];

		ret[i] = (struct group_member_status){.conf = &m->conf,
		    .leader = m == leader,
		    .alive = member_is_alive(g, m),
		    .standby = !member_votes(g, m) || member_is_standby(g, m),
		    .applied = m->self ? g->published : m->applied,
		    .rev = m->self ? g->rev : m->rev,
		    .replayed = m->self ? g->replayed : m->replayed,
		    .heard_ns = m->heard_ns};
	}
	return n;
}

bool
group_writable(struct group *g)
{
	return g->quarantine[0] == '\0' &&
	    (g->health == GROUP_OK || g->health == GROUP_SUSPENDED);
}

bool
group_alone(struct group *g)
{
	return member_voters(g) == 1 && member_votes(g, g->self) &&
	    !guard_is_outdated(&g->step.guard);
}

const struct group_conf *
group_conf(const struct group *g)
{
	return &g->conf;
}

const struct group_member_conf *
group_member_find(struct group *g, uint64_t id)
{
	struct member *m = member_find(g, id);

	return m == NULL ? NULL : &m->conf;
}

void
group_report(struct group *g, uint64_t rev, uint64_t replayed)
{
	if (rev == g->rev && replayed == g->replayed)
		return;
	g->rev = rev;
	g->replayed = replayed;
	g->report_changed = true;
}
