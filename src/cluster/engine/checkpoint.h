/*
 * checkpoint.h: a host makes its checkpoints beside its work.
 *
 * A thread writes a snapshot of the store, while the loop goes on.  When two of
 * them are there, the log up to the older one's entry may go.  Nobody depends on a
 * checkpoint that fails: the log stays, and it is tried again.
 */
#ifndef ENGINE_CHECKPOINT_H
#define ENGINE_CHECKPOINT_H

#include <uv.h>

#include "archive/checkpoints.h"
#include "engine/engine.h"
#include "group/group.h"

struct checkpointer {
	struct group *group; /* these are checkpoint_join()'s; NULL: it has no log */
	struct store *store;
	char *dir;	     /* state directory */
	uint8_t cluster[16];
	struct checkpoint kept[CHECKPOINTS_KEPT]; /* newest first */
	unsigned n_kept;
	uint64_t log_bytes; /* of entries behind the newest */
	uint64_t retry_ns;  /* after a failure: not before that */
	bool failed;	    /* the last one did, which was said */
	bool damaged;	    /* ... since the store is: who embeds this looks */
	uint64_t wanted_ns; /* when checkpoint_want() began one last */

	/* The one being made: the thread's, until it has ended. */
	bool running;
	uv_thread_t thread;
	atomic_int tid;	     /* its; 0: it hasn't begun */
	atomic_int nice;     /* its; less where somebody waits for it */
	bool stopping;	     /* none begins any more */
	atomic_bool ended;
	struct store_txn *txn;
	uint64_t n_forgets; /* forget commands that it includes */
	struct archive_header header;
	struct buf members; /* the group's, for the header */
	struct archive_progress progress;
	int status;
	uint64_t began_ns, took_ns;
	uint64_t log_before; /* log_bytes when it began */
	TAILQ_HEAD(, engine_checkpoint) waiting; /* who asked for it */
	bool answers;	     /* calls them */
};

/* Before the log is read: what is there already. */
int checkpoint_open(struct checkpointer *, const struct group_conf *);
/* Of each entry, also of those that the store has. */
void checkpoint_entry(struct checkpointer *, uint64_t index, size_t len);
void checkpoint_join(struct checkpointer *, struct group *, struct store *);
/* Regularly: begins one when it is time, and ends one that is done.  streams: large entries
 * are expected. */
void checkpoint_tick(struct checkpointer *, bool streams);
/* Another host needs one of now. */
void checkpoint_want(struct checkpointer *);
/* Is there one with that entry, or is none to be had?  Else it is being made. */
bool checkpoint_has(struct checkpointer *, uint64_t index);
/* Of the newest entry in the checkpoint of that one; 0: there is none, or it can't be
 * read. */
uint64_t checkpoint_term(const struct checkpointer *, uint64_t index);
/* What has come as `incoming` is one of this host's own from now on, durably: its
 * log is to begin behind it. */
int checkpoint_adopt(struct checkpointer *, uint64_t index);
/* engine.h */
int checkpoint_ask(struct checkpointer *, struct engine_checkpoint *);
void checkpoint_cancel(struct checkpointer *, struct engine_checkpoint *);
void checkpoint_status(const struct checkpointer *, struct engine_status *ret);
/* One under way is given up; none begins. */
void checkpoint_stop(struct checkpointer *);
/* Waits for its thread, and tells who waits for it.  What was changed since the last
 * one is in another one then, where that is soon done. */
void checkpoint_close(struct checkpointer *);

#endif
