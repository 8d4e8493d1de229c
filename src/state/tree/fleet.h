/*
 * fleet.h: tells an outage of the disposable hosts from their usual coming and going.
 *
 * Not for the state machine: time_ns is the reader's estimate of the cluster time.
 */
#ifndef TREE_FLEET_H
#define TREE_FLEET_H

#include "tree/tree.h"

enum { FLEET_LOSS_HOSTS = 3, FLEET_LOSS_S = 300 };

struct fleet_count {
	unsigned n_lost, n_online; /* disposable hosts; lost within FLEET_LOSS_S */
};

bool fleet_departed_within(struct store_txn *, const struct tree_member *, uint64_t time_ns,
    unsigned seconds);
/* Without a clean stop, and within FLEET_LOSS_S. */
bool fleet_recently_lost(struct store_txn *, const struct tree_member *, uint64_t time_ns);
struct fleet_count fleet_count(struct store_txn *, uint64_t time_ns);
bool fleet_is_lost(struct fleet_count);

#endif
