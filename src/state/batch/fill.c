/*
 * fill.c: a new file gets its owner and mode with its content.
 */
#include "config.h"

#include "batch/batch_internal.h"

enum {
	ATTRIBUTES = SETATTR_MODE | SETATTR_UID | SETATTR_GID,
};

/* The content comes last: whoever is told of it finds the rest as it is to be. */
int
fill_plan(struct plan *p)
{
	struct command c = *p->whole;
	bool has_parts = c.data.len != 0;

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
