/*
 * private_group.h: the primary groups of accounts that were given none.
 *
 * Each user ID gets its own, or accounts would read each other's files of mode 0640.  systemd's
 * table of ID ranges leaves 1879048192 to 2147352575 unused, and SSSD's default mapping of Active
 * Directory ends at 2000200000.  Files store these IDs, so the range must never move.
 */
#ifndef COMMAND_PRIVATE_GROUP_H
#define COMMAND_PRIVATE_GROUP_H

#include <stdbool.h>
#include <stdint.h>

enum {
	PRIVATE_GROUP_FIRST = 2100000000,  /* plus the user ID, if that is small enough */
	PRIVATE_GROUP_HASHED = 2110000000, /* from here on, for the larger user IDs */
	PRIVATE_GROUP_END = 2147000000,
};

static inline bool
group_is_private(uint32_t gid)
{
	return gid >= PRIVATE_GROUP_FIRST && gid < PRIVATE_GROUP_END;
}

/* Does a file's group probably have no member but its owner?  useradd(8) gives both one ID. */
static inline bool
group_is_personal(uint32_t gid, uint32_t owner)
{
	if (gid >= PRIVATE_GROUP_HASHED)
		return group_is_private(gid) || gid == owner;
	return gid == owner || (group_is_private(gid) && gid - PRIVATE_GROUP_FIRST == owner);
}

#endif
