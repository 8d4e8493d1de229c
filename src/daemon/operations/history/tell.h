/*
 * tell.h: a record of what was done to the tree, as JSON.
 *
 * {"rev":4711, "time":"2026-12-20T15:01:02Z", "time_ns":..., "host":"a", "uid":0,
 * "user":"anna", "program":"vi", "message":"why", "ops":[
 *   {"op":"write", "path":"config/limits", "mode":"0644", "old":4650, "new":4711}]}
 *
 * Paths are those that the names had right after the revision (of what was removed:
 * before it), from the top of the tree; "also" has the other names of a file, as
 * [{"path":...}], where it was written or got other attributes.  "old" is the content
 * that a path had, and "new" the one that it has, each by the revision that made it.
 */
#ifndef CTL_TELL_H
#define CTL_TELL_H

#include "base/json.h"
#include "ctl/sight.h"

struct tell {
	struct principal caller;
	/* Only what was done at that path, below it, or to a directory above it that was
	 * moved; without slashes at its ends.  Empty: all. */
	struct slice below;
};

/* The record of that revision; NULL: there is none, or nothing in it that may be told.
 * Leaves the transaction at the present. */
json_t *tell_record(struct store_txn *, uint64_t rev, const struct tell *);
const char *tell_op_name(enum change_kind); /* NULL: it is no change to a file */

#endif
