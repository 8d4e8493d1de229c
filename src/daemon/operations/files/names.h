/*
 * names.h: this host's users and groups, from /etc/passwd and /etc/group alone.
 */
#ifndef OPERATIONS_NAMES_H
#define OPERATIONS_NAMES_H

#include <stdint.h>

/* Calls `visit' for each user's primary and supplementary groups. */
void names_each_membership(void (*visit)(void *arg, uint32_t uid, uint32_t gid), void *arg);
void names_each_group(void (*visit)(void *arg, const char *name, uint32_t gid), void *arg);

#endif
