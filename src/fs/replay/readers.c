/*
 * readers.c: changes that wait for those who read the file now.
 *
 * Mount says who is given time (struct replay_conf).  A file that runs may do so
 * for long: its changes wait aside, in their order, and hold nobody else up.
 */
#include "config.h"

#include <utlist.h>

#include "replay/replay_internal.h"

static bool
is_aside(const struct replay *r, uint64_t ino)
{
	const struct op *op;

	DL_FOREACH (r->aside, op)
		if (op->change.node == ino)
			return true;
	return false;
}

enum replay_wait
readers_wait(struct replay *r, struct op *op)
{
	const struct change *c = &op->change;
	enum replay_wait wait = REPLAY_NOW;

	if (op->kind != OP_CHANGE || op->shown || op->announces)
		return REPLAY_NOW;
	if (c->kind == CHANGE_CONTENT)
		wait = r->conf.content(r->conf.arg, c->node);
	else if (c->kind == CHANGE_ATTR && is_aside(r, c->node))
		wait = REPLAY_LATER;
	if (wait == REPLAY_LATER) {
		DL_DELETE(r->queue, op);
		r->n_queued--;
		DL_APPEND(r->aside, op);
	}
	return wait;
}

/* What has waited for the end of a program is the next to be told. */
void
readers_gone(struct replay *r)
{
	struct op *op, *next, *ready = NULL;

	DL_FOREACH_SAFE (r->aside, op, next) {
		if (r->conf.content(r->conf.arg, op->change.node) ==
		    REPLAY_LATER)
			continue;
		DL_DELETE(r->aside, op);
		DL_APPEND(ready, op);
		r->n_queued++;
	}
	DL_CONCAT(ready, r->queue);
	r->queue = ready;
}
