/*
 * admission.h: which host may send large commands now.
 *
 * A small command waits for all bytes before it, on links, in the log and on each disk, and
 * can't pass them: those of a session keep their order.  So large ones wait before they are
 * commands (files/large.c), and the leader admits one host at a time, in the order of asking.
 *
 * Even so, one after the other, they would keep disks and processors busy all the time, and each
 * step of a small write would meet another one.  So a turn in which small commands have come is
 * followed by a pause as long as it was: half of the time is theirs.
 *
 * It is advice, and no command is refused for want of it: what is lost here costs time alone.
 */
#ifndef ENGINE_ADMISSION_H
#define ENGINE_ADMISSION_H

#include "base/reader.h"
#include "engine/engine.h"
#include "group/group.h"

struct admission {
	struct group *group; /* borrowed; set by who embeds this */
	/* The rest is admission.c's. */
	struct engine_admission *own; /* this host waits with that; or NULL */
	bool is_told;		      /* the leader has been sent whether it does */
	bool is_admitted;	      /* and `own' is yet to hear of it */
	/* At the leader. */
	uint64_t queue[LIMIT_MEMBERS]; /* members that have asked */
	unsigned n_queue;
	uint64_t admitted_ns; /* the first of them; 0: not yet */
	bool is_shared;	      /* small commands have come since */
	uint64_t paused_ns;   /* nobody is admitted before that */
};

/* This host is done with what it was admitted for; and waits again, unless that is NULL. */
void admission_ask(struct admission *, struct engine_admission *);
/* Returns in how many nanoseconds a pause ends that somebody waits for; 0: there is none. */
uint64_t admission_turn(struct admission *);
void admission_small(struct admission *); /* this leader has proposed such a command */
void admission_leader(struct admission *); /* there is another, or another link to it */
void admission_frame(struct admission *, uint64_t member, enum group_frame, struct reader *);

#endif
