/*
 * fleet.c: see fleet.h.
 */
#include "config.h"

#include "tree/fleet.h"

#include "base/clock.h"
#include "tree/rollouts.h"

bool
fleet_departed_within(struct store_txn *txn, const struct tree_member *m, uint64_t time_ns,
    unsigned seconds)
{
	struct tree_meta meta;
	uint64_t lived_ns;

	if (!tree_member_has_departed(m) || !tree_meta_get(txn, &meta))
		return false;
	/* The stored time does not advance in an idle cluster. */
	lived_ns = meta.lived_ns + (time_ns > meta.clock_ns ? time_ns - meta.clock_ns : 0);
	/* A host that has joined but not started yet has an offline_ns in the future. */
	return m->offline_ns <= lived_ns && lived_ns - m->offline_ns < seconds * NS_PER_S;
}

bool
fleet_recently_lost(struct store_txn *txn, const struct tree_member *m, uint64_t time_ns)
{
	return fleet_departed_within(txn, m, time_ns, FLEET_LOSS_S) &&
	    tree_host_is_lost(txn, m->name);
}

struct fleet_count
fleet_count(struct store_txn *txn, uint64_t time_ns)
{
	struct fleet_count count = {0};
	struct tree_member m;

	for (uint64_t id = 0; tree_member_next(txn, id, &id, &m);) {
		count.n_lost += fleet_recently_lost(txn, &m, time_ns);
		count.n_online += m.disposable && !tree_member_has_departed(&m);
	}
	return count;
}

bool
fleet_is_lost(struct fleet_count count)
{
	return count.n_lost >= FLEET_LOSS_HOSTS && count.n_lost > count.n_online;
}
