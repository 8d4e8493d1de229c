/*
 * posix_acl.h: POSIX access control lists, in the format of Linux's extended attributes.
 *
 * Three entries of an access ACL are also the file's mode: the owner, the mask (or the owning
 * group if there is no mask) and others.  See acl(5).  libacl has no interface to this format.
 */
#ifndef BASE_POSIX_ACL_H
#define BASE_POSIX_ACL_H

#include <linux/posix_acl.h>

#include "base/limits.h"
#include "base/slice.h"

#define POSIX_ACL_ACCESS "system.posix_acl_access"
#define POSIX_ACL_DEFAULT "system.posix_acl_default"

struct posix_acl_entry {
	uint32_t tag;  /* ACL_USER_OBJ ... ACL_OTHER */
	uint32_t bits; /* R_OK, W_OK, X_OK */
	uint32_t id;   /* of ACL_USER and ACL_GROUP */
};

bool posix_acl_is_name(struct slice xattr);
bool posix_acl_valid(struct slice acl);
/* False past the last entry. */
bool posix_acl_entry(struct slice acl, size_t idx, struct posix_acl_entry *ret);

/* The rest is for valid ACLs.  A minimal ACL says no more than a mode. */
bool posix_acl_is_minimal(struct slice acl);
/* The nine permission bits. */
uint32_t posix_acl_mode(struct slice acl);
/* A copy of the ACL as chmod(2) to that mode leaves it. */
struct slice posix_acl_chmod(struct slice acl, uint32_t mode, uint8_t copy[LIMIT_XATTR_VALUE]);
/* A copy of the ACL in which the owning group has at most these bits. */
struct slice posix_acl_limit_group(struct slice acl, uint32_t bits,
    uint8_t copy[LIMIT_XATTR_VALUE]);
/* The minimal ACL of a mode. */
struct slice posix_acl_of_mode(uint32_t mode, uint8_t copy[LIMIT_XATTR_VALUE]);
/* A copy of the ACL without the permissions that `limit' may refuse.  It has the same entries. */
struct slice posix_acl_narrow(struct slice acl, struct slice limit,
    uint8_t copy[LIMIT_XATTR_VALUE]);
/* Makes a file's ACL fit a directory: the entries that grant reading grant searching. */
void posix_acl_readers_search(uint8_t *acl, size_t len);
/* Appends the ACL, or that of `mode' if it is empty, with these bits added for one user alone. */
struct buf;
void posix_acl_add_user(struct slice acl, uint32_t mode, uint32_t uid, uint32_t bits,
    struct buf *ret);
/* Appends the ACL without that user's entry.  If no named entry remains, it becomes minimal. */
void posix_acl_remove_user(struct slice acl, uint32_t uid, struct buf *ret);
/* The bits of the user's entry, without the mask.  0: no entry. */
uint32_t posix_acl_user_bits(struct slice acl, uint32_t uid);
/* The most that a mode alone can grant without admitting a user whom the ACL refuses. */
uint32_t posix_acl_safe_mode(struct slice acl, uint32_t mode);

#endif
