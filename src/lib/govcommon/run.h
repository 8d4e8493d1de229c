/*
 * run.h: the outcome of gov_start_host(), for the commands that set up a host.
 */
#ifndef GOVCOMMON_RUN_H
#define GOVCOMMON_RUN_H

#include <stdbool.h>

/* The unit is enabled, but the last gov_start_host() could not start it, and has named it. */
bool gov_start_has_failed(void);

#endif
