/*
 * jump.c: a thread for a state that is to be ours.
 */
#include "config.h"

#include "catchup/jump.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/disk_trouble.h"
#include "base/limits.h"
#include "base/log.h"

static void begin_work(struct jump *, uv_work_cb);
static void fill_next(uv_work_t *);
static void next_filled(uv_work_t *, int);
static void free_next(uv_work_t *);
static void next_freed(uv_work_t *, int);

void
jump_begin(struct jump *j, struct archive *a)
{
	assert(!jump_running(j));
	j->archive = a;
	j->status = replica_next_open(j->replica, a, &j->next);
	if (j->status != 0)
		j->lacks_room = disk_trouble_is_full(j->dir, j->status);
	begin_work(j, j->status == 0 ? fill_next : free_next);
}

bool
jump_may_begin(const struct jump *j)
{
	return !jump_running(j) && clock_now_ns() >= j->retry_ns;
}

static void
begin_work(struct jump *j, uv_work_cb what)
{
	j->work.data = j;
	j->filling = what == fill_next;
	if (uv_queue_work(j->loop, &j->work, what, what == fill_next ? next_filled : next_freed) !=
	    0)
		abort(); /* only without a callback */
}

static void
fill_next(uv_work_t *w)
{
	struct jump *j = w->data;

	j->status = replica_next_fill(j->next);
}

/* It has cost the others a transfer, and the next try may end no better. */
static void
fill_failed(struct jump *j)
{
	const char *why = archive_why(j->archive);

	j->lacks_room = disk_trouble_is_full(j->dir, j->status);
	j->retry_ns = clock_now_ns() + LIMIT_CHECKPOINT_RETRY_S * NS_PER_S;
	log_error("engine: cannot install the received checkpoint: %s%s; retrying in %u s",
	    *why != '\0' ? why : strerror(-j->status),
	    j->lacks_room ? "; free some disk space" : "", LIMIT_CHECKPOINT_RETRY_S);
}

/* Its last user closes the old store, which takes a moment, too. */
static void
next_filled(uv_work_t *w, int status)
{
	struct jump *j = w->data;
	const struct archive_header *header = archive_header(j->archive);

	j->lacks_room = false;
	if (j->closed != NULL) {
		j->status = -ECANCELED;
	} else if (j->status != 0) {
		fill_failed(j);
	} else if (header->index < replica_index(j->replica)) {
		log_info("engine: caught up from the Raft log; the received checkpoint is not "
		    "needed");
	} else if (replica_next_ready(j->replica, j->next)) {
		j->ready(j->ctx, header, j->next);
	} else {
		begin_work(j, fill_next);
		return;
	}
	begin_work(j, free_next);
}

static void
free_next(uv_work_t *w)
{
	struct jump *j = w->data;

	replica_next_free(j->next);
	j->next = NULL;
	archive_close(j->archive);
}

static void
next_freed(uv_work_t *w, int status)
{
	struct jump *j = w->data;

	j->archive = NULL;
	j->ended(j->ctx);
	if (j->closed != NULL)
		j->closed(j->closed_arg);
}

void
jump_close(struct jump *j, void (*cb)(void *), void *arg)
{
	j->closed = cb;
	j->closed_arg = arg;
	if (!jump_running(j))
		cb(arg);
	else if (j->filling)
		replica_next_stop(j->next);
}
