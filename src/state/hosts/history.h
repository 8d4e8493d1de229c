/*
 * history.h: who has changed the hosts of the cluster, or steered it, from where and when.
 *
 * The newest LIMIT_HOSTS_HISTORY changes, in the tree itself: the same on all hosts.
 */
#ifndef HOSTS_HISTORY_H
#define HOSTS_HISTORY_H

#include "command/command.h"
#include "store/store.h"

enum { HISTORY_WHAT = 512 }; /* below LEVEL_STEER, 64 */

struct history {
	uint64_t number, at_ns; /* since the epoch */
	uint64_t by;		/* the host where it was asked for */
	char host[64];		/* that it is about; "": all */
	char what[HISTORY_WHAT]; /* it has done, or is */
};

void history_add(struct store_txn *, uint64_t now_ns, const struct stamp *,
    const char *host, const char *what);
/* The one after `number`; false: there is none. */
bool history_next(struct store_txn *, uint64_t number, struct history *ret);

#endif
