/*
 * timeouts.c: recognizes known fault 133 in the log.
 *
 * An append has timed out.  The records that waited behind it go into the next append of that open
 * file, which can follow the unlock.
 */
#include "config.h"

#include "world.h"

#include <stdlib.h>
#include <string.h>

struct timeout {
	uint64_t session, seq, node, address;
	struct timeout *next;
};

static struct timeout *timeouts;

uint64_t
append_address(const struct command *c)
{
	char text[32] = "";

	memcpy(text, c->data.ptr, MIN(c->data.len, sizeof(text) - 1));
	return strtoull(text, NULL, 16);
}

void
timeouts_note(const struct command *c)
{
	struct timeout *t;

	if (c->kind != COMMAND_append || c->data.len == 0)
		return;
	t = malloc(sizeof(*t));
	*t = (struct timeout){.session = c->stamp.session, .seq = c->stamp.seq, .node = c->node,
	    .address = append_address(c)};
	LL_PREPEND(timeouts, t);
}

bool
timeouts_take(const struct command *c)
{
	struct timeout *t;

	LL_FOREACH (timeouts, t) {
		const bool is_later = t->session == c->stamp.session && t->seq < c->stamp.seq;

		if (is_later && t->node == c->node && t->address == append_address(c)) {
			LL_DELETE(timeouts, t);
			free(t);
			return true;
		}
	}
	return false;
}
