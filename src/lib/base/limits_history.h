/*
 * limits_history.h: limits of history eviction and of quotas.
 *
 * The state machine depends on these values, so changing one needs a new feature level.
 */
#ifndef BASE_LIMITS_HISTORY_H
#define BASE_LIMITS_HISTORY_H

#include <stdint.h>

/* Range of the tree's byte quota and of the history budget.  LIMIT_MAP_BYTES holds both. */
#define LIMIT_QUOTA_BYTES_MIN (UINT64_C(1) << 20)
#define LIMIT_QUOTA_BYTES_MAX (UINT64_C(16) << 30)
/* Range of the tree's file quota. */
#define LIMIT_QUOTA_FILES_MIN UINT64_C(256)
#define LIMIT_QUOTA_FILES_MAX (UINT64_C(4) << 20)
/* Root may exceed the tree's quota by this fraction of it, and lock files by twice that. */
#define LIMIT_RESERVE_PART 16
/* The largest lock file that may use the reserve: enough for a host name and a process ID. */
#define LIMIT_LOCK_FILE_BYTES 256
/* Directories that have a quota.  Every health check reads all of them. */
#define LIMIT_QUOTAS 1024
/* Entries that a directory may contain when it first gets a quota: writes wait for the count. */
#define LIMIT_QUOTA_COUNTED 131072

/* Records that one command examines for eviction, plus one per so many bytes that it added. */
#define LIMIT_EVICT_VISITS 512
#define LIMIT_EVICT_VISIT_BYTES 32
/* The sweep returns to the oldest record after freeing this fraction of the budget. */
#define LIMIT_EVICT_PASS_PART 16
/* Old contents of at least this size are evicted before their record is. */
#define LIMIT_EVICT_BULK 4096
/* Tags protect at most this fraction of the budget. */
#define LIMIT_PINNED_PART 2
/* User IDs in a summary of evicted changes. */
#define LIMIT_EVICTED_USERS 4
/* Recent early evictions that are remembered for the alarm. */
#define LIMIT_SHORTFALLS 8

#endif
