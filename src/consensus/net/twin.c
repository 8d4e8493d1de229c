/*
 * twin.c: two machines with one host's key, as when one was cloned.
 *
 * Both would vote, as one host.  A govfsd that is started again has lost its links, and
 * the one before says nothing any more; of twins both go on speaking.  The one that was
 * here first is listened to, and both are told.  But the last words of one that crashed may
 * be on their way for any time: the second is told only when the first has taken the news.
 */
#include "config.h"

#include "net/net_internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/reader.h"

/* Who was heard a moment ago lives; hosts say something several times a second. */
#define FRESH_MS 2000
/* What was under way when the other one came doesn't count. */
#define SURE_MS 1000
/* Both are told again, as long as it is so. */
#define TELL_MS 5000

static bool
is_fresh(const struct peer *peer, uint64_t now_ns)
{
	return now_ns - peer->heard_ns < FRESH_MS * NS_PER_MS;
}

/* Does that connection take the place of the one that its peer has?  An older release
 * doesn't say which life it is, and does. */
bool
net_twin_judge(struct net_conn *c)
{
	struct peer *peer = c->peer;
	uint64_t now = clock_now_ns();

	if (!c->waits)
		return true;
	if (peer->in != NULL && c->life != 0 && peer->in->life != c->life &&
	    is_fresh(peer, now)) {
		if (peer->twin_life != c->life)
			peer->twin_ns = now;
		peer->twin_life = c->life;
		return false;
	}
	c->waits = false;
	if (peer->in != NULL)
		net_conn_close(peer->in, -ECONNABORTED);
	peer->in = c;
	net_opened(c);
	return true;
}

static void
tell_of_twin(struct net_conn *c, bool first, const char *other)
{
	struct slice payload;
	struct buf b;

	buf_init(&b, LIMIT_FRAME);
	buf_u16(&b, NET_NO_GROUP);
	buf_u8(&b, first);
	buf_slice16(&b, slice_str(other));
	payload = buf_slice(&b);
	if (buf_error(&b) == 0)
		net_channel_seal(&c->channel, &c->queue, NET_TWIN, &payload, 1);
	buf_fini(&b);
	net_conn_flush(c);
}

/* What it says is for nobody; when the first one is silent it has to begin anew. */
void
net_twin_heard(struct net_conn *c)
{
	struct peer *peer = c->peer;
	uint64_t now = clock_now_ns();
	char here[48] = "", there[48] = "";

	if (peer->in == NULL || !is_fresh(peer, now)) {
		net_conn_close(c, -ECONNABORTED);
		return;
	}
	if (peer->heard_ns < peer->twin_ns + SURE_MS * NS_PER_MS ||
	    now - c->told_ns < TELL_MS * NS_PER_MS)
		return;
	(void)net_conn_from(peer->in, here);
	(void)net_conn_from(c, there);
	if (peer->in->told_ns <= peer->twin_ns || peer->in->told_ns <= c->told_ns) {
		peer->in->told_ns = now;
		tell_of_twin(peer->in, true, there);
		return;
	}
	if (!net_conn_acknowledged(peer->in))
		return;
	tell_of_twin(c, false, here);
	if (c->told_ns == 0)
		log_warn("net: two machines claim to be %s and use the same key; keeping the one "
		    "at %s, which connected first, and ignoring the probable clone at %s",
		    peer->name, here, there);
	c->told_ns = now;
}

/* Of this host. */
int
net_hear_twin(struct net_conn *c, struct slice payload)
{
	char where[sizeof(c->net->twin)] = "";
	struct net *net = c->net;
	struct slice other;
	struct reader r;
	bool first;

	reader_init(&r, payload);
	(void)reader_u16(&r);
	first = reader_u8(&r) != 0;
	other = reader_slice16(&r, sizeof(net->twin) - 1);
	if (!reader_ok(&r))
		return -EPROTO;
	if (net->twin_ns == 0 || net->is_twin == first)
		log_warn("net: %s reports that another machine, at %.*s, has this host's key, %s",
		    c->peer->name, (int)other.len, (const char *)other.ptr, first ?
		    "and started later; the cluster ignores that clone" :
		    "and was running first; the cluster ignores this host as a clone");
	memcpy(where, other.ptr, other.len);
	net_has_twin(net, where, first);
	return 0;
}

void
net_has_twin(struct net *net, const char *where, bool first)
{
	snprintf(net->twin, sizeof(net->twin), "%s", where);
	net->twin_ns = clock_now_ns();
	net->is_twin = !first;
}

/* Which one is the copy nobody knows; but the cluster has what the first one has told it. */
bool
net_twin_text(const struct net *net, char *ret, size_t len)
{
	if (net->twin_ns == 0 || !net->is_twin)
		return false;
	snprintf(ret, len, "this host is a clone: another machine, at %s, has this host's key and "
	    "was running first. Run 'gov join' with a new token to give this host its own "
	    "identity; to replace the other machine, first stop it and run 'gov member remove %s'",
	    net->twin, net->name);
	return true;
}

const char *
net_twin(const struct net *net, bool *ret_first)
{
	uint64_t ago = clock_now_ns() - net->twin_ns;

	*ret_first = !net->is_twin;
	return net->twin_ns != 0 && (net->is_twin || ago < 3 * TELL_MS * NS_PER_MS) ?
	    net->twin : NULL;
}
