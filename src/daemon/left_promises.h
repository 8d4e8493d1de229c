/*
 * left_promises.h: the promises that a stop or a crash leaves, for the govfsd that starts next.
 *
 * A new session releases the locks of the previous one, so it must wait for these promises
 * (govfs-consistency(7) L1).  The holder's descriptor has ended with the mount, so a promise now
 * ends when its time has passed, or when its processes have exited.
 *
 * STATE/promises changes when a process gets its first promise or lets go, and not at renewals.
 * So after a crash, each promise is taken to last a whole TTL from the start.  A stop records the
 * exact times.  A crash of the machine ends the holders too.
 */
#ifndef DAEMON_LEFT_PROMISES_H
#define DAEMON_LEFT_PROMISES_H

#include <stdbool.h>

struct left_promises;
struct session;

/* After a reload, the previous govfsd hands its own promises over, so they are not waited for. */
struct left_promises *left_promises_load(const char *state_dir, bool is_reload);
bool left_promises_hold(const struct left_promises *); /* the loaded ones */
/* Records the session's promises from now on; or, while the session is held, the loaded ones.
 * Call it once the session has the promises of a reload, and again when its hold has ended. */
void left_promises_follow(struct left_promises *, struct session *);
void left_promises_save(struct left_promises *); /* at a stop, after promises_drain() */
void left_promises_free(struct left_promises *); /* NULL is fine */

#endif
