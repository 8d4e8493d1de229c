/*
 * doorway.h: govfsd's end of the doors: programs that let other stores' clients at the tree.
 *
 * A door is told the keys of its space and what becomes of them, and may change them by
 * deals (copy/wire.h).  It parses what strangers send, so nothing that it says is believed, and it
 * reaches nothing outside of its space.  Loop thread only.
 */
#ifndef DOORWAY_DOORWAY_H
#define DOORWAY_DOORWAY_H

#include <uv.h>

#include "checks/checks.h"
#include "engine/engine.h"
#include "session/session.h"

struct doorway;
struct monitor;
struct trace;

struct host_key;

struct doorway_conf {
	uv_loop_t *loop;
	struct engine *engine;
	struct session *session;
	const char *state_dir;
	const uint8_t *cluster; /* its id, of 16 bytes */
	/* A client is told of that revision: programs on this host are to find it, too. */
	void (*told)(void *arg, uint64_t rev);
	void *arg;
	struct checks *checks; /* the way into the session */
	struct monitor *monitor; /* is told which gateways are connected */
	struct trace *trace;	 /* NULL: tracing is off */
	const struct host_key *key; /* signs login tickets; borrowed */
};

/* Where that fails, as on a full disk, it is logged, and the host does without. */
void doorway_open(const struct doorway_conf *, struct doorway **ret);
/* Frees it, then cb; NULL is fine.  For the next govfsd: deals that are under way end first,
 * and doors are told that one comes. */
void doorway_stop(struct doorway *, bool for_next, void (*cb)(void *), void *arg);

#endif
