/*
 * lost_watchers.h: the programs that lost their inotify watches with an earlier mount.
 *
 * attach/watchers.h records them.  A program counts until it ends, closes that inotify descriptor
 * or watches the current mount.  They are no alarm: any user's forgotten watcher would otherwise
 * fail `gov health' and roll back rollouts.  All functions belong to the event loop's thread.
 */
#ifndef OPERATIONS_LOST_WATCHERS_H
#define OPERATIONS_LOST_WATCHERS_H

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>
#include <uv.h>

struct principal;

/* Call it once, with the current mount's device.  A reload passes false for `logs'. */
void lost_watchers_start(const char *state_dir, dev_t, bool logs);
/* Call it each second.  It sets the gauge, and writes the log line. */
void lost_watchers_tick(void);
/* For gov health; NULL: there are none. */
json_t *lost_watchers_notice(const struct principal *);
/* watchers_record() for a stop, while the loop keeps running.  Call it once; state_dir is borrowed
 * until done() runs. */
void lost_watchers_record(uv_loop_t *, const char *state_dir, dev_t, void (*done)(void *),
    void *arg);

#endif
