/*
 * widen.h: a wider mode or ACL, or a new owner, that waits for the content of a truncated file.
 *
 * cp -p truncates a file, writes it and sets its owner and mode, but only the close commits the
 * content.  The new access must not open the old content.  So the draft keeps the requested access,
 * and the caller submits at once only what a mode or ACL takes away.  Until the first write, the
 * same holds if the writer's descendant adds readers with chmod.
 */
#ifndef FILES_CONTENT_WIDEN_H
#define FILES_CONTENT_WIDEN_H

#include "files/open/draft.h"

/* In a handle's `flags', beside open(2)'s: the cluster's current permissions allowed that open. */
#define HANDLE_PERMITTED (1 << 30)

/*
 * Call these before submitting a change of access, which supersedes the modes that drafts hold.
 * They leave in the command what is to be submitted.  If that fails, call draft_take_back() for
 * the rest.
 */
void widen_defer_mode(struct files *, struct submission *);
/* Only root's change to an owner or group that cannot read the old content is deferred;
 * overwrites.h says when that owner can use the file. */
void widen_defer_owner(struct files *, fuse_req_t, uint64_t ino, struct command *);
/* Root's chown of an empty file also sets what its writer has deferred, and could not set later. */
void widen_take_over(struct files *, fuse_req_t, uint64_t ino, struct command *);
/* May the commit of the draft have WRITE_PERMITTED? */
bool widen_is_permitted(const struct draft *);
/* Root's chown of a deferred create permits that create, and returns true.  Otherwise
 * commit_before_chown() applies. */
bool widen_permit_create(fuse_req_t, const struct knode *, const struct command *);
/* Returns the ACL to submit.  Empty: nothing was deferred or superseded. */
struct slice widen_defer_acl(struct files *, fuse_req_t, uint64_t ino, uint32_t mode,
    struct slice acl, uint8_t copy[LIMIT_XATTR_VALUE]);

/* For a command that sets the mode, or this access ACL, without deferring any of it. */
void widen_supersede(struct files *, struct submission *, struct slice acl);

/* The access ACL that the draft will commit, before its mode is applied; empty: none. */
struct slice widen_acl(const struct draft *); /* NULL is fine */
bool widen_is_pending(struct files *, const struct draft *);
/* The kernel has one mode for all users, so it may have admitted a reader by the writer's view. */
bool widen_refuses_reader(struct files *, fuse_req_t, uint64_t ino);

#endif
