/*
 * step.h: one member of a Raft group as a step: events in, updates out.
 *
 * It has no clock, disk or network.  Whoever drives it, a daemon or a simulator,
 * says what happens (a tick, a message, the end of an update, with the time in
 * now; raft_apply() and its like), then takes the updates that came of it, one
 * after the other, and carries them out in that order: a message may leave only
 * when all before it that is to be kept is on the disk, but for entries, whose
 * end the core waits for itself.
 *
 * So the same events make the same updates, and nothing that libraft gets wrong
 * with requests that fail at once, or end too early or too late, can happen.
 */
#ifndef RAFT_STEP_H
#define RAFT_STEP_H

#include <sys/queue.h>

#include "raft/guard.h"

enum step_kind {
	STEP_TERM,     /* keep this term, and that it has no vote yet */
	STEP_VOTE,     /* keep this vote */
	STEP_TRUNCATE, /* entries from index on are gone */
	STEP_APPEND,   /* keep entries, behind all others */
	STEP_SEND,
	STEP_PUT,      /* keep a snapshot, and trailing entries before its end */
	STEP_GET,      /* read the newest snapshot */
};

/* What the pointers lead to stays until step_done(). */
struct step_update {
	STAILQ_ENTRY(step_update) link;
	enum step_kind kind;
	raft_term term;
	raft_id vote;
	raft_index index;
	raft_index commit; /* APPEND: known to be committed */
	const struct raft_entry *entries;
	unsigned n;
	struct raft_message message;
	const struct raft_snapshot *snapshot;
	unsigned trailing;
	union { /* the core's */
		struct raft_io_append *append;
		struct raft_io_send *send;
		struct raft_io_snapshot_put *put;
		struct raft_io_snapshot_get *get;
	} req;
	union {
		raft_io_append_cb append;
		raft_io_send_cb send;
		raft_io_snapshot_put_cb put;
		raft_io_snapshot_get_cb get;
	} cb;
};

STAILQ_HEAD(step_updates, step_update);

/* What the disk has; the core takes the memory, which is raft_malloc()ed. */
struct step_log {
	raft_term term;
	raft_id vote;
	struct raft_snapshot *snapshot; /* or NULL */
	raft_index first;
	struct raft_entry *entries;
	size_t n;
	raft_index applied; /* the state machine has all up to there; or 0 */
};

struct step {
	struct raft raft;
	struct guard guard;
	raft_time now; /* ms, set before each event; never goes back */
	uint64_t random; /* state: a seed at first */
	unsigned election_ms; /* for simulators: the next timeouts; 0: by chance */

	struct raft_io io;
	struct step_log log;
	raft_io_tick_cb tick;
	raft_io_recv_cb receive;
	raft_io_close_cb close;
	struct step_updates updates; /* not taken yet, in order */
	struct step_updates idle;    /* for reuse */
};

/* raft_set_*() may follow, then step_start().  0 or RAFT_NOMEM. */
int step_init(struct step *, raft_id, const char *address, struct raft_fsm *,
    const struct guard_conf *);
int step_start(struct step *, const struct step_log * /* takes */);
/* After raft_close(), when each update that was taken has ended: calls back. */
void step_closed(struct step *);
void step_fini(struct step *);

void step_tick(struct step *);
void step_receive(struct step *, struct raft_message * /* takes */);
/* The next update, NULL: none.  It is the caller's until step_done(). */
struct step_update *step_next(struct step *);
/* How that ended: 0 or a RAFT_*; with what was read, for STEP_GET. */
void step_done(struct step *, struct step_update *, int status,
    struct raft_snapshot *);

/* Logs an error if the shared libraft has another layout than the one compiled against. */
bool step_library_matches(void);

/* libraft's fields differ between versions, so other modules use only these accessors. */
int step_role(const struct step *); /* RAFT_FOLLOWER, RAFT_LEADER, ... */
bool step_is_leader(const struct step *);
raft_id step_followed_leader(const struct step *); /* 0: unknown, or not a follower */
raft_term step_term(const struct step *);
raft_index step_commit_index(const struct step *);
raft_index step_last_applied(const struct step *);
const struct raft_configuration *step_configuration(const struct step *);
raft_index step_pending_configuration(const struct step *); /* its index; 0: none is uncommitted */
/* Turns the election timer back, at most to its start.  A leader's quorum check uses it too. */
void step_delay_election(struct step *, uint64_t delay_ms);
/* Restarts a candidate's election timer.  Later elections have random timeouts again. */
void step_retry_election_in(struct step *, unsigned timeout_ms);

#endif
