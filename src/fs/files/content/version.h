/*
 * version.h: contents that open handles show, also those that the tree has given up.
 */
#ifndef FILES_CONTENT_VERSION_H
#define FILES_CONTENT_VERSION_H

#include "base/slice.h"
#include "files/open/open.h"
#include "machine/machine.h"
#include "tree/tree.h"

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
struct version *version_of_draft(struct draft *); /* takes its bytes */
/* For past.c: a content that the tree is about to give up. */
struct version *version_keep(struct files *, const struct attr *,
    struct slice content);
/* Shares it, if the account may hold it: 0 or -ENOMEM. */
int version_hold(struct files *, struct file *, struct account *, struct version *);
void version_let_go(struct version *);
/* What the handle shows; and what past.c keeps: NULL, where that is damaged. */
void version_carry(struct files *, struct carry *, struct file *,
    struct account *, struct version **);
struct version *version_kept_carry(struct files *, struct carry *,
    struct version *);

/* past.c */
void past_inherit(struct machine_heir *, const struct attr *, struct slice,
    uint64_t rev);
/* NULL: not kept. */
struct version *past_find(const struct files *, uint64_t ino, uint64_t rev);
/* What a removed file gets is no commit: it is kept for all who have it open. */
void past_written(struct files *, struct draft *);
void past_pass(struct files *); /* the cursor has moved */
void past_forget(struct files *, uint64_t ino); /* the kernel has */
void past_carry(struct files *, struct carry *);
/* The target of a link as this kernel is shown it; NUL-terminated.  False: it was
 * removed, and is not kept. */
bool past_target(struct files *, uint64_t ino, char ret[LIMIT_SYMLINK + 1]);

#endif
