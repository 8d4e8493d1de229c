/*
 * pushes.h: tells govfsd when clients were notified of a traced revision, for its "push" span.
 */
#ifndef GATE_PUSHES_H
#define GATE_PUSHES_H

#include "gate/gate.h"

void gate_count_traced_push(struct gate *, uint64_t rev);

/* Call this for each notification of a revision that is queued for a client. */
static inline void
gate_count_push(struct gate *g, uint64_t rev)
{
	if (g->pushes != NULL)
		gate_count_traced_push(g, rev);
}

#endif
