/*
 * flusher.h: a call, or a command, that waits for commits.
 *
 * Its maker calls flusher_new(), then one of the waits for each draft, and then flusher_end().
 * When the last wait is over, the flusher's type answers the call or sends the command, and the
 * flusher is freed.  That can happen within any of these functions that starts a commit, but not
 * before its maker's flusher_end().
 */
#ifndef FILES_COMMIT_FLUSHER_H
#define FILES_COMMIT_FLUSHER_H

#include "files/open/open.h"

struct flusher;

struct flusher_type {
	enum {
		FLUSHER_CLOSE,
		FLUSHER_SYNC,	   /* fsync, or a write with O_DSYNC */
		FLUSHER_COMMAND,   /* a rename, a link or a change of access */
		FLUSHER_NEW_OWNER, /* the first use of a file that was given away: overwrites.h */
		FLUSHER_LOCK,	   /* a program's lock or unlock */
		FLUSHER_UNLOCK,	   /* an unlock that no request waits for */
		FLUSHER_RANGES,	   /* the byte ranges that a close frees */
	} kind;
	void (*conclude)(struct flusher *);
	/* Called before that, unless it is NULL.  False: the flusher waits again, or is freed. */
	bool (*prepare)(struct flusher *);
};

struct flusher {
	/* Owner: commit/flush.c */
	struct files *files;
	const struct flusher_type *type;
	fuse_req_t req; /* NULL: there is none, or it is answered */
	pid_t tid;
	bool interrupted;
	struct handle *handle;	     /* that is closed or synced; or NULL */
	unsigned n_flushes;	     /* things that it waits for */
	struct flusher *prev, *next; /* files->flushers */

	/* Owner: commit/ calls/ */
	struct submission *command; /* to be sent after the commits; NULL: none, or answered */
	int err;		    /* the first of the commits' errors */

	/* Owner: commit/large.c */
	size_t large_bytes;			 /* its part of files->large.bytes */
	uint64_t queued_ns;			 /* when it came into that queue */
	struct flusher *prev_large, *next_large; /* files->large.queue */

	/* Owner: calls/sync.c */
	size_t written; /* the bytes of a WRITE; 0: FSYNC */

	/* Owner: calls/overwrites.c */
	bool forces;	  /* the writers have not asked for its commits */
	bool in_any_case; /* the command is also sent if they fail */
	struct owner_wait {
		void (*resume)(fuse_req_t, uint64_t ino, int flags, int err);
		uint64_t ino;
		int flags;
	} owner_wait; /* of FLUSHER_NEW_OWNER */

	/* Owner: calls/release.c */
	struct {
		uint64_t node;		  /* later commands for that file wait for it; or 0 */
		uint64_t owner;
		struct flusher *follower; /* the next one of those, or NULL */
		enum {
			LOCK_PLAIN,
			LOCK_RELEASES,	/* its command releases or downgrades a lock */
			LOCK_POSTPONED, /* its command must not be sent */
		} role;
		bool has_written_back, has_probed;
	} lock;
};

/* What it waits for at one draft: all that was written there by then. */
struct flush {
	struct flusher *flusher;
	uint64_t generation;
	bool only_waits;    /* the result is another user's */
	struct flush *next; /* draft->flushes */
};

/* flush.c */
struct flusher *flusher_new(struct files *, const struct flusher_type *, fuse_req_t,
    struct handle *);
/* It waits for what was written there. */
void flusher_wait(struct flusher *, struct draft *);
void flusher_wait_until(struct flusher *, struct draft *, uint64_t generation);
/*
 * Commands of one session keep their order: what is submitted next comes behind
 * a commit that has been sent, usually in the same entry.
 */
void flusher_follow(struct flusher *, struct draft *);
void flusher_hold(struct flusher *);	     /* one more thing to wait for */
void flusher_end(struct flusher *, int err); /* one less */
void flusher_answered(struct flusher *);     /* its caller has been answered early */
/* Answers a command that will not be sent, as if it had been refused. */
void flush_refuse_command(struct submission *, int err);
void flush_answer(struct files *, struct draft *, int err); /* a commit is over; may free it */
/* The same after a final refusal.  A handle whose writes came later gets a commit of its own. */
void flush_answer_loss(struct files *, struct draft *, int err);
/* Have only flushers that force asked for that commit, while its writer goes on? */
bool flush_is_forced(const struct submission *);

/* large.c */
/* flusher_wait() for its handle's draft; for a large one when it is its turn. */
void large_wait(struct flusher *);
void large_end(struct flusher *); /* what it has sent is not under way any more */

#endif
