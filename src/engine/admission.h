/*
 * admission.h: which host may send large commands now.
 *
 * A small command waits for all bytes before it, on links, in the log and on each disk, and
 * can't pass them: those of a session keep their order.  So large ones wait before they are
 * commands (files/large.c), and the leader admits one host at a time, in the order of asking.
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
};

/* This host is done with what it was admitted for; and waits again, unless that is NULL. */
void admission_ask(struct admission *, struct engine_admission *);
void admission_turn(struct admission *);
void admission_leader(struct admission *); /* there is another, or another link to it */
void admission_frame(struct admission *, uint64_t member, enum group_frame, struct reader *);

#endif
