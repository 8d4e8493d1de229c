/*
 * leap.h: the revisions of a cluster that began with a backup.
 *
 * They go on long after the backup's (past/leap.c), once all hosts know the command for
 * that.  gov init leaves a file that says from where; it goes when it is done.
 */
#ifndef LEAP_H
#define LEAP_H

struct engine;

/* Now and then, when changes are taken. */
void leap_tick(struct engine *, const char *state_dir);

#endif
