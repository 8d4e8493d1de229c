/*
 * govdir_internal.h: what the files of this room share.
 *
 * A text is made when a reader begins, at offset 0, and stays as it is until he
 * begins again.
 *
 * .gov/locks has a *twin* of every file and directory of the tree, whose text
 * is who holds the file's locks; only those that are locked are listed.
 *
 * Programs wait for changes with inotify and poll(2): what is told to whom is
 * notify.c.  The other rooms' changes come in through govdir_applied(),
 * govdir_turn() and govdir_look().
 */
#ifndef GOVDIR_INTERNAL_H
#define GOVDIR_INTERNAL_H

#include <utlist.h>

#include "govdir/govdir.h"
#include "tree/tree.h"

/* Inode numbers: no session's range reaches bit 61. */
#define GOV_INO KVIEW_OUTSIDE	      /* and the rest: fixed node, or */
#define GOV_TWIN (UINT64_C(1) << 62)  /* the twin of that node, or */
#define GOV_ALIAS (UINT64_C(1) << 61) /* the twin's other name */
/* Locks whose files have no name any more, and where they are shown. */
#define GOV_NAMELESS (GOV_INO | GOV_TWIN)
#define GOV_REMOVED "(removed)"
/* A node of the past: GOV_ALIAS without GOV_TWIN, and a number of its own. */
#define GOV_OLD (GOV_INO | GOV_ALIAS)
#define GOV_OLD_BITS (GOV_ALIAS - 1)
/* A file of .gov/alarms: with neither of those, and a number below that bit. */
#define GOV_ALARM_BIT (UINT64_C(1) << 60)
#define GOV_ALARM (GOV_INO | GOV_ALARM_BIT)
/* One of .gov/proposals: likewise, with its id. */
#define GOV_PROPOSAL_BIT (UINT64_C(1) << 59)
#define GOV_PROPOSAL (GOV_INO | GOV_PROPOSAL_BIT)

enum gov_fixed { GOV_ROOT, GOV_VERSION, GOV_HEALTH, GOV_LEADER, GOV_MEMBERS,
	GOV_METRICS, GOV_LOCKS, GOV_SESSIONS, GOV_CONTROL, GOV_REV, GOV_AT, GOV_OF,
	GOV_ALARMS, GOV_SNAPSHOT, GOV_PROPOSALS, GOV_REQUEST, N_GOV_FIXED };
/* Those whose changes are handed over: all of the first release. */
#define N_GOV_CARRIED GOV_REV

static inline uint64_t
gov_ino(enum gov_fixed i)
{
	return i == GOV_LOCKS ? GOV_NAMELESS | TREE_ROOT : GOV_INO | i;
}

static inline uint64_t
gov_twin(uint64_t node)
{
	return GOV_NAMELESS | node;
}

static inline bool
gov_is_twin(uint64_t ino)
{
	return (ino & GOV_TWIN) != 0;
}

/* The node that a twin is of. */
static inline uint64_t
gov_twin_of(uint64_t ino)
{
	return ino & ~(GOV_INO | GOV_TWIN | GOV_ALIAS);
}

/* Does what is in there lead to the past? */
static inline bool
gov_is_gate(uint64_t ino)
{
	return ino == gov_ino(GOV_REV) || ino == gov_ino(GOV_AT) || ino == gov_ino(GOV_OF);
}

static inline bool
gov_is_alarm(uint64_t ino)
{
	return (ino & (GOV_ALARM | GOV_TWIN | GOV_ALIAS)) == GOV_ALARM;
}

static inline bool
gov_is_proposal(uint64_t ino)
{
	return (ino & ~(GOV_PROPOSAL_BIT - 1)) == GOV_PROPOSAL;
}

/* Is it of the past? */
static inline bool
gov_is_old(uint64_t ino)
{
	return (ino & (GOV_OLD | GOV_TWIN)) == GOV_OLD;
}

/* Something of the past, and the number by which the kernel knows it. */
enum gov_old_kind {
	OLD_NODE, /* of the tree, as it was after a revision */
	OLD_LINK, /* to the directory of that revision */
	OLD_OF,	  /* a directory of .gov/of: of that path */
	OLD_VERSION, /* a file there: as OLD_NODE, but for its times */
};
struct gov_old {
	enum gov_old_kind kind;
	bool by_time;	   /* .gov/rev/N+: some time between `rev` and the next retained record */
	uint64_t rev;
	uint64_t node;	   /* OLD_NODE, OLD_VERSION */
	const char *path;  /* OLD_OF; NULL: another.  Owned where the kernel knows it */
	uint64_t ino;	   /* its number, once the kernel knows it */
	uint64_t n_lookup; /* references that the kernel holds */
	UT_hash_handle hh;
};

/* What tells one state of this host from the next, and is worth an event. */
struct gov_state {
	const char *health; /* first word of .gov/health */
	const char *role;
	uint64_t leader;	/* member id; 0: unknown */
	uint64_t alive;		/* bits, in the order of the members */
	uint64_t alarms;	/* their generation */
	bool disk_bad;
};

struct gov_node;

struct govdir {
	struct requests *rq;
	struct files *files;
	struct status_source status;
	const char *state_dir;
	struct gov_node *nodes;	  /* hash: those that the kernel knows */
	struct gov_old *old;	  /* hash: the same of the past */
	struct gov_versions *versions; /* of.c */
	char path[LIMIT_PATH];	  /* the same: found last */
	struct gov_node *changed; /* their watchers are to be notified, oldest
				   * first */
	unsigned n_twins;	  /* of nodes */
	uint64_t seq;		  /* counts what changed */
	uint64_t told_ns;	  /* clock_now_ns() */
	uint64_t rev;		  /* the last one that they were notified of */
	uint64_t n_version_events; /* since a revision last needed none */
	uint64_t changed_ns[N_GOV_FIXED]; /* wall clock */
	struct gov_state state;
	uint64_t since_ns;	  /* clock_now_ns(): state.health */
};

/* govdir.c */
const char *gov_fixed_name(enum gov_fixed);

/* text.c: what a fixed file says */
void gov_emit(struct buf *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
void gov_text(struct govdir *, enum gov_fixed, struct buf *);

/* alarms.c: .gov/alarms */
struct alarm;
uint64_t gov_alarms_lookup(struct govdir *, const char *name); /* 0: there is none */
const struct alarm *gov_alarm(struct govdir *, uint64_t ino);  /* NULL: it is over */
void gov_alarms_attr(struct govdir *, uint64_t ino, struct stat *ret);
void gov_alarms_walk(struct govdir *, gov_each_fn *each, void *arg);

/* proposals.c: .gov/proposals */
uint64_t gov_proposals_lookup(const char *name); /* what it would be; 0: nothing */
bool gov_proposals_attr(struct store_txn *, uint64_t ino, struct stat *ret);
void gov_proposals_text(struct store_txn *, uint64_t ino, struct buf *);
void gov_proposals_walk(struct store_txn *, gov_each_fn *each, void *arg);

/* locks.c: .gov/locks */
/* 0: there is no such twin. */
uint64_t gov_locks_lookup(struct store_txn *, uint64_t dir, struct slice name);
bool gov_locks_attr(struct store_txn *, uint64_t ino, struct stat *ret);
void gov_locks_text(struct store_txn *, uint64_t ino, struct buf *);
bool gov_locks_walk(struct store_txn *, uint64_t dir, struct walk *,
    gov_each_fn *each, void *arg);
/* From .gov/locks on, beginning with a slash; false: it has none. */
bool gov_locks_path(struct store_txn *, uint64_t ino, char *ret, size_t size);

/* notify.c */
/* LOOKUP's + 1.  News are for those who look, not for who is passing. */
void gov_remember(struct govdir *, uint64_t ino, bool passing);
bool gov_version_is_known(struct govdir *); /* to the kernel, so somebody may be watching it */
/* When it last changed, by this host's wall clock. */
uint64_t gov_changed_ns(struct govdir *, uint64_t ino);
/* Has it changed since this handle's text was made? */
bool gov_has_changed(struct govdir *, const struct handle *);
void gov_poll_wait(struct govdir *, struct handle *,
    struct fuse_pollhandle * /* takes */);

/* old.c: what of the past the kernel knows */
const struct gov_old *gov_old_find(struct govdir *, uint64_t ino); /* or NULL */
/* The number that it has, or would get. */
uint64_t gov_old_number(struct govdir *, const struct gov_old *);
void gov_old_remember(struct govdir *, const struct gov_old *); /* LOOKUP's + 1 */
void gov_old_forget(struct govdir *, uint64_t ino, uint64_t n);
/* It knows as many as it may. */
bool gov_old_crowded(const struct govdir *);
void gov_old_free(struct govdir *);

/* rev.c: .gov/rev and .gov/at */
void gov_old_lookup(struct govdir *, fuse_req_t, uint64_t dir, const char *name);
void gov_old_reply_attr(struct govdir *, fuse_req_t, uint64_t ino);
void gov_old_open(struct govdir *, fuse_req_t, uint64_t ino, struct fuse_file_info *);
void gov_old_readlink(struct govdir *, fuse_req_t, uint64_t ino);
/* Of a directory as it was. */
bool gov_old_names(struct govdir *, struct store_txn *, const struct gov_old *in,
    struct walk *, gov_each_fn *each, void *arg);
int gov_old_walk(struct govdir *, uint64_t dir, struct walk *,
    gov_each_fn *each, void *arg);

/* of.c: .gov/of */
bool gov_of_find(struct govdir *, struct store_txn *, const struct gov_old *in,
    const char *name, struct gov_old *ret);
bool gov_of_attr(struct store_txn *, const struct gov_old *, struct attr *ret);
bool gov_of_allows(struct store_txn *, const struct gov_old *, fuse_req_t);
bool gov_of_walk(struct govdir *, struct store_txn *, const struct gov_old *in,
    struct walk *, gov_each_fn *each, void *arg);

/* allows.c: may its caller read it?  The transaction looks at its revision. */
bool gov_old_allows(struct store_txn *, const struct gov_old *, fuse_req_t);

#endif
