/*
 * asks.c: deals, barriers and renewals of a door, on their way to their answers.
 */
#include "config.h"

#include "doorway/doorway_internal.h"

#include <errno.h>
#include <stdlib.h>

#include <utlist.h>

#include "base/container.h"
#include "base/metric.h"
#include "command/deal.h"
#include "tree/keys.h"
#include "tree/tree.h"

struct door_ask {
	struct door_ask *prev, *next;
	struct door *door;
	enum doorway_frame type;
	uint64_t id; /* its number, from there */
	size_t size; /* all of this */
	union {
		struct engine_req deal;
		struct engine_barrier barrier;
		struct engine_renewal renewal;
	};
	uint64_t bytes[]; /* what has come behind the id */
};

static void
answer_door(struct door *d, uint64_t id, int err, const char *why)
{
	struct buf *out = &d->stream.out;
	size_t at = doorway_begin(out, DOORWAY_ANSWER);

	buf_u64(out, id);
	buf_u32(out, (uint32_t)-err);
	buf_u64(out, engine_rev(d->way->conf.engine));
	buf_slice16(out, why != NULL ? slice_str(why) : SLICE_EMPTY);
	doorway_end(out, at);
}

static void
free_ask(struct door_ask *a)
{
	struct door *d = a->door;

	DL_DELETE(d->asks, a);
	d->n_asks--;
	d->n_deals -= a->type == DOORWAY_DEAL;
	d->asked_bytes -= a->size;
	free(a);
}

/* What a commit has ended leaves with the others, when its turn is over. */
static void
end_ask(struct door_ask *a, int err, const char *why, bool is_applied)
{
	struct door *d = a->door;

	answer_door(d, a->id, err, why);
	free_ask(a);
	if (!is_applied)
		stream_flush(&d->stream);
	door_idle(d);
}

/* ---- deals ---- */

static uint64_t *
place_of_dealt(struct door *d, uint64_t id)
{
	return &d->dealt[id % (sizeof(d->dealt) / sizeof(*d->dealt))];
}

static void
on_dealt(struct engine_req *req, const struct outcome *outcome)
{
	struct door_ask *a = container_of(req, struct door_ask, deal);
	const struct doorway_conf *conf = &a->door->way->conf;
	int err = outcome->fenced ? -EACCES : outcome->err;

	if (err == -EROFS)
		err = -EAGAIN;
	else if (err == -EIO || err == -EINTR)
		err = -ETIMEDOUT;
	if (err == 0)
		*place_of_dealt(a->door, a->id) = a->id;
	if (outcome->rev != 0)
		conf->told(conf->arg, outcome->rev);
	end_ask(a, err, outcome->reason, outcome->keys.len > 0);
}

/* Of one that is still under way the machine will know.  False: it can't follow that one. */
static bool
follow_deal(struct door_ask *a, uint64_t id)
{
	const struct door_ask *before = a;

	if (id == 0 || *place_of_dealt(a->door, id) == id)
		return true;
	while (before != a->door->asks && before->id != id)
		before = before->prev;
	if (before->id != id || before->type != DOORWAY_DEAL)
		return false;
	a->deal.only_session = before->deal.command.stamp.session;
	a->deal.command.expect = before->deal.command.stamp.seq;
	return a->deal.command.expect != 0;
}

static int
begin_deal(struct door_ask *a, struct reader *r)
{
	struct door *d = a->door;
	struct command *c = &a->deal.command;
	uint64_t after = reader_u64(r);

	*c = (struct command){.kind = COMMAND_deal, .name = slice_str(d->space),
	    .stamp = {.uid = d->uid, .privileged = true, .author.program = slice_str(d->program)}};
	c->stamp.author.user = reader_slice16(r, LIMIT_USER);
	c->stamp.author.message = reader_slice16(r, LIMIT_MESSAGE);
	c->data = reader_rest(r);
	if (!reader_done(r) || !command_valid(c))
		return -EBADMSG;
	if (d->way->level < deal_level(c->data))
		return -EOPNOTSUPP;
	if (!follow_deal(a, after))
		return -ESTALE;
	c->ino = session_new_inos(d->way->conf.session, deal_numbers(c->data));
	a->deal.done = on_dealt;
	a->deal.owner = d;
	metric_add(METRIC_deals, 1);
	return c->ino == 0 ? -EAGAIN : checks_submit(d->way->conf.checks, &a->deal);
}

uint64_t
door_ask_id(const struct door *d, const struct engine_req *req)
{
	return req != NULL && req->owner == d ? container_of(req, struct door_ask, deal)->id : 0;
}

/* ---- barriers and renewals ---- */

static void
on_barrier(struct engine_barrier *b, int err)
{
	end_ask(container_of(b, struct door_ask, barrier), err == 0 ? 0 : -EAGAIN, NULL, false);
}

static void
on_renewed(struct engine_renewal *r, int err)
{
	end_ask(container_of(r, struct door_ask, renewal), err == 0 ? 0 : -EAGAIN, NULL, false);
}

static bool
is_in_a_space(struct store_txn *txn, uint64_t ino)
{
	struct key_children c;
	struct slice name;
	uint64_t dir;

	return tree_backlink_next(txn, ino, 0, SLICE_EMPTY, &dir, &name) &&
	    tree_children_get(txn, dir, &c);
}

/* Of a file that has gone the door hears before the answer. */
static int
begin_renewal(struct door_ask *a, struct reader *r)
{
	const struct doorway_conf *conf = &a->door->way->conf;
	struct store_txn *txn;
	unsigned n = 0;

	if (reader_left(r) % sizeof(uint64_t) != 0 ||
	    reader_left(r) / sizeof(uint64_t) > LIMIT_RENEW_NODES)
		return -EBADMSG;
	txn = store_begin(engine_store(conf->engine), STORE_READ);
	while (reader_left(r) > 0) {
		uint64_t ino = reader_u64(r);

		if (is_in_a_space(txn, ino))
			a->bytes[n++] = ino; /* where it was read, or before */
	}
	store_abort(txn);
	a->renewal = (struct engine_renewal){.session = session_id(conf->session),
	    .nodes = a->bytes, .n_nodes = n, .done = on_renewed};
	return engine_renew(conf->engine, &a->renewal);
}

/* ---- all three ---- */

static int
begin_ask(struct door_ask *a, struct slice rest)
{
	struct reader r;

	reader_init(&r, slice_copy(a->bytes, rest));
	if (a->type == DOORWAY_DEAL)
		return begin_deal(a, &r);
	if (a->type == DOORWAY_RENEW)
		return begin_renewal(a, &r);
	a->barrier.done = on_barrier;
	return engine_barrier(a->door->way->conf.engine, &a->barrier);
}

/*
 * Nothing goes into an engine that has no leader: the door keeps it, and so no other govfsd
 * has to wait for it.  Older hosts must never see a deal.
 */
bool
door_asks(struct door *d, enum doorway_frame type, struct reader *r)
{
	uint64_t id = reader_u64(r);
	struct slice rest = reader_rest(r);
	size_t size = sizeof(struct door_ask) + rest.len;
	struct door_ask *a = NULL;
	int err = -EAGAIN;

	if (!reader_done(r) || id == 0 || type < DOORWAY_DEAL || type > DOORWAY_RENEW)
		return false;
	/* Sessions come before what their clients want. */
	if ((type == DOORWAY_RENEW ? d->n_asks < 2 * LIMIT_DOOR_ASKS :
	    d->n_asks < LIMIT_DOOR_ASKS && d->asked_bytes + size <= LIMIT_DOOR_ASKED) &&
	    doorway_health(d->way) == DOORWAY_OK && (a = calloc(1, size)) != NULL) {
		a->door = d;
		a->type = type;
		a->id = id;
		a->size = size;
		DL_APPEND(d->asks, a);
		d->n_asks++;
		d->n_deals += type == DOORWAY_DEAL;
		d->asked_bytes += size;
		err = begin_ask(a, rest);
	}
	if (err != 0 && a != NULL)
		free_ask(a);
	if (err != 0)
		answer_door(d, id, err == -ESTALE || err == -EOPNOTSUPP ? err : -EAGAIN, NULL);
	return err != -EBADMSG;
}

void
door_forget_asks(struct door *d)
{
	const struct doorway_conf *conf = &d->way->conf;
	struct door_ask *a;

	buf_init(&d->stream.out, 0); /* answers go nowhere */
	/* NOLINTBEGIN(clang-analyzer-unix.Malloc): free_ask() takes it off the list */
	while ((a = d->asks) != NULL) {
		if (a->type == DOORWAY_DEAL) {
			checks_abandon(conf->checks, &a->deal); /* ends it */
			continue;
		}
		if (a->type == DOORWAY_BARRIER)
			engine_barrier_cancel(conf->engine, &a->barrier);
		else
			engine_renew_cancel(conf->engine, &a->renewal);
		free_ask(a);
	}
	/* NOLINTEND(clang-analyzer-unix.Malloc) */
}
