/*
 * follower.c: hosts that dial this one to follow it, and are none of its peers.
 */
#include "config.h"

#include "net/net_internal.h"

#include <errno.h>
#include <utlist.h>

static void close_older(struct net_conn *);

void
net_take_followers(struct net *net, const struct net_followers *followers, void *ctx)
{
	struct net_conn *c, *next;

	DL_FOREACH_SAFE (net->conns, c, next) {
		if (c->follower == NULL)
			continue;
		c->follower = NULL;
		net_conn_close(c, -ECONNABORTED);
	}
	net->followers = followers;
	net->followers_ctx = ctx;
}

/* Before there is anything to follow it may come again. */
int
net_follower_greeted(struct net_conn *c)
{
	const struct net_hello *hello = &c->channel.peer;
	struct net *net = c->net;

	if (net->followers == NULL)
		return -EAGAIN;
	c->self.refusal = net->followers->judge(net->followers_ctx, hello->id,
	    hello->key);
	return c->self.refusal == NET_WELCOME ? 0 : -EACCES;
}

int
net_follower_opened(struct net_conn *c)
{
	struct net *net = c->net;

	close_older(c);
	c->follower = net->followers->up(net->followers_ctx, c->channel.peer.id, c);
	return c->follower == NULL ? -ENOMEM : 0;
}

/* A host that dials again has lost the old one. */
static void
close_older(struct net_conn *c)
{
	struct net_conn *other, *next;

	DL_FOREACH_SAFE (c->net->conns, other, next) {
		if (other != c && other->follower != NULL &&
		    other->channel.peer.id == c->channel.peer.id)
			net_conn_close(other, -ECONNABORTED);
	}
}

void
net_follower_lost(struct net_conn *c)
{
	void *follower = c->follower;

	c->follower = NULL;
	if (!c->net->stopping)
		c->net->followers->down(follower);
}

size_t
net_untold(const struct net_conn *c)
{
	return net_conn_queued(c);
}

void
net_drop(struct net_conn *c)
{
	net_conn_close(c, -ECONNABORTED);
}
