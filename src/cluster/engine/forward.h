/*
 * forward.h: commands on their way between a host and its leader.
 *
 * A host that doesn't lead sends what is submitted there to the one that does,
 * which never passes it on: who isn't the leader, or can't take it, says so.
 * When the leader changes, or the connection to it, all that is unanswered goes
 * out again: the machine knows a command by (session, seq) and applies it once.  What
 * comes from hosts that follow this one goes the same way.
 */
#ifndef ENGINE_FORWARD_H
#define ENGINE_FORWARD_H

#include "engine/inbox.h"
#include "engine/members.h"
#include "engine/pending.h"
#include "group/group.h"
#include "group/services.h"

struct forward {
	/* Borrowed; set by who embeds this. */
	struct group *group;
	struct pending_table *own;
	struct inbox *inbox;
	struct members *hosts;
	/* The rest is forward.c's. */
	uint64_t retry_ns; /* nothing is sent before that; 0: at once */
};

/* What waits goes to the leader, if that is known and connected. */
void forward_send(struct forward *);
/* Another leader, or connection to it: all that was sent may be lost. */
void forward_again(struct forward *);
/* Each tick: what was not answered for long is sent again. */
void forward_tick(struct forward *);
/* What others have forwarded is not for us any more: they find who leads. */
void forward_refuse(struct forward *);
/* accept: this host leads, and takes commands. */
void forward_frame(struct forward *, uint64_t member, enum group_frame,
    struct reader *, bool accept);

#endif
