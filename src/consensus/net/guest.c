/*
 * guest.c: who was invited and is no member yet: one question, one answer.
 */
#include "config.h"

#include "net/net_internal.h"

#include <errno.h>
#include <utlist.h>

#include "base/clock.h"
#include "base/log.h"

/* The cluster may need a moment for a leader. */
#define ANSWER_MS 15000
/* They know the secret of an invitation: more than a few at once are none of ours. */
#define GUESTS 64

bool
net_invited(void *ctx, uint64_t id, uint8_t ret_psk[NOISE_KEY])
{
	struct net *net = ctx;

	return net->callbacks->invited != NULL &&
	    net->callbacks->invited(net->ctx, id, ret_psk);
}

int
net_guest_greeted(struct net_conn *c)
{
	struct net *net = c->net;
	struct net_conn *other;
	unsigned n = 0;

	DL_FOREACH (net->conns, other)
		n += other->guest != 0;
	if (n >= GUESTS || net->callbacks->guest == NULL)
		return -EAGAIN;
	c->guest = ++net->last_guest;
	c->deadline_ns = clock_now_ns() + ANSWER_MS * NS_PER_MS;
	net_schedule(net);
	return 0;
}

void
net_guest_frame(struct net_conn *c, struct slice payload)
{
	const struct net_hello *hello = &c->channel.peer;
	const struct net_guest guest = {.number = c->guest,
	    .id = hello->id,
	    .name = hello->name,
	    .key = hello->key,
	    .invite = c->channel.secure.invite,
	    .address = payload};

	log_info("net: %s requests to join the cluster", hello->name);
	c->net->callbacks->guest(c->net->ctx, &guest);
}

void
net_answer(struct net *net, uint64_t guest, struct slice answer)
{
	struct net_conn *c;

	DL_FOREACH (net->conns, c) {
		if (c->guest == guest)
			break;
	}
	if (c == NULL)
		return; /* it asks again */
	net_channel_seal(&c->channel, &c->queue, NET_GUEST, &answer, 1);
	net_conn_flush(c);
}
