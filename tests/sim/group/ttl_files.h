/*
 * ttl_files.h: programs that register in TTL files, and keep them with heartbeats.
 *
 * Each host has one service of each kind.  A service whose file has expired registers again.
 */
#ifndef TESTS_SIM_GROUP_TTL_FILES_H
#define TESTS_SIM_GROUP_TTL_FILES_H

#include "engine/engine.h"
#include "world.h"

#define SERVICE_TTL_NS (10 * SECOND) /* that of status/ in a new tree */

enum service_kind {
	SERVICE_COMMITS,   /* each heartbeat changes the file */
	SERVICE_REFRESHES, /* each goes with a renewal, as for the gateways' leases and sessions */
	N_SERVICE_KINDS
};

struct registration {
	uint64_t node;	     /* 0: none yet */
	uint64_t until_ns;   /* a TTL after the last confirmed heartbeat began */
	uint64_t expired_ns; /* when the first host removed the file; 0: none has */
};

void services_set_running(const struct host *, bool is_running);
const struct registration *services_registration(const struct host *, enum service_kind);

/* On the host's event loop. */
void services_run(const struct host *);
bool services_are_idle(const struct host *); /* no request is in flight */
void services_confirmed(uint64_t node, uint64_t began_ns); /* a heartbeat that began then */
void services_applied(const struct engine_applied *);

#endif
