/*
 * propose.h: commands that wait at the leader become entries of the log.
 *
 * An entry is a write to the log and a commit of the store on every host, few
 * commands or many: so as many as are ready travel together, and sometimes they
 * wait a little for more (propose.c has the rule).
 */
#ifndef ENGINE_PROPOSE_H
#define ENGINE_PROPOSE_H

#include "base/buf.h"
#include "clocks/clocks.h"
#include "command/command.h"
#include "engine/inbox.h"
#include "engine/pending.h"
#include "engine/turn.h"
#include "group/group.h"
#include "group/services.h"

struct propose {
	/* Borrowed; set by who embeds this. */
	struct group *group;
	const struct clocks *clocks;
	struct pending_table *own;
	struct inbox *inbox;
	struct turn *turn; /* woken when what waits has waited long enough */
	/* The rest is propose.c's. */
	struct buf entry;    /* in the making */
	struct buf command;  /* of the leader's own, encoded */
	bool has_small;	     /* propose_waiting() */
	bool own_first;	     /* in the next entry */
	unsigned n_entries;  /* proposed and not yet applied */
	uint32_t n_proposed; /* commands in them */
	uint32_t usual;	     /* commands that are under way at once, lately */
	uint32_t peak;	     /* ... since the last entry was proposed */
	uint64_t moved_ns;   /* when an entry was proposed or applied last */
	uint64_t took_ns;    /* from the one to the other, of the last one */
	uint64_t entry_ns;   /* when this host last heard of any entry, or proposed one */
};

void propose_open(struct propose *);
void propose_close(struct propose *);
/* All that is worth an entry now; this host leads.  True: a command was among it that is
 * too small to have waited for its turn (admission.h). */
bool propose_waiting(struct propose *);
/*
 * The leader's own commands, as one entry now, or -EAGAIN.  Their stamp is
 * filled in here: they are this host's, of no session, so nobody is told of
 * their outcome and nobody sends them again.
 */
int propose_now(struct propose *, struct command *, unsigned n);
/* One is applied here, whoever has proposed it. */
void propose_heard(struct propose *);
/* An entry of n commands has ended, applied or not (group_ops.proposed). */
void propose_ended(struct propose *, uint32_t n, uint64_t took_ns);

#endif
