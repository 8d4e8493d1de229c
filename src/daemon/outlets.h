/*
 * outlets.h: by what the daemon is seen from outside: its monitor, and as far as they are
 * configured the alarm hook, the page, and traces.
 */
#ifndef OUTLETS_H
#define OUTLETS_H

#include "options.h"
#include "status/monitor.h"

struct outlets;
struct trace;

/* All is borrowed; the source has no monitor yet. */
struct outlets *outlets_open(uv_loop_t *, const struct this_host *, struct status_source *,
    struct reports *);
struct trace *outlets_trace(const struct outlets *); /* NULL: tracing is off */
/* Before the engine is stopped: the programs that it has started end. */
void outlets_stop(struct outlets *);
void outlets_free(struct outlets *); /* when the loop has ended */

/* Before the first change of a start: asks the archive, for a moment, and notes it in the host. */
void outlets_look_for_fence(struct this_host *);

#endif
