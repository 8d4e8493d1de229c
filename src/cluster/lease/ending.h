/*
 * ending.h: how many ttl files end at once.
 *
 * Thousands expire in one moment where a rack is gone, or a leader.  The end of
 * each is a change that every host leads its kernel through by a call of its own
 * (replay/replay.h), and who opens a file there waits for all that came before.  So
 * they end in slices: the next one when all hosts show the last.
 */
#ifndef LEASE_ENDING_H
#define LEASE_ENDING_H

#include "command/outcome.h"
#include "group/group.h"

struct ending {
	struct group *group; /* borrowed */
	unsigned n_proposed; /* of the last slice: not applied yet */
	uint64_t rev;	     /* who shows that shows its end; 0: all do */
	uint64_t proposed_ns; /* when it was; 0: it had all that were due */
	unsigned ahead;	     /* of LIMIT_ENDS_SECOND we were then, in files */
	int64_t owed;	     /* to that pace, when the room was told last */
	unsigned room;	     /* as told last */
	uint64_t applied_ns; /* clock_now_ns() when we did */
};

void ending_init(struct ending *, struct group *); /* also: we lead anew */
unsigned ending_room(struct ending *); /* files that may end now */
void ending_proposed(struct ending *, unsigned n);
void ending_applied(struct ending *, const struct outcome *); /* one of them */

#endif
