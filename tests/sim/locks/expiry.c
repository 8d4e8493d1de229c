/*
 * expiry.c: the leader's real watch over TTL files (lease/watch.h).
 *
 * cluster.c ends sessions itself, so the watch's proposals for them are dropped.
 */
#include "config.h"

#include "world.h"

#include "lease/watch.h"

static struct watch watch;

void
expiry_begin(struct store *leader)
{
	watch_init(&watch, leader, SECOND);
	watch_begin(&watch, 1);
}

void
expiry_committed(const struct command *c, const struct outcome *outcome)
{
	(void)watch_clock(&watch);
	watch_applied(&watch, c, outcome);
	watch_follow(&watch);
}

void
expiry_refresh(const struct engine_renewal *r)
{
	(void)watch_clock(&watch);
	for (unsigned i = 0; i < r->n_nodes; i++)
		(void)watch_refresh(&watch, r->nodes[i], now_ns);
}

static int
propose(void *unused, struct command *commands, unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		if (commands[i].kind == COMMAND_expire)
			cluster_propose(commands[i]);
	}
	return 0;
}

void
expiry_tick(void)
{
	watch.confirmed_ns = watch_clock(&watch);
	if (ttl_first(&watch.files, watch.confirmed_ns) == NULL)
		return;
	watch.sessions.n = 0;
	(void)watch_propose(&watch, propose, NULL);
}

/* Replaces the pacing of mass expiries, which needs a group. */
unsigned
ending_room(struct ending *e)
{
	return LIMIT_ENDS_MIN;
}
