/*
 * steps.h: facts about single commits, from which the log and past_last_change() assemble the
 * changes that a user made.  Every function leaves the transaction at the present.
 */
#ifndef PAST_STEPS_H
#define PAST_STEPS_H

#include "past/record.h"

enum {
	STEP_MODE = 1 << 0, /* or the owner or group */
	STEP_XATTRS = 1 << 1,
	STEP_UNKNOWN = 1 << 2, /* history lacks one of the two states */
};
/* Which attributes of the node did the revision change?  Times never count.  With `of_content',
 * only the executable bit and user.* attributes do. */
unsigned step_attributes(struct store_txn *, uint64_t rev, uint64_t ino, bool of_content);
/* Did the commit change only editors' swap and lock files, and attributes that do not count? */
bool step_is_incidental(struct store_txn *, const struct record *, bool of_content);
/* History does not tell a gateway's clients apart, so each of their requests stands alone. */
bool step_is_from_gateway(const struct record *);

/* Did one user make both revisions within LIMIT_SAVING_MS, with any programs? */
bool steps_are_close(struct store_txn *, uint64_t from, uint64_t to);
/* If, after `rev', the file was still waiting for the first content that its creator then wrote,
 * returns the revision that created the file.  Otherwise, and before LEVEL_FIRST_CONTENT, 0. */
uint64_t step_unfilled_since(struct store_txn *, uint64_t rev, uint64_t ino);

#endif
