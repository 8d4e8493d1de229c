/*
 * restart_guard.h: bounds the gap between two daemons during `systemctl restart`.
 *
 * In that gap systemd holds /dev/fuse and every request waits.  If systemd itself reads the
 * mount (EnvironmentFile=), it can never start the next daemon.  The guard is a process that
 * outlives the old daemon and aborts the FUSE connection when no successor arrives in time.
 * A lock on the handover state file decides between the guard and a late successor.
 */
#ifndef RESTART_GUARD_H
#define RESTART_GUARD_H

#include <stdbool.h>

#define RESTART_GUARD_OPTION "--restart-guard"

/* Call this after the last request was served.  Returns 0 or -errno. */
int restart_guard_start(const char *mountpoint, int state_fd);
/* The guard's main(). */
int restart_guard_main(const char *mountpoint);
/* The successor holds off the guard while state_fd is open.  False: the mount is dead. */
bool restart_guard_claim(int state_fd, int fuse_fd);

#endif
