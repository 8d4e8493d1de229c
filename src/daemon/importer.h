/*
 * importer.h: the process that makes a backup the tree of a new cluster.
 *
 * A process of its own, since it uses the mount, for which the daemon must not wait.
 */
#ifndef IMPORTER_H
#define IMPORTER_H

#include <stdbool.h>
#include <uv.h>

struct engine;

/* What that process runs with, and its main(). */
#define IMPORTER_OPTION "--import"
int importer_main(const char *state_dir, const char *mountpoint);

/* Where to mount until that is done: nobody is to see a tree that isn't there yet.  "":
 * where it belongs.  Who succeeds another daemon finds it where that had it.
 * Errors are logged. */
int importer_place(const char *state_dir, bool succeeds, char *ret, size_t len);
/* Is an import due, running, or its failure not yet recorded? */
bool importer_is_pending(const char *state_dir);
/* Once changes are taken: begins, if gov init has left a backup there.  True until
 * that is over; ask again. */
bool importer_busy(uv_loop_t *, struct engine *, const char *state_dir, const char *mountpoint);
/* The daemon is about to end.  The next one begins anew, or this one, if it goes on
 * after all. */
void importer_stop(void);
/* Is a backup waiting to be imported?  That needs a mount. */
bool importer_is_due(const char *state_dir);

#endif
