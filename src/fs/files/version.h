/*
 * version.h: contents that open handles show, and who pays for them.
 */
#ifndef FILES_VERSION_H
#define FILES_VERSION_H

#include <fuse_lowlevel.h>
#include <uthash.h>

#include "base/slice.h"
#include "machine/machine.h"
#include "tree/tree.h"

struct handle;
struct file;
struct files;

/* What one user's open files take, while there are any. */
struct account {
	uint32_t uid;
	unsigned n_handles;  /* and those that are about to be */
	uint64_t held_bytes; /* a version that several show counts once */
	UT_hash_handle hh;
};

/* One content of one file, shared by the handles that show it. */
struct version {
	struct share *shares; /* who shows it */
	struct file *file;    /* of them; NULL: a draft on its way */
	bool kept;	/* by past.c; else it goes with its last share */
	uint32_t number; /* in what is handed over; 0: not in it yet */
	uint64_t rev;	/* the file's version; 0: a draft on its way */
	size_t size;	/* bytes */
	uint8_t *bytes; /* owned; NULL if size is 0 */
};

/* version.c */
/* What the handle is to show now.  -ENOMEM: too much would be held; -ESTALE: it
 * was removed, and its content is not kept (LIMIT_PAST_BYTES). */
int version_get(struct files *, struct handle *, struct version **ret);
struct version *version_pin(struct files *, struct handle *); /* or NULL */
void version_share(struct version *, struct account *); /* once more */
/* Once less; NULL is fine. */
void version_drop(struct files *, struct account *, struct version *);

/* past.c */
/* The target of a link as this kernel is shown it; NUL-terminated.  False: it was
 * removed, and is not kept. */
bool past_target(struct files *, uint64_t ino, char ret[LIMIT_SYMLINK + 1]);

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

#endif
