/*
 * open.h: the open files, handles and drafts of a mount, and the accounts that pay for them.
 *
 * This module defines the structures that all others share, answers questions about them, and keeps
 * their small independent states: failure.h, owed.h and page_cache.h.  It sends no command, and
 * decides nothing about a save.
 */
#ifndef FILES_OPEN_OPEN_H
#define FILES_OPEN_OPEN_H

#include <uthash.h>

#include "caller/caller.h"
#include "files/open/handle.h"
#include "replay/rename_event.h"
#include "requests/requests.h"

struct locks;

struct files_conf {
	uv_loop_t *loop;
	struct requests *rq;
	struct callers *callers;
	const char *const *mountpoint; /* for messages; the mount may move */
	/* Byte ranges that this owner has locked there are free from now on. */
	void (*free_ranges)(struct locks *, struct handle *, uint64_t owner);
	/* Does the file stand for who has it open? */
	bool (*is_held)(struct locks *, const struct knode *);
};


/* A node, from its first handle or new content until the kernel has forgotten it. */
struct file {
	/* Owner: open/ */
	const struct knode *node;
	struct handle *handles;	  /* the open ones */
	struct file *prev, *next; /* files->known */

	/* Sole owner: open/page_cache.c mapping/mapped.c */
	struct page_cache cache;

	/* Owner: notices/ */
	uint64_t saved_rev;  /* its last change of content except appends; 0: unknown */
	uint64_t undone_dir; /* where the undo of a failed save has removed it, */
	char *undone_name;   /* owned; NULL: none has */
	bool looked_at;	     /* while it had uncommitted writes: announce.c */
	uint64_t repeat_ns;  /* when its event is due again; 0: it is not */
	struct file *prev_repeat, *next_repeat; /* files->repeats */

	/* Owner: content/ */
	struct version *version; /* newest pinned content, or NULL */
	pid_t writer;		 /* the process here that has changed it last; 0: none */
	uint64_t written_rev;	 /* and its version then */
	uint64_t rewritten_ns;	 /* clock_now_ns() when its content was last replaced; or 0 */

	/* Owner: save/ */
	struct draft *drafts; /* one for each process that may write it */
	uint64_t winner;      /* the node that won its create, in use while this is open; or 0 */
	bool has_ttl;	      /* when it was last seen in the tree: expired.c */
	bool can_recreate;    /* after an expiry */
	struct expired {
		uint64_t dir; /* where to create it again; 0: that is not possible */
		char name[LIMIT_NAME + 1];
	} *expired;	      /* owned; NULL unless its TTL ran out while it was open */
	bool is_alias;	      /* it is in files->aliases */
	struct file *prev_alias, *next_alias;

	/* Sole owner: mapping/shm.c */
	struct shm *shm; /* owned, while it is a database's shared memory; or NULL */

	/* Sole owner: commit/kept.c */
	uint64_t renewer_ns; /* first_ns of the uncommitted writes that renew it */

	/* Owner: calls/reading.c */
	bool moving; /* it is to get new content */

	/* Owner: ../locks/ */
	bool has_ranges, has_flock; /* byte ranges, or the whole, may be locked here */

	/* Owner: ../mount/op_create.c */
	uint64_t deferred_ns; /* clock_now_ns() at its deferred create; 0: none here */
};

/* file.c */
struct file *file_find(struct files *, uint64_t ino); /* or NULL */
/* The same of a node that the kernel view has; made if need be. */
struct file *file_get(struct files *, const struct knode *);
void file_delete(struct files *, struct file *); /* the last step of file_forget() */
struct handle *file_handles(const struct knode *); /* the open ones; NULL: there are none */
/* No such file is shown any more: its drafts live as long as their handles. */
bool file_dead(const struct knode *);
/* Those that are committed; ino 0: it is not, or not any more. */
struct attr file_attr(struct files *, const struct file *);
uint64_t files_max_size(struct files *); /* bytes; the tree's setting */
uint64_t files_time_ns(struct files *); /* cluster time, later than every commit known here */
/* True: it is a ttl file, and *ret_err is what its refresh came to. */
bool file_refresh(struct files *, uint64_t ino, int *ret_err);

/* Its create is deferred, and no commit is under way or undecided that may create it. */
static inline bool
file_awaits_create(const struct file *f)
{
	return f->node->is_deferred && !f->node->creating;
}

/* The same, and it still has its name. */
static inline bool
file_can_be_created(const struct file *f)
{
	return f->node->deferred != NULL && !f->node->creating;
}

/* What one user's open files take, while there are any. */
struct account {
	uint32_t uid;
	unsigned n_handles;  /* and those that are about to be */
	uint64_t held_bytes; /* a version that several show counts once */
	UT_hash_handle hh;
};

/* account.c */
/* For a handle to come.  NULL: no more for who asks; he has been told ENFILE,
 * and what gov why says of that name or node is noted. */
struct account *account_take(struct files *, fuse_req_t, uint64_t dir,
    struct slice name, uint64_t ino);
/* For a handle that there was already, in the process before this one. */
struct account *account_add(struct files *, uint32_t uid);
void account_drop(struct files *, struct account *); /* NULL is fine */
uint32_t account_uid(const struct account *);
bool account_may_hold(const struct files *, const struct account *, size_t);
/* What others hold already. */
bool account_may_share(const struct account *, size_t);
void account_hold(struct files *, struct account *, size_t);
void account_let_go(struct files *, struct account *, size_t);
/* Notes why no more can be held. */
void account_refused(const struct files *, const struct account *,
    uint64_t dir, struct slice name, uint64_t ino, int err);

/* listing.c: taken in parts, with listing_hold() behind each; false: it is too much, there is
 * none */
struct listing {
	size_t n, cap;
	size_t bytes; /* held by the account */
	struct listed {
		uint64_t ino;
		uint32_t mode; /* 0: its node tells */
		uint32_t name; /* offset in names */
	} *entries;
	struct buf names;
};
struct listing *listing_begin(struct files *, struct handle *);
void listing_add(void *listing, const char *name, uint64_t ino, uint32_t mode);
bool listing_hold(struct files *, struct handle *);
void listing_free(struct files *, struct handle *);
void listing_carry(struct files *, struct carry *, struct handle *);

#endif
