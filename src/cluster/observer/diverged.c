/*
 * diverged.c: the cluster no longer has entries that this host has applied (relay/verify.c).
 *
 * Revisions and inode numbers are then used a second time, which the kernel's caches and open
 * files cannot follow.  So a new process starts with an empty tree and a new mount.  This host may
 * have the only copy of the lost changes, so its checkpoints are set aside, not deleted.
 */
#include "config.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/marks.h"
#include "observer/observer_internal.h"

#define MARK_DIVERGED "diverged"

void
diverged_tick(struct observer *o)
{
	int err;

	if (!o->has_diverged || o->base.stopping || clock_now_ns() < o->restart_ns ||
	    !checkpoint_has(&o->base.checkpointer, replica_index(o->base.replica)))
		return;
	o->restart_ns = clock_now_ns() + LIMIT_TURN_AGAIN_S * NS_PER_S;
	err = mark_put(o->conf.dir, MARK_DIVERGED, "the next start sets this tree aside");
	if (err == 0)
		(void)raise(SIGHUP);
	else
		log_error("observer: cannot write %s/" MARK_DIVERGED ": %s", o->conf.dir,
		    strerror(-err));
}

/* The mark is removed last, so a start that is interrupted here is repeated. */
int
diverged_set_aside(const char *dir)
{
	char path[LIMIT_PATH], aside[LIMIT_PATH], line[64];
	unsigned n = 0;
	int err;

	if (!mark_get(dir, MARK_DIVERGED, line, sizeof(line)))
		return 0;
	(void)snprintf(path, sizeof(path), "%s/checkpoints", dir);
	do
		(void)snprintf(aside, sizeof(aside), "%s/" ABANDONED_PREFIX "%u", dir, ++n);
	while (access(aside, F_OK) == 0);
	if (rename(path, aside) == 0)
		log_warn("observer: the checkpoints of the abandoned tree are in %s", aside);
	else if (errno != ENOENT)
		return -errno;
	(void)snprintf(path, sizeof(path), "%s/store", dir);
	err = store_remove_lmdb(path);
	return err != 0 ? err : mark_put(dir, MARK_DIVERGED, NULL);
}
