/*
 * fill.c: a file gets its owner, mode and ACL with its content.
 */
#include "config.h"

#include "batch/batch_internal.h"

#include <errno.h>

#include "base/posix_acl.h"

enum {
	ATTRIBUTES = SETATTR_MODE | SETATTR_UID | SETATTR_GID,
};

/* The content comes last: whoever is told of it finds the rest as it is to be. */
int
fill_plan(struct plan *p)
{
	struct command c = *p->whole;
	bool has_parts = c.data.len != 0;
	struct tree_meta meta;

	if (c.acl.len != 0) {
		if (!tree_meta_get(p->txn, &meta) || meta.level < LEVEL_FILL_ACL)
			return -EINVAL;
		plan_add(p, &(const struct command){.kind = COMMAND_setxattr, .node = c.node,
		    .name = slice_str(POSIX_ACL_ACCESS), .data = c.acl, .token = c.token});
	}
	c.kind = COMMAND_setattr;
	c.flags &= ATTRIBUTES;
	c.data = SLICE_EMPTY;
	plan_add(p, &c);
	c = *p->whole;
	c.flags &= ~(uint32_t)(ATTRIBUTES | FILL_WHOLE);
	if (p->whole->flags & FILL_WHOLE) {
		c.kind = COMMAND_write;
	} else if (has_parts) {
		c.kind = COMMAND_patch;
	} else {
		c.kind = COMMAND_append; /* nothing, but maybe with times */
		c.flags &= ~(uint32_t)WRITE_EXPECT;
	}
	plan_add(p, &c);
	return 0;
}
