/*
 * probe.h: is this a place where the daemon can do all of its work?
 *
 * Containers and units withhold capabilities, and little of it is missed at once:
 * files appear whose writer was killed half-way, or none that another host makes,
 * while everything seems well.  So it is asked before anything is mounted.
 */
#ifndef MOUNT_PROBE_H
#define MOUNT_PROBE_H

/* 0; or a negative errno, when the log says what is missing and who gives it. */
int probe_host(void);

#endif
