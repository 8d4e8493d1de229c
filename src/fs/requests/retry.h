/*
 * retry.h: a thread's current system call by path, across both of its attempts.
 *
 * After ESTALE, the kernel drops its locks, looks up every name of the path again and repeats
 * the request.  It does that once, so all reasons for a retry share this record.
 *
 * FUSE does not mark a second attempt, and we are not told if the kernel itself ends the second
 * walk with an error.  A request therefore counts as the second attempt if it is the same kind of
 * call and is about the place where that walk ended.
 */
#ifndef REQUESTS_RETRY_H
#define REQUESTS_RETRY_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

struct carry;

enum retry_state {
	RETRY_FIRST,   /* to RETRY_WALKING by retry_begin() */
	RETRY_WALKING, /* to RETRY_SECOND by the same call; to RETRY_FIRST by anything else */
	RETRY_SECOND,  /* to RETRY_FIRST by the next call */
};

/* How far the call is known to use current names (mount/rewalk.c).  It advances one at a time. */
enum retry_names {
	NAMES_UNCHECKED,
	NAMES_CHECKED,	/* retry_pass_barrier() */
	NAMES_AWAITED,	/* retry_await_replay(): its second walk has waited for the replay */
	NAMES_OUTDATED, /* retry_use_outdated(): the wait timed out, and a name has changed */
};

/* What becomes of a call that has passed the read barrier. */
enum retry_verdict {
	VERDICT_PROCEED,
	VERDICT_WALK_AGAIN, /* ESTALE, which the kernel handles */
	VERDICT_FAIL,	    /* ESTALE, which reaches the program */
};

/* The kind of a call whose first attempt we have not seen: retry_begin_unknown(). */
#define RETRY_UNSEEN UINT64_C(0)

enum { RETRY_NODES = 16 };

/* The request that ends a path walk. */
struct retry_call {
	uint64_t kind;	    /* equal for both attempts; or RETRY_UNSEEN */
	uint64_t ino;	    /* its node, or the directory of its name */
	uint64_t name;	    /* retry_name(); 0: it is about the node itself */
	bool has_two_paths; /* rename or link */
	bool creates;	    /* its name may be missing */
};

/* Times are clock_now_ns(). */
struct retry {
	enum retry_state state;
	enum retry_names names;
	struct retry_call call; /* the first attempt */
	uint64_t began_ns;	/* the first walk began after this */
	uint64_t came_ns;	/* the latest attempt arrived */
	uint64_t stale_ns;	/* ESTALE was sent */
	uint64_t want;		/* the revision that the second walk waits for; 0: none */
	uint64_t min_cursor;	/* an OPEN trusts the second walk from this replay cursor on */
	uint64_t end;		/* retry_name() of the file or missing name that ended that walk */
	unsigned n_misses;	/* consecutive lookups that did not find that name */
	unsigned n_nodes;	/* lookups of the second walk */
	struct {
		uint64_t ino; /* 0: no such name */
		uint64_t found_ns;
	} nodes[RETRY_NODES]; /* the latest of them, as a ring */
};

uint64_t retry_name(uint64_t dir, const char *name); /* a hash, never 0 */

void retry_called(struct retry *, const struct retry_call *, uint64_t now_ns);
/* The thread's LOOKUP is answered; ino is 0 for a missing name. */
void retry_looked_up(struct retry *, uint64_t name, uint64_t ino, mode_t mode, uint64_t now_ns);
/* Would a LOOKUP of that name be part of a second walk? */
bool retry_walks_to(const struct retry *, uint64_t name, uint64_t now_ns);
/* The call is over. */
void retry_end(struct retry *);
/* True: answer ESTALE, and the kernel will walk again.  False: it has done so already. */
bool retry_begin(struct retry *, uint64_t now_ns);
/* A second walk begins for a call whose first attempt we have not seen. */
void retry_begin_unknown(struct retry *, uint64_t ino, uint64_t min_cursor, uint64_t now_ns);
/* is_outdated: the walk may have used a name that has changed up to revision `rev'. */
enum retry_verdict retry_pass_barrier(struct retry *, bool is_outdated, uint64_t rev,
    uint64_t now_ns);
/* Is a second walk in that state, and ahead of the revision that has been replayed? */
bool retry_is_ahead(const struct retry *, enum retry_names, uint64_t replayed);
void retry_await_replay(struct retry *);
void retry_use_outdated(struct retry *);
void retry_carry(struct retry *, struct carry *);

#endif
