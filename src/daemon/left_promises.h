/*
 * left_promises.h: the promises that a stop has left, for the govfsd that starts next.
 *
 * A new session releases the locks of the previous one, so it must wait for these promises
 * (govfs-consistency(7) L1).  The holder's descriptor has ended with the mount, so a promise now
 * ends when its time has passed, or when its processes have exited.  STATE/promises exists only
 * while there is such a promise.  A crash records nothing.
 */
#ifndef DAEMON_LEFT_PROMISES_H
#define DAEMON_LEFT_PROMISES_H

#include <stdbool.h>

struct left_promises;
struct session;

/* After promises_drain().  Writes nothing if the session has no promise. */
void left_promises_save(const char *state_dir, const struct session *);
struct left_promises *left_promises_load(const char *state_dir); /* NULL: none holds */
bool left_promises_hold(struct left_promises *); /* false: the file has been removed */
void left_promises_free(struct left_promises *); /* NULL is fine */

#endif
