/*
 * reloads.h: which of this host's reloaders belong in the trace of a change.
 */
#ifndef TRACE_RELOADS_H
#define TRACE_RELOADS_H

#include "engine/engine.h"
#include "tree/reloaders.h"

/* Matching runs on the event loop, so the further paths of a large change are ignored. */
#define LIMIT_TRACED_PATHS 100

typedef void reloads_visit_fn(void *arg, const struct tree_reloader *);
/* Visits each live reloader that watches a path which has just changed on this host.  Its user must
 * be allowed to read the path; otherwise anyone could put a name into other users' traces. */
void reloads_visit(struct engine *, const struct outcome *, reloads_visit_fn *, void *arg);

#endif
