/*
 * step.c: the raft_io below the guards: it only notes what the core asks for.
 */
#include "config.h"

#include "raft/step.h"

#include <assert.h>
#include <stdlib.h>

#include "raft/compat.h"
#include "raft/guard_internal.h"

static int io_init(struct raft_io *, raft_id, const char *);
static void io_close(struct raft_io *, raft_io_close_cb);
static int io_load(struct raft_io *, raft_term *, raft_id *,
    struct raft_snapshot **, raft_index *, struct raft_entry **, size_t *);
static int io_start(struct raft_io *, unsigned, raft_io_tick_cb,
    raft_io_recv_cb);
static int io_set_term(struct raft_io *, raft_term);
static int io_set_vote(struct raft_io *, raft_id);
static int io_append(struct raft_io *, struct raft_io_append *,
    const struct raft_entry *, unsigned, raft_io_append_cb);
static int io_truncate(struct raft_io *, raft_index);
static int io_send(struct raft_io *, struct raft_io_send *,
    const struct raft_message *, raft_io_send_cb);
static int io_put(struct raft_io *, unsigned, struct raft_io_snapshot_put *,
    const struct raft_snapshot *, raft_io_snapshot_put_cb);
static int io_get(struct raft_io *, struct raft_io_snapshot_get *,
    raft_io_snapshot_get_cb);
static raft_time io_time(struct raft_io *);
static int io_random(struct raft_io *, int, int);

int
step_init(struct step *s, raft_id id, const char *address,
    struct raft_fsm *fsm, const struct guard_conf *conf)
{
	int rv;

	s->io = (struct raft_io){
	    .version = 2,
	    .impl = s,
	    .init = io_init,
	    .close = io_close,
	    .load = io_load,
	    .start = io_start,
	    .set_term = io_set_term,
	    .set_vote = io_set_vote,
	    .append = io_append,
	    .truncate = io_truncate,
	    .send = io_send,
	    .snapshot_put = io_put,
	    .snapshot_get = io_get,
	    .time = io_time,
	    .random = io_random,
	};
	STAILQ_INIT(&s->updates);
	STAILQ_INIT(&s->idle);
	rv = raft_init(&s->raft, &s->io, fsm, id, address);
	if (rv != 0)
		return rv;
	compat_init(&s->raft);
	guard_attach(&s->guard, &s->raft, &s->io, conf);
	return 0;
}

int
step_start(struct step *s, const struct step_log *log)
{
	int rv;

	s->log = *log;
	rv = raft_start(&s->raft);
	guard_begun(&s->guard);
	return rv;
}

void
step_closed(struct step *s)
{
	struct step_update *u;
	raft_io_close_cb cb = s->close;

	assert(cb != NULL);
	while ((u = STAILQ_FIRST(&s->updates)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->updates, link);
		step_done(s, u, RAFT_CANCELED, NULL);
	}
	s->close = NULL;
	cb(&s->io);
}

void
step_fini(struct step *s)
{
	struct step_update *u;

	guard_fini(&s->guard);
	while ((u = STAILQ_FIRST(&s->idle)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->idle, link);
		free(u);
	}
}

void
step_tick(struct step *s)
{
	if (s->tick != NULL)
		s->tick(&s->io);
}

void
step_receive(struct step *s, struct raft_message *msg)
{
	s->receive(&s->io, msg);
}

struct step_update *
step_next(struct step *s)
{
	struct step_update *u;

	/* A host that has failed is as if cut off. */
	while (!s->guard.failed && (u = STAILQ_FIRST(&s->updates)) != NULL) {
		STAILQ_REMOVE_HEAD(&s->updates, link);
		if (u->kind != STEP_SEND || u->message.server_id != 0)
			return u;
		/* Late answers have no leader to go to. */
		step_done(s, u, RAFT_NOCONNECTION, NULL);
	}
	return NULL;
}

void
step_done(struct step *s, struct step_update *u, int status,
    struct raft_snapshot *snapshot)
{
	struct step_update done = *u;

	STAILQ_INSERT_HEAD(&s->idle, u, link);
	switch (done.kind) {
	case STEP_TERM:
	case STEP_VOTE:
		(void)guard_check(&s->guard, s->close != NULL ? 0 : status,
		    "cannot write the Raft term and vote to disk");
		break;
	case STEP_TRUNCATE:
		(void)guard_check(&s->guard, s->close != NULL ? 0 : status,
		    "cannot truncate the Raft log");
		break;
	case STEP_APPEND:
		done.cb.append(done.req.append, status);
		break;
	case STEP_SEND:
		if (done.cb.send != NULL)
			done.cb.send(done.req.send, status);
		break;
	case STEP_PUT:
		done.cb.put(done.req.put, status);
		break;
	case STEP_GET:
		done.cb.get(done.req.get, snapshot, status);
		break;
	}
}

static struct step_update *
update_new(struct raft_io *io, enum step_kind kind)
{
	struct step *s = io->impl;
	struct step_update *u = STAILQ_FIRST(&s->idle);

	if (u != NULL)
		STAILQ_REMOVE_HEAD(&s->idle, link);
	else if ((u = malloc(sizeof(*u))) == NULL)
		abort(); /* the core can't do without any of them */
	*u = (struct step_update){.kind = kind};
	STAILQ_INSERT_TAIL(&s->updates, u, link);
	return u;
}

/* ---- what the core asks for ---- */

static int
io_init(struct raft_io *io, raft_id id, const char *address)
{
	return 0;
}

static int
io_load(struct raft_io *io, raft_term *term, raft_id *vote,
    struct raft_snapshot **snapshot, raft_index *first,
    struct raft_entry **entries, size_t *n)
{
	struct step *s = io->impl;

	*term = s->log.term;
	*vote = s->log.vote;
	*snapshot = s->log.snapshot;
	*first = s->log.first;
	*entries = s->log.entries;
	*n = s->log.n;
	return 0;
}

static int
io_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb tick,
    raft_io_recv_cb receive)
{
	struct step *s = io->impl;

	s->tick = tick;
	s->receive = receive;
	if (s->log.applied > s->raft.commit_index)
		s->raft.commit_index = s->raft.last_applied = s->log.applied;
	return 0;
}

static void
io_close(struct raft_io *io, raft_io_close_cb cb)
{
	struct step *s = io->impl;

	s->close = cb;
}

static int
io_set_term(struct raft_io *io, raft_term term)
{
	update_new(io, STEP_TERM)->term = term;
	return 0;
}

static int
io_set_vote(struct raft_io *io, raft_id vote)
{
	update_new(io, STEP_VOTE)->vote = vote;
	return 0;
}

static int
io_truncate(struct raft_io *io, raft_index index)
{
	update_new(io, STEP_TRUNCATE)->index = index;
	return 0;
}

static int
io_append(struct raft_io *io, struct raft_io_append *req,
    const struct raft_entry *entries, unsigned n, raft_io_append_cb cb)
{
	struct step *s = io->impl;
	struct step_update *u = update_new(io, STEP_APPEND);

	u->commit = s->raft.commit_index;
	u->entries = entries;
	u->n = n;
	u->req.append = req;
	u->cb.append = cb;
	return 0;
}

/* The address is another one, or gone, when the message is sent. */
static int
io_send(struct raft_io *io, struct raft_io_send *req,
    const struct raft_message *msg, raft_io_send_cb cb)
{
	struct step_update *u = update_new(io, STEP_SEND);

	u->message = *msg;
	if (msg->server_address == NULL)
		u->message.server_id = 0;
	u->message.server_address = NULL;
	u->req.send = req;
	u->cb.send = cb;
	return 0;
}

static int
io_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
    const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
	struct step_update *u = update_new(io, STEP_PUT);

	u->snapshot = snapshot;
	u->trailing = trailing;
	u->req.put = req;
	u->cb.put = cb;
	return 0;
}

static int
io_get(struct raft_io *io, struct raft_io_snapshot_get *req,
    raft_io_snapshot_get_cb cb)
{
	struct step_update *u = update_new(io, STEP_GET);

	u->req.get = req;
	u->cb.get = cb;
	return 0;
}

static raft_time
io_time(struct raft_io *io)
{
	struct step *s = io->impl;

	return s->now;
}

/* splitmix64 */
static int
io_random(struct raft_io *io, int min, int max)
{
	struct step *s = io->impl;
	uint64_t z = s->random += UINT64_C(0x9e3779b97f4a7c15);

	if (s->election_ms != 0)
		return (int)s->election_ms;
	z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
	z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
	z ^= z >> 31;
	return max == min ? min : min + (int)(z % (uint64_t)(max - min));
}
