/*
 * archive_sync.h: keeps this host and the records of tree/archiving.h in step.
 *
 * It declares this host's [archive] settings, commits a fence that govfs-archive has found, and
 * takes this host out of a cluster whose fence is committed.
 */
#ifndef ARCHIVE_SYNC_H
#define ARCHIVE_SYNC_H

#include "engine/engine.h"
#include "tree/archiving.h"

struct monitor;
struct this_host;

/* The owner sets the first three fields, zeroes the rest, and frees it after the engine stops. */
struct archive_sync {
	const struct this_host *host;
	struct engine *engine;
	struct monitor *monitor;

	struct engine_req req;
	char data[LIMIT_PATH]; /* of req */
	bool submitted;	       /* req is under way */
	uint64_t retry_ns;     /* a failed command is not repeated before then */
	uint64_t leave_ns;     /* when to restart as a fenced host; 0: no fence */
};

/* Call a few times a second. */
void archive_sync_tick(struct archive_sync *);

#endif
