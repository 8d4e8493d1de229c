/*
 * stage.h: the stages of a write, and when entries and revisions have passed them.
 *
 * Each has a metric.  The moments are kept for who traces changes (trace/trace.h), and only
 * while somebody does.  On the loop's thread.
 */
#ifndef BASE_STAGE_H
#define BASE_STAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/metric.h"

enum stage {
	STAGE_REQUEST,	/* a program's call waits; it has the next one in it, */
	STAGE_PROPOSAL, /* which has the next three */
	STAGE_DISK,
	STAGE_PEERS,	/* the leader waits for a majority */
	STAGE_APPLY,
	STAGE_REPLAY,	/* on the other hosts, until programs see it */
	N_STAGES
};

struct stage_time {
	uint64_t began_ns, ended_ns; /* clock_now_ns() */
};

const char *stage_name(enum stage);
enum metric stage_metric(enum stage);

void stage_keep(void); /* from now on */
/* The entries of the log from `first' to `last' have passed it just now; of STAGE_REPLAY,
 * the revisions. */
void stage_passed(enum stage, uint64_t first, uint64_t last, uint64_t began_ns);
/* False: not yet, not on this host, or too long ago. */
bool stage_find(enum stage, uint64_t number, struct stage_time *ret);

#endif
