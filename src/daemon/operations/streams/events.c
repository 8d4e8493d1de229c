/*
 * events.c: the "events" request, which reports changes as this host applies them.
 *
 * This is the control socket's equivalent of inotify.  Unlike "watch" it does not use history, so
 * it includes ephemeral files, but it cannot be resumed.  A client that falls behind is told so.
 */
#include "config.h"

#include <stdlib.h>
#include <utlist.h>

#include "base/container.h"
#include "operations/history/history.h"
#include "operations/files/read.h"
#include "operations/history/tell.h"
#include "operations/streams/live.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/rollouts.h"
#include "tree/shadow.h"

struct event_stream {
	struct stream stream;
	struct event_stream *prev, *next; /* in ctl->events */
	struct ctl_call *call;		  /* NULL: it has gone */
	struct scope below;		  /* the watched path */
	uv_write_t write;
	struct buf queued, sending; /* lines */
	unsigned n_silent;	    /* ticks since the last line */
	bool started;		    /* the reply was written */
	bool ended;		    /* the last line is queued */
};

/* One name that a change concerns. */
struct event {
	const char *op;
	const struct attr *node;
	uint64_t rev, dir;
	struct slice name;
	bool is_live; /* history does not record this node, or this kind of change */
};

static void send_queued(struct event_stream *);

static void
queue_line(struct event_stream *s, json_t *line)
{
	size_t len;
	char *text;

	if (s->call->has_id)
		set_int(line, "request_id", s->call->id);
	text = ctl_text(line, SLICE_EMPTY, &len);
	if (text != NULL)
		buf_raw(&s->queued, text, len);
	else
		s->queued.error = -ENOMEM;
	s->n_silent = 0;
	free(text);
	json_decref(line);
}

static void
end_with(struct stream *stream, enum refusal why)
{
	struct event_stream *s = container_of(stream, struct event_stream, stream);
	json_t *line;

	if (s->ended)
		return;
	line = json_object();
	(void)ctl_refuse_as(line, why);
	queue_line(s, line);
	s->ended = true;
	send_queued(s);
}

static void
event_stream_free(struct event_stream *s)
{
	buf_fini(&s->queued);
	buf_fini(&s->sending);
	free(s);
}

static void
on_sent(uv_write_t *write, int status)
{
	struct event_stream *s = container_of(write, struct event_stream, write);

	buf_reuse(&s->sending, LIMIT_PATH);
	if (s->call == NULL)
		event_stream_free(s);
	else if (status != 0)
		ctl_close(s->call);
	else if (s->ended && s->queued.len == 0)
		ctl_end_stream(s->call);
	else
		send_queued(s);
}

/* Never closes the connection, because callers iterate over its streams: the tick does that. */
static void
send_queued(struct event_stream *s)
{
	const struct buf spare = s->sending;
	uv_buf_t buf = uv_buf_init((char *)s->queued.ptr, (unsigned)s->queued.len);

	if (!s->started || s->sending.len != 0 || s->queued.len == 0 || buf_error(&s->queued) != 0)
		return;
	s->queued.error = uv_write(&s->write, (uv_stream_t *)&s->call->connection->pipe, &buf, 1,
	    on_sent);
	if (s->queued.error == 0) {
		s->sending = s->queued;
		s->queued = spare;
	}
}

/* The streams of one connection share a budget, so that many idle readers cannot add up. */
static bool
is_backlogged(const struct event_stream *s)
{
	return s->queued.len > LIMIT_EVENT_BACKLOG / s->call->connection->n_watches;
}

static void
queue_event(struct event_stream *s, const struct event *e, struct slice path)
{
	json_t *line;

	if (is_backlogged(s)) {
		end_with(&s->stream, REFUSAL_events_lost);
		return;
	}
	line = json_pack("{s:s, s:s, s:I, s:I, s:I}", "op", e->op,
	    "type", node_type_name(e->node->mode), "rev", (json_int_t)e->rev,
	    "content_rev", (json_int_t)e->node->rev, "size", (json_int_t)e->node->size);
	json_set_path(line, "path", path);
	queue_line(s, line);
}

/*
 * A permanent file can lack history too.  Below gov.keep=off, its revision has no record.  Below a
 * directory with a lifetime, for example a service's, history has no path for it.
 */
static bool
is_in_history(struct store_txn *txn, const struct event *e)
{
	char bytes[LIMIT_PATH];
	struct slice path;
	bool has_path = false;

	if (record_after(txn, e->rev - 1) != e->rev)
		return false;
	for (uint64_t at = e->rev - 1; at <= e->rev && !has_path; at++) {
		past_look(txn, at);
		has_path = tree_name_path(txn, e->dir, e->name, bytes, sizeof(bytes), &path);
	}
	past_look(txn, 0);
	return has_path;
}

/* The directory may be new in a rollout. */
static bool
find_staged_path(struct store_txn *txn, const struct event *e, char bytes[LIMIT_PATH],
    struct slice *ret)
{
	bool found;

	tree_view_as(txn, SHADOW_ANY_HOST);
	found = tree_name_path(txn, e->dir, e->name, bytes, LIMIT_PATH, ret);
	past_look(txn, 0);
	return found;
}

static void
report(struct ctl *ctl, struct store_txn *txn, const struct event *e)
{
	char bytes[LIMIT_PATH];
	struct event_stream *s;
	struct slice path;
	uint64_t at = 0;

	/* A directory that is already gone had a path before the change. */
	if (!tree_name_path(txn, e->dir, e->name, bytes, sizeof(bytes), &path) &&
	    !find_staged_path(txn, e, bytes, &path)) {
		bool found;

		at = e->rev - 1;
		past_look(txn, at);
		found = tree_name_path(txn, e->dir, e->name, bytes, sizeof(bytes), &path);
		past_look(txn, 0);
		if (!found)
			return;
	}
	if (feeds_want_live(ctl) && (e->is_live || !is_in_history(txn, e)))
		feeds_report_live(ctl, txn, &(const struct live_change){e->op,
		    node_type_name(e->node->mode), path, e->name, e->dir, at});
	DL_FOREACH (ctl->events.first, s) {
		if (!s->ended && scope_leads_to(&s->below, path) &&
		    sight_lists(&s->call->caller, txn, at, e->dir, e->name))
			queue_event(s, e, path);
	}
}

static void
report_all_names(struct ctl *ctl, struct store_txn *txn, struct event e)
{
	e.dir = 0;
	e.name = SLICE_EMPTY;
	for (unsigned i = 0; i < LIMIT_RECORD_OPS &&
	    tree_backlink_next(txn, e.node->ino, e.dir, e.name, &e.dir, &e.name); i++)
		report(ctl, txn, &e);
}

/* A removed node has lost its lifetime too, but the previous revision then lacks the node. */
static bool
lacks_history(struct store_txn *txn, const struct change *ch)
{
	struct tree_life life;
	struct attr before;
	bool existed;

	if (ch->attr.nlink > 0)
		return tree_is_machines(ch->node) || tree_life_get(txn, ch->node, &life);
	past_look(txn, ch->rev - 1);
	existed = tree_node_get(txn, ch->node, &before);
	past_look(txn, 0);
	return !existed;
}

static void
report_change(struct ctl *ctl, struct store_txn *txn, const struct change *ch, bool in_ring)
{
	struct event e = {tell_op_name(ch->kind), &ch->attr, ch->rev, ch->dir, slice_str(ch->name),
	    in_ring};

	if (e.op == NULL || e.dir == 0)
		return;
	e.is_live = in_ring || lacks_history(txn, ch);
	if (ch->kind == CHANGE_RENAME || ch->kind == CHANGE_EXCHANGE) {
		e.op = ch->kind == CHANGE_RENAME ? "moved_from" : "moved_to";
		e.node = ch->kind == CHANGE_RENAME ? &ch->attr : &ch->attr2;
		report(ctl, txn, &e);
		e = (struct event){"moved_to", &ch->attr, ch->rev, ch->dir2, slice_str(ch->name2),
		    e.is_live};
	}
	if ((ch->kind == CHANGE_CONTENT || ch->kind == CHANGE_ATTR) && ch->attr.nlink > 1)
		report_all_names(ctl, txn, e);
	else
		report(ctl, txn, &e);
}

static void
on_applied(struct engine_subscriber *sub, const struct engine_applied *applied)
{
	struct ctl *ctl = container_of(sub, struct ctl, events.subscriber);
	const struct outcome *o = applied->outcome;
	struct store_txn *txn;
	bool in_ring;

	if (ctl->events.first == NULL && !feeds_want_live(ctl))
		return;
	txn = store_begin(engine_store(ctl->engine), STORE_READ);
	in_ring = outcome_moves_host(o, engine_self(ctl->engine));
	for (unsigned i = 0; i < (in_ring ? o->n_ring_changes : o->n_changes); i++)
		report_change(ctl, txn, in_ring ? &o->ring_changes[i] : &o->changes[i], in_ring);
	store_abort(txn);
}

static void
on_jumped(struct engine_subscriber *sub, const struct change *change)
{
	struct event_stream *s;

	if (change != NULL)
		return;
	feeds_lose_live(container_of(sub, struct ctl, events.subscriber));
	DL_FOREACH (container_of(sub, struct ctl, events.subscriber)->events.first, s)
		end_with(&s->stream, REFUSAL_events_lost);
}

static void
on_turn(struct engine_subscriber *sub)
{
	struct event_stream *s;

	DL_FOREACH (container_of(sub, struct ctl, events.subscriber)->events.first, s)
		send_queued(s);
}

static void
start_stream(struct stream *stream)
{
	struct event_stream *s = container_of(stream, struct event_stream, stream);

	s->started = true;
	send_queued(s);
}

static bool
tick_stream(struct stream *stream)
{
	struct event_stream *s = container_of(stream, struct event_stream, stream);
	struct engine_status st;

	if (++s->n_silent >= LIMIT_CTL_FEED_MARK && !s->ended && s->queued.len == 0) {
		engine_status(s->call->ctl->engine, &st);
		queue_line(s, json_pack("{s:I, s:b}", "at", (json_int_t)st.rev, "current",
		    st.health == ENGINE_OK));
		send_queued(s);
	}
	return buf_error(&s->queued) != 0;
}

static void
leave_stream(struct stream *stream)
{
	struct event_stream *s = container_of(stream, struct event_stream, stream);

	DL_DELETE(s->call->ctl->events.first, s);
	s->call = NULL;
	if (s->sending.len == 0)
		event_stream_free(s);
}

int
answer_events(struct ctl_call *c, json_t *request, json_t *reply)
{
	struct event_stream *s;
	struct scope below = {0};
	char path[LIMIT_PATH];
	size_t len;
	int err;

	if (!history_get_path(request, "path", path, sizeof(path), &len) ||
	    (len != 0 && scope_add(&below, slice_of(path, len)) != 0))
		return ctl_refuse(reply, -EINVAL, "path must be relative to the root, for example "
		    "config/app, and shorter than %d bytes", LIMIT_SCOPE_BYTES);
	err = admit_watch(c, slice_of(path, len), reply);
	if (err != 0)
		return err;
	s = calloc(1, sizeof(*s));
	if (s == NULL)
		return -ENOMEM;
	s->stream = (struct stream){start_stream, tick_stream, leave_stream, end_with};
	s->call = c;
	s->below = below;
	buf_init(&s->queued, 2 * (size_t)LIMIT_EVENT_BACKLOG);
	buf_init(&s->sending, 2 * (size_t)LIMIT_EVENT_BACKLOG);
	DL_APPEND(c->ctl->events.first, s);
	c->stream = &s->stream;
	json_set_number(reply, "rev", engine_rev(c->ctl->engine));
	return 0;
}

void
event_streams_open(struct ctl *ctl)
{
	ctl->events.subscriber = (struct engine_subscriber){.applied = on_applied,
	    .jumped = on_jumped, .turn = on_turn};
	engine_subscribe(ctl->engine, &ctl->events.subscriber);
}

void
event_streams_close(struct ctl *ctl)
{
	if (ctl->events.subscriber.turn != NULL)
		engine_unsubscribe(ctl->engine, &ctl->events.subscriber);
}
