/*
 * forward.c: commands on their way between a host and its leader.
 */
#include "config.h"

#include "engine/forward.h"

#include <assert.h>

#include "base/clock.h"
#include "net/net.h"

/* The wait before a command is sent again doubles so many times, because a leader whose disk is
 * slow must not get everything many times. */
#define FORWARD_RETRY_DOUBLED 3
/* The wait after the leader has said that it no longer leads. */
#define FORWARD_REFUSED_MS 20

static void recv_forward(struct forward *, uint64_t, struct reader *, bool);
static bool may_forward(const struct forward *, uint64_t member, struct reader);
static void refuse_forwarded(struct forward *, uint64_t member, struct slice);
static void recv_notleader(struct forward *, uint64_t, struct reader *);

/* ---- this host's, to the leader ---- */

/*
 * The leader closes the connection on a command that this host may not relay (may_forward()), for
 * example one of a host that was promoted long ago but still runs as an observer.  That would take
 * this host out of the quorum.
 */
static void
drop_unvouched(struct forward *f)
{
	const uint64_t self = group_conf(f->group)->self;
	struct pending *p, *next;

	for (p = TAILQ_FIRST(&f->own->waiting); p != NULL; p = next) {
		next = TAILQ_NEXT(p, link);
		if (p->req->relayed && !members_vouches(f->hosts, self, p->key.host))
			pending_abandon(f->own, p->req);
	}
}

void
forward_send(struct forward *f)
{
	uint64_t leader = group_leader_id(f->group), now = clock_now_ns();

	if (TAILQ_EMPTY(&f->own->waiting) || now < f->retry_ns ||
	    !group_connected(f->group, leader))
		return;
	drop_unvouched(f);
	while (!TAILQ_EMPTY(&f->own->waiting)) {
		uint32_t n = pending_fill(f->own, group_frame(f->group));

		if (group_send(f->group, leader, FRAME_FORWARD) != 0) {
			f->retry_ns = now + FORWARD_REFUSED_MS * NS_PER_MS;
			return;
		}
		pending_sent(f->own, n);
	}
}

void
forward_again(struct forward *f)
{
	struct pending *p;

	f->retry_ns = 0;
	TAILQ_FOREACH(p, &f->own->sent, link)
		p->tries = 0;
	pending_all_again(f->own);
	group_wake(f->group);
}

void
forward_tick(struct forward *f)
{
	struct pending *p = TAILQ_FIRST(&f->own->sent);
	struct net *net = group_links(f->group);
	uint64_t silence_ns;

	/* A leader knows that its own proposals are still in the log. */
	if (p == NULL || net == NULL || group_term_led(f->group) != 0)
		return;
	silence_ns = pending_silence_ns(f->own, net_peer_is_busy(net, group_leader_id(f->group)));
	if (silence_ns <= pending_repeat_ns(group_conf(f->group)->heartbeat_ms) << p->tries)
		return;
	TAILQ_FOREACH(p, &f->own->sent, link)
		p->tries += p->tries < FORWARD_RETRY_DOUBLED;
	pending_all_again(f->own);
	group_wake(f->group);
}

/* ---- between the members ---- */

void
forward_frame(struct forward *f, uint64_t member, enum group_frame type,
    struct reader *r, bool accept)
{
	if (type == FRAME_FORWARD)
		recv_forward(f, member, r, accept);
	else
		recv_notleader(f, member, r);
}

static void
recv_forward(struct forward *f, uint64_t member, struct reader *r, bool accept)
{
	uint32_t n;

	if (!may_forward(f, member, *r)) {
		group_hang_up(f->group, member, "a forwarded command");
		return;
	}
	for (n = reader_u32(r); n > 0; n--) {
		struct slice command = reader_slice32(r, LIMIT_COMMAND);

		/* No later one of the frame overtakes one that is refused. */
		accept = accept && inbox_add(f->inbox, member, command);
		if (!accept)
			refuse_forwarded(f, member, command);
	}
	group_wake(f->group);
}

/* Garbage must not get into the log, nor others' commands under its sender's name: but
 * those of hosts that follow it, or did a moment ago: they have proven to it who they
 * are. */
static bool
may_forward(const struct forward *f, uint64_t member, struct reader r)
{
	uint32_t n = reader_u32(&r);
	struct command c;

	if (n > LIMIT_ENTRY_COMMANDS)
		return false;
	while (n-- > 0) {
		if (command_decode(reader_slice32(&r, LIMIT_COMMAND), &c) != 0 ||
		    command_sender(c.kind) == BY_LEADER ||
		    (c.stamp.host != member &&
			!members_vouches(f->hosts, member, c.stamp.host)))
			return false;
	}
	return reader_done(&r);
}

void
forward_refuse(struct forward *f)
{
	struct reader r = inbox_read(f->inbox);
	struct slice command;
	uint64_t member;

	if (f->inbox->n == 0)
		return;
	while (inbox_next(&r, &member, &command))
		refuse_forwarded(f, member, command);
	inbox_clear(f->inbox);
}

static void
refuse_forwarded(struct forward *f, uint64_t member, struct slice bytes)
{
	struct pending_key key;
	struct command c;
	struct buf *b;

	if (command_decode(bytes, &c) != 0)
		return;
	key = pending_key_of(&c);
	b = group_frame(f->group);
	buf_u64(b, key.session);
	buf_u64(b, key.seq);
	buf_u64(b, key.node);
	if (key.host != member)
		buf_u64(b, key.host);
	(void)group_send(f->group, member, FRAME_NOTLEADER);
}

static void
recv_notleader(struct forward *f, uint64_t member, struct reader *r)
{
	struct pending_key key = {.host = group_conf(f->group)->self};
	struct pending *p;

	key.session = reader_u64(r);
	key.seq = reader_u64(r);
	key.node = reader_u64(r);
	if (reader_left(r) > 0)
		key.host = reader_u64(r);
	if (!reader_done(r))
		return;
	p = pending_find(f->own, &key);
	if (p == NULL || !p->is_sent)
		return;
	pending_refused(f->own, p);
	/* It doesn't lead yet, or hands over. */
	if (member == group_leader_id(f->group))
		f->retry_ns = clock_now_ns() + FORWARD_REFUSED_MS * NS_PER_MS;
	group_wake(f->group);
}
