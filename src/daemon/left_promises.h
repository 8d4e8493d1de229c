/*
 * left_promises.h: the promises that a stop or a crash leaves, for the govfsd that starts next.
 *
 * A new session releases the locks of the previous one, so it must wait for these promises
 * (govfs-consistency(7) L1).  The holder's descriptor has ended with the mount, so a promise now
 * ends when its time has passed, or when its processes have exited.  The tree cannot replace this
 * record: a lock's row names only one process, and neither its start time nor its PID namespace.
 *
 * STATE/promises changes when a process gets its first promise or lets go, and not at renewals.
 * So after a crash, each promise is taken to last a whole TTL from the start.  A stop records the
 * exact times.  A crash of the machine ends the holders too.
 *
 * A failed write deletes the record.  So a missing or short one stands for unknown processes, with
 * promises of a whole TTL.
 */
#ifndef DAEMON_LEFT_PROMISES_H
#define DAEMON_LEFT_PROMISES_H

#include <stdbool.h>

#include "session/session.h"

struct left_promises;

/* After a reload, the previous govfsd hands its own promises over, so they are not waited for.
 * The result lasts as long as the process. */
struct left_promises *left_promises_load(const char *state_dir, uint32_t ttl_ms, bool is_reload);
enum left_users left_promises_users(void *left); /* of the loaded promises */
/* Records the session's promises from now on; until its first one, the loaded ones.  Call it once
 * the session has the promises of a reload. */
void left_promises_follow(struct left_promises *, struct session *);
void left_promises_save(struct left_promises *); /* at a stop, after promises_drain() */

#endif
