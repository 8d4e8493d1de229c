/*
 * draft.h: what a process has written to a file, and not committed yet.
 *
 * It is one, by whatever descriptors it was written, and whoever got copies of them:
 * so the process finds what a disk would show, and what it has written goes as one
 * commit.  (One that takes other groups or another user meanwhile has a draft for each.)
 */
#ifndef FILES_OPEN_DRAFT_H
#define FILES_OPEN_DRAFT_H

#include "base/buf.h"
#include "files/open/failure.h"
#include "requests/requests.h"

struct account;
struct file;
struct files;
struct handle;
struct version;

/* Which parts of the content a draft replaces: a commit sends no more, so that
 * what others write beside them meanwhile stays. */
struct parts {
	bool copy;    /* the draft began as a copy of what was there */
	bool all;     /* the whole: it was cut, or begun as nothing, or there
		       * are more than LIMIT_PATCH_PIECES */
	bool added;   /* some was appended */
	uint32_t size; /* the file is to have that at least; 0: as it comes */
	unsigned n, cap;
	struct part {
		uint32_t from, to;
	} *at; /* in order, none touches another; owned */
};

/* Who has written since the last commit, by their tables of descriptors. */
enum { WRITERS = 4 };

/* The commit under way.  Without one, all fields are zero. */
struct draft_commit {
	enum {
		COMMIT_NONE,
		COMMIT_ASKING, /* it waits for a read barrier, so later commands can overtake it */
		COMMIT_SENT,   /* it is in the session's order; or commit_start() is building it */
	} state;
	struct submission *submission;
	enum {
		CONFLICT_FAILS,		  /* the writer gets ESTALE (F4) */
		CONFLICT_ENDS_TRUNCATION, /* it only truncates, and yields to a later write */
		CONFLICT_YIELDS,	  /* it repeats a heartbeat, which yields to any change */
	} conflict;	     /* what happens if the file is not at the expected revision */
	bool adds;	     /* it appends to `base', and does not replace that */
	bool follows_create; /* another draft's create was under way */
};

struct draft {
	/* Owner: save/write.c */
	struct file *file;
	struct draft *prev, *next; /* file->drafts */
	pid_t process;		   /* that has opened the file */
	unsigned n_handles;	   /* by which it is written; it goes with the last */
	unsigned n_open;	   /* of them: RELEASE has not come */
	bool made;		   /* the process has created the file, */
	bool signs;		   /* with O_EXCL and O_RDWR: see signs_file() */
	struct account *account;   /* of its handles: who pays */
	struct credentials cred;   /* likewise */
	struct who *who;	   /* who has written last; owned, or NULL */
	pid_t last_thread, last_process; /* likewise; the thread may exit before a refusal */

	/* Owner: ../mount/op_write.c */
	bool direct; /* the kernel may write without waiting (O_DIRECT) */

	/* Owner: content/ */
	bool dirty; /* there is something to commit */
	bool whole; /* `bytes' are the whole content; else they follow `base' */
	struct buf bytes;
	size_t tail;	      /* the last bytes, added through O_APPEND (F3) */
	struct parts parts;   /* of the whole content: what is new in it */
	struct version *base; /* what is below; NULL: what is committed */
	uint64_t rev;	      /* of a copy: the version that was copied; 0: that under way */
	uint64_t generation;  /* counts writes, from 1 on */
	uint64_t n_committed; /* generation that was committed */
	uint64_t wrote_at;    /* files->n_grants at the last write */
	uint64_t writers[WRITERS]; /* lock owners; 0: unused */
	bool many_writers;	   /* more than that */
	struct {
		struct parts parts;
		uint64_t rev;
	} sent; /* as they were when the last commit began; they outlast its loss */
	/* What was set of it. */
	bool keep_times; /* utimens came after the last write */
	uint64_t atime_ns, mtime_ns;
	uint64_t shown_ns;   /* the ctime that stat has shown since the last write; 0: none */
	bool shown_is_mtime; /* and the mtime, because the content has changed */
	struct given {
		uint32_t set; /* of SETATTR_MODE, _UID and _GID; 0: nothing */
		uint32_t mode, uid, gid;
	} given;	/* not committed yet: draft_set(), widen.h */
	struct buf acl; /* see widen_acl() */
	/* On which terms it is committed. */
	const struct handle *cutter; /* has truncated it to zero, so replaces it all; or NULL */
	uint64_t cut_rev;	     /* the file's version then; 0: not created yet */
	bool cut_behind;	     /* or the version that the commit under way makes */
	bool expects;		     /* GOVFS_IOC_EXPECT */
	uint64_t expect_rev;
	uint64_t token; /* GOVFS_IOC_TOKEN; 0: none */

	/* Sole owner: open/failure.c */
	struct failure failure;

	/* Owner: locked/ */
	uint64_t lock_session;	      /* some was written under locks of it; 0: none */
	bool precedes_release;	      /* a lock was released after these writes */
	uint64_t unlocked;	      /* the last generation written under a lock that was lost */
	struct locked_writes *locked; /* owned: its writers while this host has locks; or NULL */

	/* Owner: save/ */
	enum {
		SAVE_NONE,	   /* its commits and its close need nothing special */
		SAVE_REPLACING,	   /* `previous' had content, and this file has none yet */
		SAVE_CLOSED_EMPTY, /* the same at fsync or the last close: validate it */
		SAVE_REFUSED,	   /* to be undone by the call that reports the refusal */
	} save;
	struct removed *previous; /* owned: the file that it replaces; or NULL */
	struct version *expired;  /* the content with which the file expired; or NULL */
	struct lost_commit {
		uint64_t session, seq; /* of its command; seq 0: a late result is ignored */
		uint64_t started_ns;
		bool creates;  /* it is the deferred create */
		bool rewrites; /* later writes rely on a truncation that was lost with it */
	} lost;		       /* with FAILURE_UNDECIDED and FAILURE_RESUMABLE */

	/* Sole owner: commit/ */
	struct draft_commit commit;
	bool commits_early;    /* the next commit truncates, and its writer is to write more */
	bool appends_follow;   /* the last commit has left `tail' for one of its own */
	struct flush *flushes; /* the calls that wait for it */

	/* Sole owner: commit/kept.c */
	uint64_t kept_ns;  /* since when it is scheduled; 0: it is not */
	uint64_t delay_ns; /* after that, it is due */
	struct draft *prev_kept, *next_kept;
	struct heartbeat {
		bool is_live;	     /* its writer has shown that the file is in use while open */
		uint64_t first_ns, last_ns; /* of its writes since the last pause of a whole TTL */
		uint64_t rewound_ns; /* when the writer last started again at offset 0 */
		pid_t toucher;	     /* another process that has touched the file; 0: none */
		uint64_t tentative;  /* generation that was committed only for the lifetime */
		uint64_t rejected;   /* the last such one, if a validator rejected it; else 0 */
		uint64_t timed_out;  /* the last such one that has timed out; 0: none */
		uint64_t first_rev;  /* of the file, when the last such one was first sent */
		unsigned n_rewinds;  /* since the first of those rejections */
	} beat;
};

/*
 * The nine states of a draft's content.  draft_phase() derives them from `dirty', `whole', `parts',
 * `cutter' and `commit'.  They are bits, so that the table below can name several.  A commit can be
 * under way in any state, and the states of failure.h are independent of them.
 */
enum draft_phase {
	DRAFT_CLEAN = 1 << 0,	/* nothing to commit, except perhaps a deferred create */
	DRAFT_ATTRS = 1 << 1,	/* only a mode, an owner or times */
	DRAFT_APPEND = 1 << 2,	/* bytes for the end of the file */
	DRAFT_PATCH = 1 << 3,	/* a copy of the content, with changed ranges */
	DRAFT_CUT = 1 << 4,	/* a truncation to zero, which yields to others' later writes */
	DRAFT_REPLACE = 1 << 5, /* a whole new content */
	DRAFT_SENT = 1 << 6,	/* all writes are in the commit under way */
	DRAFT_EARLY = 1 << 7,	/* as CLEAN, but the next write of `cutter' replaces the content */
	DRAFT_KEPT = 1 << 8,	/* as CLEAN, but it holds a forced save's content */

	DRAFT_IDLE = DRAFT_CLEAN | DRAFT_EARLY | DRAFT_KEPT,
	DRAFT_NO_BYTES = DRAFT_CLEAN | DRAFT_EARLY | DRAFT_ATTRS | DRAFT_SENT,
	DRAFT_TRUNCATED = DRAFT_CUT | DRAFT_REPLACE,
	DRAFT_ANY = (1 << 9) - 1,
};

enum draft_event {
	DRAFT_ON_WRITE,
	DRAFT_ON_APPEND,
	DRAFT_ON_EMPTY,	  /* a truncation to zero */
	DRAFT_ON_RESIZE,  /* a truncation to another size */
	DRAFT_ON_SET,	  /* of attributes */
	DRAFT_ON_FILL,	  /* it copies the old content, for a write or after an expiry */
	DRAFT_ON_SEND,	  /* a commit starts */
	DRAFT_ON_ANSWER,  /* a commit succeeds or fails */
	DRAFT_ON_RELEASE, /* one of its handles ends */
	DRAFT_ON_DROP,	  /* a final refusal, a kill, or the end of KEPT: draft_continue() */
};

/* All transitions.  A draft begins as CLEAN, or as EARLY after a deferred create with O_TRUNC. */
static const struct draft_transition {
	enum draft_event event;
	unsigned from, to; /* sets of states; to 0: the state stays */
} draft_transitions[] = {
	{DRAFT_ON_WRITE, DRAFT_NO_BYTES | DRAFT_APPEND | DRAFT_PATCH | DRAFT_KEPT, DRAFT_PATCH},
	{DRAFT_ON_WRITE, DRAFT_TRUNCATED | DRAFT_EARLY | DRAFT_KEPT, DRAFT_REPLACE},
	{DRAFT_ON_WRITE, DRAFT_PATCH, DRAFT_REPLACE}, /* more than LIMIT_PATCH_PIECES */

	/* KEPT has no such row: an append never continues a save (F3). */
	{DRAFT_ON_APPEND, DRAFT_NO_BYTES | DRAFT_APPEND, DRAFT_APPEND},
	{DRAFT_ON_APPEND, DRAFT_ATTRS | DRAFT_SENT | DRAFT_PATCH, DRAFT_PATCH},
	{DRAFT_ON_APPEND, DRAFT_TRUNCATED | DRAFT_PATCH, DRAFT_REPLACE},

	{DRAFT_ON_EMPTY, DRAFT_ANY, DRAFT_CUT},
	{DRAFT_ON_RESIZE, DRAFT_ANY, DRAFT_REPLACE},
	{DRAFT_ON_RESIZE, DRAFT_ANY & ~DRAFT_TRUNCATED, DRAFT_PATCH}, /* it does not shrink */

	{DRAFT_ON_SET, DRAFT_CLEAN | DRAFT_EARLY, DRAFT_ATTRS},
	{DRAFT_ON_SET, DRAFT_KEPT, DRAFT_PATCH | DRAFT_TRUNCATED},
	{DRAFT_ON_SET, DRAFT_ANY & ~DRAFT_IDLE, 0},

	{DRAFT_ON_FILL, DRAFT_IDLE, DRAFT_KEPT},
	{DRAFT_ON_FILL, DRAFT_ATTRS | DRAFT_APPEND | DRAFT_SENT, DRAFT_PATCH},

	{DRAFT_ON_SEND, DRAFT_ANY & ~(DRAFT_IDLE | DRAFT_SENT), DRAFT_SENT},
	{DRAFT_ON_SEND, DRAFT_PATCH, DRAFT_APPEND}, /* appended bytes get their own commit */
	{DRAFT_ON_SEND, DRAFT_CLEAN | DRAFT_EARLY, 0}, /* an empty deferred create */

	/* The commit is over, or it returns to the draft and precedes the newer writes. */
	{DRAFT_ON_ANSWER, DRAFT_SENT, DRAFT_ANY & ~DRAFT_SENT},
	{DRAFT_ON_ANSWER, DRAFT_APPEND | DRAFT_PATCH, DRAFT_PATCH | DRAFT_REPLACE},
	{DRAFT_ON_ANSWER, DRAFT_APPEND | DRAFT_IDLE, DRAFT_CLEAN | DRAFT_KEPT},
	{DRAFT_ON_ANSWER, DRAFT_APPEND | DRAFT_EARLY | DRAFT_TRUNCATED, 0},
	{DRAFT_ON_ANSWER, DRAFT_PATCH | DRAFT_TRUNCATED, DRAFT_CLEAN}, /* they fail with it */

	{DRAFT_ON_RELEASE, DRAFT_ANY, 0},
	{DRAFT_ON_RELEASE, DRAFT_EARLY, DRAFT_CLEAN},
	{DRAFT_ON_DROP, DRAFT_ANY, DRAFT_CLEAN},
};

enum draft_phase draft_phase(const struct draft *);
/* Call this after each event.  A test build logs a transition that the table lacks. */
void draft_check(const struct draft *, enum draft_event, enum draft_phase from);

static inline bool
draft_is_committing(const struct draft *d)
{
	return d->commit.state != COMMIT_NONE;
}

/* Nothing is under way, and nothing has failed. */
static inline bool
draft_is_quiet(const struct draft *d)
{
	return !draft_is_committing(d) && d->failure.state == FAILURE_NONE;
}

/* Its failure prevents a commit. */
static inline bool
draft_is_blocked(const struct draft *d)
{
	return d->failure.state >= FAILURE_INCOMPLETE;
}

/* The error that also prevents a write, or 0. */
static inline int
draft_error(const struct draft *d)
{
	return d->failure.state >= FAILURE_FINAL ? d->failure.err : 0;
}

int draft_failed(const struct handle *); /* the same, if the handle has lost writes by it */
bool draft_only_cut(const struct draft *);	 /* truncated to zero, and not written since */
bool draft_is_only_opened(const struct draft *); /* the same, by O_TRUNC */
/* A deferred create with O_TRUNC empties a file that another host has created since the open. */
bool draft_is_empty_create(const struct draft *);
bool draft_is_replacement(const struct draft *); /* of a truncated or new file */
bool draft_only_grows(const struct draft *);	 /* it has a greater size, and nothing else */
bool draft_replaces_all(const struct draft *);	 /* with something */
bool draft_is_all_sent(const struct draft *);	 /* the commit under way has its last write */
bool draft_has_writer(const struct draft *, uint64_t lock_owner); /* of uncommitted writes */
/* Of its writers, the handle that has read the oldest version; NULL: none has read. */
const struct handle *draft_oldest_reader(const struct draft *);
/* It commits only over what was read (F4), or over what it was told to expect. */
bool draft_is_guarded(const struct draft *);
/* Of a file that is yet to be created, the one that it will inherit. */
struct tree_life draft_lifetime(struct files *, const struct draft *);
bool draft_has_lifetime(struct files *, const struct draft *);
/* Was everything in the draft already sent, in a heartbeat that has timed out? */
bool draft_repeats_heartbeat(const struct draft *);

#endif
