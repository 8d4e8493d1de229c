/*
 * ahead.c: writes of one connection that are under way together.
 *
 * A client may send many without waiting.  While the first is dealt, those right behind it are
 * decided on the copy as it is, as another client's would be, and each is sent to be carried
 * out only if the one before it was.  So they keep their order, and each has its own revision.
 * Once one comes to nothing, so do all behind it: they are decided anew in their turn, as is
 * what the copy would refuse.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <stdlib.h>
#include <utlist.h>

#include "base/container.h"

/* Of a frame: a larger one has little to gain, and others would wait for the room. */
#define AHEAD_BYTES (16u << 10)

struct ahead {
	struct ahead *prev, *next;
	struct client *client;
	struct copy_ask ask;
	size_t len; /* of its frame, in the stream */
};

static void
forget_one(struct ahead *a)
{
	struct client *c = a->client;

	copy_cancel(c->zk->copy, &a->ask);
	DL_DELETE(c->ahead, a);
	c->ahead_len -= a->len;
	c->n_ahead--;
	c->zk->n_ahead--;
	free(a);
}

static void
forget_from(struct ahead *a)
{
	for (struct ahead *next; a != NULL; a = next) {
		next = a->next;
		forget_one(a);
	}
}

void
ahead_forget(struct client *c)
{
	forget_from(c->ahead);
}

/* Before the one that it has waited for: only a refusal can come so. */
static void
on_too_early(struct copy_ask *ask, int err, struct slice why)
{
	struct ahead *a = container_of(ask, struct ahead, ask);

	if (err == 0 || err == -ETIMEDOUT)
		client_close(a->client, "the gateway cannot tell whether the client's pipelined "
		    "request was committed");
	forget_from(a);
}

static void
on_key_too_early(struct copy_ask *ask, const struct copy_key *k)
{
	client_close(container_of(ask, struct ahead, ask)->client,
	    "the client's pipelined writes completed out of order");
}

/* False: the frame at that place isn't there, or has to wait for its turn. */
static bool
send_one(struct client *c, size_t at)
{
	struct slice in = stream_input(&c->conn.stream), frame, items;
	struct ahead *a;
	struct reader r;

	reader_init(&r, slice_of((const uint8_t *)in.ptr + at, in.len - at));
	frame = jute_bytes(&r);
	if (!reader_ok(&r) || frame.len > AHEAD_BYTES)
		return false;
	reader_init(&r, frame);
	(void)jute_int(&r);
	if (!write_decide(c, jute_int(&r), &r, &items) || (a = calloc(1, sizeof(*a))) == NULL)
		return false;
	*a = (struct ahead){.client = c, .len = sizeof(int32_t) + frame.len,
	    .ask = {.done = on_too_early, .changed = on_key_too_early}};
	client_send_deal(c, c->user, &a->ask,
	    c->ahead != NULL ? &c->ahead->prev->ask : &c->first.ask, items);
	DL_APPEND(c->ahead, a);
	c->ahead_len += a->len;
	c->n_ahead++;
	c->zk->n_ahead++;
	return true;
}

void
ahead_send(struct client *c, size_t first_len)
{
	while (c->zk->n_ahead < LIMIT_DOOR_AHEAD && c->n_ahead < LIMIT_CLIENT_AHEAD &&
	    send_one(c, first_len + c->ahead_len))
		;
}

void
ahead_advance(struct client *c)
{
	if (c->ahead == NULL)
		return;
	client_await_deal(c);
	gate_adopt(&c->first, &c->ahead->ask);
	forget_one(c->ahead);
}
