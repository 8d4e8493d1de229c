/*
 * access_acl.h: edits one entry of a POSIX ACL, and leaves the effect of all others as it is.
 */
#ifndef OPERATIONS_ACCESS_ACL_H
#define OPERATIONS_ACCESS_ACL_H

#include "base/posix_acl.h"
#include "batch/access.h"

/* The largest stored ACL, and the entries that a plan can add: owner, group, subject and mask. */
enum { ACL_DRAFT_ENTRIES = LIMIT_XATTR_VALUE / 8 + 4 };

struct acl_draft {
	struct posix_acl_entry at[ACL_DRAFT_ENTRIES]; /* sorted by tag */
	size_t n;
	uint8_t bytes[4 + 8 * ACL_DRAFT_ENTRIES]; /* of the last acl_draft_view() */
};

/* The node's access ACL, or that of its mode. */
void acl_draft_of_node(struct acl_draft *, const struct access *);
/* The directory's default ACL.  If it has none, one that lets its readers read new files. */
void acl_draft_of_default(struct acl_draft *, const struct access *dir);
/* Adds bits to an entry, which is created if it is a named one.  The mask rises if it must. */
void acl_draft_add(struct acl_draft *, struct posix_acl_entry);
/* Leaves an entry, if it exists, at most these bits. */
void acl_draft_limit(struct acl_draft *, struct posix_acl_entry);
void acl_draft_remove(struct acl_draft *, uint32_t tag, uint32_t id);
/* A node with this owner and group, and the draft as its access ACL.  The ACL is valid until the
 * next call, and can be longer than LIMIT_XATTR_VALUE. */
struct access acl_draft_view(struct acl_draft *, uint32_t uid, uint32_t gid);

#endif
