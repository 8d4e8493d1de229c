/*
 * guard.h: what libraft gets wrong, put right from outside.
 *
 * A guard is a struct raft_io in front of another one, that of step.c: everything
 * the core says and hears passes here.  guard_attach() comes after raft_init() and
 * before raft_start(); from then on raft->io is the guard and the inner raft_io
 * sees the same calls as before, with these differences:
 *
 *  - callbacks of tick and recv are the guard's; requests for the disk are the
 *    guard's own (never look inside a request);
 *  - a failed append, truncate, term or vote, and a core that has made itself
 *    unavailable, end in conf.fatal().  If that returns, the host is as if cut
 *    off: nothing is delivered, sent or written any more.
 *
 * guard_turn() must run once per loop turn, outside of all libraft callbacks: new
 * leaders submit their barrier there, and conf.role() is called from there, where
 * calls into libraft are safe.  Everything runs on one thread.
 *
 * A Raft entry's payload is never empty and a multiple of 8 bytes.
 */
#ifndef RAFT_GUARD_H
#define RAFT_GUARD_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/limits.h"

/* For tests alone: a guard switched off shows the bug that it stops. */
enum guard_bit {
	GUARD_BARRIER = 1 << 0,	  /* a new leader writes an entry of its term */
	GUARD_FIG8 = 1 << 1,	  /* never commit older terms by counting */
	GUARD_COMMIT = 1 << 2,	  /* commit what a majority has, at once */
	GUARD_ACK = 1 << 3,	  /* acknowledge only what was compared */
	GUARD_TRIM = 1 << 4,	  /* committed entries are never appended again */
	GUARD_RAISE = 1 << 5,	  /* committed entries are never rejected */
	GUARD_VOTE = 1 << 6,	  /* one vote a term, for a transferee too */
	GUARD_STALE = 1 << 7,	  /* a silent leader doesn't stop an election */
	GUARD_INFLIGHT = 1 << 8,  /* no candidate while the disk is busy */
	GUARD_TERMBUMP = 1 << 9,  /* the only voter elects itself in a new term */
	GUARD_CONF = 1 << 10,	  /* an uncommitted configuration can go back */
	GUARD_FAILSTOP = 1 << 11, /* a failed write ends this host */
	GUARD_ALIGN = 1 << 12,	  /* payloads are multiples of 8 */
	GUARD_CUT = 1 << 14,	  /* no append while a cut-off one is under way */
	GUARD_PREVOTE = 1 << 15,  /* a refused pre-vote tells the newer term */
	GUARD_BATCH = 1 << 16,	  /* loaded entries don't share their memory */
	GUARD_BLANK = 1 << 17,	  /* who has forgotten its votes has none */
	GUARD_DISK = 1 << 18,	  /* nothing is applied that our disk lacks */
	GUARD_PAST = 1 << 19,	  /* what is committed is never contradicted */
	GUARD_TAKING = 1 << 20,	  /* one snapshot at a time, ours or a leader's */
	GUARD_REJECT = 1 << 21,	  /* what was acknowledged is never rejected */
	GUARD_GET = 1 << 22,	  /* a snapshot is sent as it was read, or not */
	GUARD_STANDBY = 1 << 23,  /* who is asked for a vote gives it, a standby too */
};

struct guard_conf {
	void *ctx;
	/* Ends the process (logged by the callee); tests mark the host dead. */
	void (*fatal)(void *ctx, const char *why);
	/* guard_turn() is wanted soon; may be NULL if it runs every turn. */
	void (*defer)(void *ctx);
	/* State or term has changed; from guard_turn() only; may be NULL. */
	void (*role)(void *ctx);
	/* A blank host has its vote; from guard_turn() only; may be NULL. */
	void (*whole)(void *ctx);
	uint64_t commit; /* index known to be committed at the start, or 0 */
	bool blank;	 /* the log was made anew, see guard_blank.c */
	unsigned n_others; /* hosts that it knows of, whatever its log says */
	uint64_t had;	 /* so many entries are in its tree, which it got without a log */
	/* Its cluster was made with this host, and nobody has led it yet: until
	 * founded() has put on disk that this host does.  Not 0: it can't. */
	bool founder;
	int (*founded)(void *ctx);
	/* A blank host was told so by that one, now or before it was started:
	 * met() has put it on disk.  Not 0: it can't. */
	raft_id founder_id;
	int (*met)(void *ctx, raft_id founder);
	unsigned off;	 /* enum guard_bit; tests only */
};

struct guard_run; /* entries of one term */
struct guard_op;  /* a request to the inner io under way */

/* A follower's positive answer that waits for an entry of our own term. */
struct guard_held {
	raft_id id; /* 0: free */
	struct raft_append_entries_result result;
};

/* What another member says of itself, to this process. */
struct guard_told {
	raft_id id;	      /* 0: free */
	bool blank;	      /* it has forgotten, too */
	bool founder;	      /* and nobody has ever led */
	bool log;	      /* the last two are known */
	raft_term log_term;   /* its own term, or one before, when it told them */
	raft_term term;	      /* and the newest told */
	raft_index last_index; /* of its log */
	raft_term last_term;
};

/* Counted, for metrics and tests: how often each guard had something to do. */
struct guard_stats {
	uint64_t barriers, held, committed, clamped, trimmed, raised, votes,
	    staled, postponed, bumped, rolled_back, dropped, cut,
	    prevotes;
};

struct guard {
	struct raft_io io;     /* what the core talks to; see guard_attach() */
	struct raft_io *inner; /* borrowed */
	struct raft *raft;     /* borrowed */
	struct guard_conf conf;
	raft_io_tick_cb tick;  /* the core's */
	raft_io_recv_cb recv;  /* the core's */

	/* Terms of the log's entries, (first_index - 1, last_index]. */
	struct guard_run *runs; /* owned; ascending */
	unsigned n_runs, cap_runs;
	raft_index last_index;	/* of the log in memory */
	raft_index first_index;	/* its oldest, when what is being put is on disk */
	raft_index snap_index;	/* newest snapshot, stored or being stored */
	raft_term snap_term;
	raft_index read_index;	/* of the snapshot read last, to be sent */
	raft_term read_term;

	struct guard_op *ops;	/* owned; requests that the inner io holds */
	unsigned n_appends;	/* appends under way */
	unsigned short receiving; /* type of the message being delivered, or 0 */

	raft_term verified_term; /* of the leader who spoke last */
	raft_index verified;	 /* highest index compared with its log */
	raft_time heard_ms;	 /* when it spoke last */
	struct guard_held held[LIMIT_MEMBERS];
	raft_id stand_from;	/* whose TimeoutNow waits for the disk; or 0 */
	struct raft_timeout_now stand;

	int state;		/* as seen last */
	raft_term term;		/* as seen last */
	bool changed;		/* state or term has; role() is due */
	bool barrier_wanted;	/* new leader without an entry of its term */
	bool barrier_running;
	struct raft_barrier barrier;
	bool started, closing;
	bool failed;		/* fatal() was called */
	raft_io_close_cb close_cb; /* the core's */

	struct raft_configuration committed_conf; /* owned; n 0: none known */
	raft_index committed_conf_index;
	raft_index newest_conf_index; /* loaded, perhaps uncommitted; or 0 */

	bool founder;		 /* nobody has led yet */
	raft_id founder_id;	 /* who has told us so, as long as we are blank */
	bool blank;		 /* no vote yet */
	raft_id own_id;		 /* if the core has begun under another; or 0 */
	bool blank_again;	 /* an earlier process has taken entries */
	raft_time blank_ms;	 /* when this one began */
	struct guard_told told[LIMIT_MEMBERS];

	struct guard_stats stats;
};

void guard_attach(struct guard *, struct raft *, struct raft_io *inner,
    const struct guard_conf *);
/* After raft_close() has called back; frees what is left. */
void guard_fini(struct guard *);
void guard_turn(struct guard *);

/* Bytes of a Raft message from that peer have arrived, though not yet the
 * whole of it: if it is our leader, it lives. */
void guard_heard(struct guard *, raft_id);
/* Known from elsewhere than the Raft messages that pass here. */
void guard_told(struct guard *, const struct guard_told *);
/* It lacks committed entries, or may: who votes, by its log, may be long gone. */
bool guard_is_outdated(const struct guard *);
/* raft_start() has returned. */
void guard_begun(struct guard *);
/* A blank host has applied all that was committed when it asked a leader that a
 * majority without it had confirmed: it has its vote. */
void guard_caught_up(struct guard *);
/* As raft_transfer(), which would wait for our own disk. */
int guard_transfer(struct guard *, struct raft_transfer *, raft_id, raft_transfer_cb);
/* Leader, and an entry of its own term is committed: only now are the commit
 * index exact, reads safe and membership changes allowed. */
bool guard_leader_ready(const struct guard *);
/* The payload of a RAFT_CHANGE; hostile.  0, RAFT_MALFORMED, RAFT_NOMEM. */
int guard_member_decode(const struct raft_buffer *,
    struct raft_configuration *ret);
/* Term of an entry in the log (or of the snapshot's last), 0 if unknown. */
uint64_t guard_term_of(const struct guard *, uint64_t index);

#endif
