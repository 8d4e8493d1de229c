/*
 * attempts.h: counts the consecutive failures of a scheduled job, in the state directory.
 *
 * The size of the file is the number of attempts since the last success, and a running job
 * holds a lock on it.  So a job that is killed counts as failed, no daemon has to be running,
 * and counting needs no free disk blocks.
 */
#ifndef BASE_ATTEMPTS_H
#define BASE_ATTEMPTS_H

#include <stdbool.h>
#include <stdint.h>

#define ATTEMPTS_BACKUP "backup-attempts"

/* Returns a handle, or -1 if the caller may not write the file or the job is already running. */
int attempts_begin(const char *state_dir, const char *name);
void attempts_end(int handle, bool succeeded); /* -1 is ignored */
uint64_t attempts_failed(const char *state_dir, const char *name);

#endif
