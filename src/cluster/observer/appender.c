/*
 * appender.c: saves applied entries in the tail file (archive/tail.h), for a start after a power
 * failure (O12).  That costs a fraction of a new checkpoint every few seconds.
 *
 * A start, a gap, a limit and an error all have one remedy: a new tail begins at the next entry.
 * It replaces the old file only once a checkpoint has reached that point.  Until then, served.c
 * asks for checkpoints as if there were no tail.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>

#include "archive/tail.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/log.h"
#include "observer/observer_internal.h"
#include "tree/tree.h"

enum {
	/* Shorter than served.c's delay in recording a revision, so the file has that revision. */
	APPEND_PERIOD_MS = 2000,
	/* The file may always grow to this size, which a start applies in about a second. */
	SMALL_FILE_BYTES = 4 << 20,
};

static void
begin_new_tail(struct appender *a, uint64_t index)
{
	a->needed_checkpoint = MAX(a->needed_checkpoint, index);
	a->last = index;
	a->offset = 0;
	buf_reuse(&a->next, 0);
}

void
appender_open(struct observer *o)
{
	const struct checkpointer *c = &o->base.checkpointer;
	struct appender *a = &o->appender;

	a->needed_checkpoint = backend_apply_tail(&o->base);
	/* A checkpoint from before this start may be damaged. */
	if (c->n_kept > 0)
		a->needed_checkpoint = MAX(a->needed_checkpoint, c->kept[0].index + 1);
	buf_init(&a->next, TAIL_BLOCK_BYTES);
	begin_new_tail(a, replica_index(o->base.replica));
}

/* Checkpoints add at most half to the bytes written, until the file is as long as a Raft log. */
static uint64_t
file_limit_bytes(const struct checkpointer *c)
{
	return MIN(MAX(SMALL_FILE_BYTES, 2 * c->kept[0].bytes), LIMIT_CHECKPOINT_LOG);
}

/* The first checkpoint after such an entry makes a scrub due, so it should not be hours away. */
static bool
forgets(struct slice entry)
{
	return entry_has(entry, COMMAND_forget) || entry_has(entry, COMMAND_forget_files);
}

void
appender_add(struct observer *o, uint64_t index, uint64_t term, struct slice entry)
{
	const uint64_t previous = replica_index(o->base.replica);
	struct appender *a = &o->appender;

	if (o->skips_entries)
		return; /* the replica has failed within this frame */
	if (a->last != previous)
		begin_new_tail(a, previous);
	tail_encode(&a->next, &(struct tail_entry){previous, index, term, entry});
	a->last = index;
	if (buf_error(&a->next) != 0 || forgets(entry) ||
	    a->offset + a->next.len > file_limit_bytes(&o->base.checkpointer))
		begin_new_tail(a, index);
}

bool
observer_appends(struct engine *e)
{
	const struct observer *o = (struct observer *)e;
	const struct checkpointer *c = &o->base.checkpointer;

	return c->n_kept > 0 && c->kept[0].index >= o->appender.needed_checkpoint &&
	    o->appender.last == replica_index(o->base.replica);
}

static void
append_in_pool(uv_work_t *work)
{
	struct observer *o = container_of(work, struct observer, appender.work);
	struct appender *a = &o->appender;

	a->error = tail_append(o->conf.dir, o->conf.cluster, &a->writing, a->writing_offset);
}

static void
on_appended(uv_work_t *work, int status)
{
	struct observer *o = container_of(work, struct observer, appender.work);
	struct appender *a = &o->appender;

	if (a->error != 0 && !a->has_warned)
		log_warn("observer: cannot append to %s/checkpoints/" TAIL_FILE ": %s; writing "
		    "checkpoints instead", o->conf.dir, strerror(-a->error));
	a->has_warned = a->error != 0;
	if (a->error != 0)
		begin_new_tail(a, a->last);
	buf_fini(&a->writing);
	a->is_writing = false;
	if (a->closed != NULL)
		a->closed(o);
}

static bool
is_append_due(struct observer *o)
{
	const struct appender *a = &o->appender;

	if (a->is_writing || a->next.len == 0 || clock_now_ns() < a->due_ns)
		return false;
	if (a->appended_rev == o->base.engine.rev || !observer_appends(&o->base.engine))
		return false;
	/* A process that inherits the mount must find no entry that the kernel was not told of. */
	return tree_applied_index(o->base.engine.store) == a->last;
}

void
appender_tick(struct observer *o)
{
	struct appender *a = &o->appender;

	assert(a->closed == NULL);
	if (!is_append_due(o))
		return;
	a->is_writing = true;
	a->writing = a->next;
	a->writing_offset = a->offset;
	a->offset += a->next.len;
	a->appended_rev = o->base.engine.rev;
	a->due_ns = clock_now_ns() + APPEND_PERIOD_MS * NS_PER_MS;
	buf_init(&a->next, TAIL_BLOCK_BYTES);
	(void)uv_queue_work(o->conf.loop, &a->work, append_in_pool, on_appended);
}

void
appender_close(struct observer *o, void (*cb)(struct observer *))
{
	struct appender *a = &o->appender;

	buf_fini(&a->next);
	a->closed = cb;
	if (!a->is_writing)
		cb(o);
}
