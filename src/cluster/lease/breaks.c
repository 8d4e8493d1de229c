/*
 * breaks.c: see breaks.h.
 */
#include "config.h"

#include "lease/breaks.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "group/services.h"
#include "tree/tree.h"

enum {
	REPEAT_MS = 300,
	MAX_NOTICES = 1024, /* beyond that, the oldest break reaches its host only by the log */
	FRAME_NOTICES = 32,
};

static void
remove_notice(struct breaks *b, unsigned i)
{
	memmove(b->notices + i, b->notices + i + 1, (--b->n - i) * sizeof(*b->notices));
}

static void
forget_handle(struct breaks *b, uint64_t session, uint64_t handle)
{
	for (unsigned i = 0; i < b->n; i++) {
		if (b->notices[i].session == session && b->notices[i].handle == handle) {
			remove_notice(b, i);
			return;
		}
	}
}

static void
add_notice(struct breaks *b, const struct break_notice *notice)
{
	if (notice->session == 0 || notice->handle == 0)
		return;
	if (b->notices == NULL && (b->notices = calloc(MAX_NOTICES, sizeof(*notice))) == NULL)
		return;
	forget_handle(b, notice->session, notice->handle);
	if (b->n == MAX_NOTICES)
		remove_notice(b, 0);
	b->notices[b->n++] = *notice;
	b->send_ns = 0;
}

void
breaks_fini(struct breaks *b)
{
	free(b->notices);
}

void
breaks_applied(struct breaks *b, const struct command *c, const struct outcome *outcome)
{
	if (outcome->err != 0)
		return;
	if (c->kind == COMMAND_unlock && (c->flags & UNLOCK_HANDLE) != 0)
		forget_handle(b, c->stamp.session, c->lock.handle);
	for (unsigned i = 0; command_breaks_locks(c->kind) && i < outcome->n_changes; i++) {
		const struct change *broken = &outcome->changes[i];

		if (broken->kind == CHANGE_LOCKS)
			add_notice(b, &(struct break_notice){broken->session, broken->handle,
			    broken->node});
	}
}

/* This process may have started after the break, or installed a checkpoint that contains it. */
static void
add_revoked(struct breaks *b)
{
	struct store_txn *txn = store_begin(b->store, STORE_READ);
	struct tree_lock l = {0};
	uint64_t node = 0;

	while (tree_lock_held_next(txn, node, l.ordinal, &node, &l)) {
		if (l.revoked)
			add_notice(b, &(struct break_notice){l.session, l.handle, node});
	}
	store_abort(txn);
}

static void
forget_ended_sessions(struct breaks *b)
{
	struct store_txn *txn = store_begin(b->store, STORE_READ);
	unsigned n = 0;

	for (unsigned i = 0; i < b->n; i++) {
		if (tree_session_exists(txn, b->notices[i].session))
			b->notices[n++] = b->notices[i];
	}
	b->n = n;
	store_abort(txn);
}

static void
send_notices(struct breaks *b, unsigned from)
{
	uint8_t copy[FRAME_NOTICES * sizeof(struct break_notice)];
	struct buf *frame = group_frame(b->group);
	struct slice notices;

	for (unsigned i = from; i < b->n && i < from + FRAME_NOTICES; i++) {
		buf_u64(frame, b->notices[i].session);
		buf_u64(frame, b->notices[i].handle);
		buf_u64(frame, b->notices[i].node);
	}
	/* This host may react with a frame of its own, in the same buffer. */
	notices = slice_copy(copy,
	    slice_of(frame->ptr + FRAME_HEADER_LEN, frame->len - FRAME_HEADER_LEN));
	if (group_term_led(b->group) != 0)
		group_send_all(b->group, FRAME_REVOKED);
	breaks_frame(b, notices);
}

void
breaks_turn(struct breaks *b, uint64_t term)
{
	if (term != 0 && term != b->term)
		add_revoked(b);
	b->term = term;
	if (b->n == 0 || clock_now_ns() < b->send_ns)
		return;
	b->send_ns = clock_now_ns() + REPEAT_MS * NS_PER_MS;
	forget_ended_sessions(b);
	for (unsigned from = 0; from < b->n; from += FRAME_NOTICES)
		send_notices(b, from);
}

void
breaks_frame(struct breaks *b, struct slice notices)
{
	if (b->passed != NULL && notices.len <= FRAME_NOTICES * sizeof(struct break_notice))
		b->passed(b->ctx, notices);
}
