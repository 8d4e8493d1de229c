/*
 * submit.h: sends the requests of docs/change-sets.md to govfsd.
 *
 * Every function takes its request and returns a reply like gov_call().  After a commit, the mount
 * shows the change.
 */
#ifndef GOVHISTORY_SUBMIT_H
#define GOVHISTORY_SUBMIT_H

#include "govcommon/govcommon.h"

/* "review", "proposal", "proposals" and "previous". */
json_t *submit_request(const struct gov_place *, json_t *);
/* "apply" and "propose".  The request's "if_rev" and "parents" apply to the first item. */
/* The key SUBMIT_PRIVATE, which is not sent, is a set of paths whose mode is no mere default. */
#define SUBMIT_PRIVATE "private"
json_t *submit_items(const struct gov_place *, json_t *, struct slice items);
/* "restore" and "undelete", with paths from restore_add(). */
json_t *submit_restore(const struct gov_place *, json_t *, struct slice paths);
/* Was --break-glass given?  Such a change must not become a proposal. */
bool submit_breaks_glass(void);
/* The permissions that a new file of this type gets under our umask. */
uint32_t submit_default_mode(uint32_t type);

#endif
