/*
 * feed.c: each change, told to who asks for it, from any revision on that is kept.
 *
 * {"request":"feed", "since":4711, "path":"config"}: since may also be a tag, a time as
 * when.h has them, "now", or "oldest".  Behind the answer, whose "rev" is where it
 * begins, comes a line for each record (tell.h), as long as the connection lasts; and
 * when there was nothing to tell for a while {"at":N}: all up to that revision has been
 * told, or wasn't asked for.  With "ends":true that comes behind what there was when he asked,
 * and is the last line.
 *
 * Lines are made of what the store has, by a thread (base/chores.h), when the client has
 * taken those before.  So he may be slow, or stopped, and neither loses anything nor holds up
 * anybody, until what comes next is not kept any more: then the last line says so.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <utlist.h>

#include "base/container.h"
#include "base/json.h"
#include "base/when.h"
#include "operations/handlers.h"
#include "operations/history/history.h"
#include "operations/history/tell.h"
#include "operations/streams/live.h"
#include "past/evicted.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/tree.h"

/* One turn of the thread: so much to send, or so many records that were not asked for;
 * the store keeps what is replaced meanwhile. */
enum { PART_BYTES = 64 << 10, PART_RECORDS = 4096, LINES_BYTES = 32 << 20 };
/* Changes without history that may wait for a slow client. */
enum { LIVE_CHANGES = 256 };

struct feed {
	struct stream stream;
	struct chore chore; /* makes lines */
	uv_write_t write;   /* sends them */
	struct store_txn *txn;	   /* to make lines of; or NULL */
	struct ctl_call *client; /* NULL: it has gone */
	struct feed *next;	   /* in ctl->feeds */
	struct tell tell;
	json_t *id;	     /* the request ID for each line, or NULL */
	char *since, *below; /* as they were asked for; owned */
	struct buf lines;
	json_t *live;	   /* unsent changes without history; NULL: they were not requested */
	bool live_lost;	   /* some of those were dropped */
	uint64_t told;	   /* all up to that revision */
	uint64_t until;	   /* it ends there, or writers could keep ahead of it for ever */
	unsigned n_silent; /* ticks since the last line */
	enum refusal stop; /* why it must end, if it must */
	bool joined;	   /* it is in ctl->feeds */
	bool idle;	   /* all has been told */
	bool working;	   /* a thread makes lines */
	bool sending;	   /* the loop sends them */
	bool more;	   /* there is more to tell at once */
	bool ends;	   /* when all has been told that there is */
	bool last;	   /* what is sent now is */
	bool mark;	   /* he hears now where we are, whatever there is */
};

static int	begin_feed(struct feed *, json_t *reply);
static void	caught_up(struct engine_barrier *, int err);
static void	make_next_lines(struct stream *);
static bool	tick_feed(struct stream *);
static void	end_feed(struct stream *);
static void	stop_feed(struct stream *, enum refusal);
static void	begin_lines(struct chore *);
static void	make_lines(struct chore *);
static void	send_lines(struct chore *);
static void	on_lines_sent(uv_write_t *, int status);
static void	settle_feed(struct feed *);
static void	feed_free(struct feed *);

/* ---- where it begins ---- */

static char *
since_text(const json_t *value)
{
	if (value == NULL)
		return strdup("now");
	return json_is_string(value) ? strdup(json_string_value(value)) :
	    json_is_integer(value) ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
}

int
answer_feed(struct ctl_call *c, json_t *request, json_t *reply)
{
	struct feed *f = calloc(1, sizeof(*f));
	char path[LIMIT_PATH];
	size_t len = 0;
	int err;

	if (f == NULL)
		return -ENOMEM;
	buf_init(&f->lines, LINES_BYTES);
	f->client = c;
	f->chore = (struct chore){.uid = c->caller.uid, .begin = begin_lines, .work = make_lines,
	    .done = send_lines};
	f->stream = (struct stream){make_next_lines, tick_feed, end_feed, stop_feed};
	c->stream = &f->stream;
	f->id = c->has_id ? json_integer(c->id) : NULL;
	f->since = since_text(json_object_get(request, "since"));
	f->ends = json_is_true(json_object_get(request, "ends"));
	if (!f->ends && json_is_true(json_object_get(request, "live")))
		f->live = json_array();
	(void)history_get_path(request, "path", path, sizeof(path), &len);
	f->below = len < sizeof(path) ? strndup(path, len) : NULL;
	err = f->since == NULL || f->below == NULL ? -EINVAL :
	    principal_copy(&c->caller, &f->tell.caller);
	if (err == 0) {
		f->tell.below = slice_str(f->below + strspn(f->below, "/"));
		while (f->tell.below.len > 0 &&
		    ((const char *)f->tell.below.ptr)[f->tell.below.len - 1] == '/')
			f->tell.below.len--;
		err = begin_feed(f, reply);
	}
	if (err < 0) {
		c->stream = NULL;
		feed_free(f);
	}
	return err;
}

static int
refuse_gap(json_t *reply, uint64_t rev, uint64_t oldest)
{
	set_int(reply, "oldest", oldest);
	if (rev == 0)
		return ctl_refuse(reply, -ENODATA, "changes from that time are no longer retained: "
		    "the oldest revision to resume from is %" PRIu64, oldest);
	return ctl_refuse(reply, -ENODATA, "changes after revision %" PRIu64 " are no longer "
	    "retained: the oldest revision to resume from is %" PRIu64, rev, oldest);
}

/* The revision that a text means; false: none. */
static bool
find_since(struct engine *engine, struct store_txn *txn, const char *text, uint64_t *ret)
{
	uint64_t now_ns = engine_time_ns(engine), at_ns;
	struct tree_meta meta;
	char *rest;

	errno = 0;
	*ret = strtoull(text, &rest, 10);
	if (*rest == '\0' && errno == 0 && *text >= '0' && *text <= '9')
		return true;
	if (strcmp(text, "now") == 0 && tree_meta_get(txn, &meta)) {
		*ret = meta.rev;
		return true;
	}
	*ret = past_complete_since(txn);
	if (strcmp(text, "oldest") == 0 || past_tag(txn, slice_str(text), ret))
		return true;
	*ret = 0;
	if (!when_parse(text, now_ns, &at_ns) || at_ns > now_ns)
		return false;
	*ret = past_rev_at(txn, at_ns);
	return true;
}

/* 0, and what is told already; 1: this host's tree isn't there yet; or -errno. */
static int
find_begin(struct feed *f, struct store_txn *txn, json_t *reply)
{
	uint64_t oldest = past_complete_since(txn), rev;
	struct tree_meta meta;
	char text[200];

	if (oldest == 0 || !tree_meta_get(txn, &meta))
		return ctl_refuse(reply, -EAGAIN,
		    "history is not available until all hosts run a release that supports it");
	if (!find_since(f->client->ctl->engine, txn, f->since, &rev))
		return ctl_refuse(reply, -ENOENT, "%s is not a revision, tag or time", f->since);
	if (rev < oldest)
		return refuse_gap(reply, rev, oldest);
	if (history_gap(txn, rev, text, sizeof(text)))
		return ctl_refuse(reply, -ENODATA, "%s", text);
	f->told = rev;
	f->until = f->ends ? meta.rev : UINT64_MAX;
	return rev <= meta.rev ? 0 : 1;
}

static int
join_feeds(struct feed *f, json_t *reply)
{
	struct ctl *ctl = f->client->ctl;
	int err = admit_watch(f->client, f->tell.below, reply);

	if (err != 0)
		return err;
	LL_PREPEND(ctl->feeds.first, f);
	f->joined = true;
	set_int(reply, "rev", f->told);
	return 0;
}

static int
refuse_behind(struct feed *f, json_t *reply)
{
	return ctl_refuse(reply, -EAGAIN,
	    "this host has not applied revision %" PRIu64 " yet and cannot reach a quorum",
	    f->told);
}

static int
begin_feed(struct feed *f, json_t *reply)
{
	struct engine *engine = f->client->ctl->engine;
	struct engine_barrier *b = &f->client->barrier;
	struct store_txn *txn = store_begin(engine_store(engine), STORE_READ);
	int err = find_begin(f, txn, reply);

	store_abort(txn);
	if (err <= 0)
		return err == 0 ? join_feeds(f, reply) : err;
	/* After a crash a host may be behind what it has told. */
	*b = (struct engine_barrier){.done = caught_up};
	f->client->barrier_pending = true;
	err = engine_barrier(engine, b);
	if (err == 0)
		return 1;
	f->client->barrier_pending = false;
	return refuse_behind(f, reply);
}

/* Whoever has told him of that revision, this host has it now, if there is one. */
static void
caught_up(struct engine_barrier *b, int err)
{
	struct ctl_call *c = container_of(b, struct ctl_call, barrier);
	struct feed *f = container_of(c->stream, struct feed, stream);
	struct store_txn *txn = store_begin(engine_store(c->ctl->engine), STORE_READ);
	json_t *reply = json_pack("{s:b}", "ok", 1);
	struct tree_meta meta = {0};

	c->barrier_pending = false;
	err = err != 0 ? refuse_behind(f, reply) : find_begin(f, txn, reply);
	if (err == 1 && tree_meta_get(txn, &meta))
		err = ctl_refuse(reply, -ENODATA, "the latest revision is %" PRIu64 "; revision "
		    "%" PRIu64 " may come from another cluster or from before a restore from "
		    "backup",
		    meta.rev, f->told);
	store_abort(txn);
	if (err == 0)
		err = join_feeds(f, reply);
	if (err != 0) {
		ctl_set_error(reply, err, NULL);
		c->stream = NULL;
		feed_free(f);
	}
	ctl_reply(c, reply);
}

/* ---- on and on ---- */

static void
make_next_lines(struct stream *stream)
{
	struct feed *f = container_of(stream, struct feed, stream);

	f->idle = false;
	f->working = true;
	buf_reuse(&f->lines, 2 * PART_BYTES);
	chores_add(&f->client->ctl->chores, &f->chore);
}

static void
begin_lines(struct chore *chore)
{
	struct feed *f = container_of(chore, struct feed, chore);

	if (f->client != NULL)
		f->txn = store_begin(engine_store(f->client->ctl->engine), STORE_READ);
}

static void
add_json(struct feed *f, json_t *o /* takes */)
{
	char *text;

	if (f->id != NULL)
		json_object_set(o, "request_id", f->id);
	text = json_dumps(o, JSON_COMPACT);
	json_decref(o);
	if (text != NULL) {
		buf_raw(&f->lines, text, strlen(text));
		buf_u8(&f->lines, '\n');
	}
	free(text);
}

static void
add_records(struct feed *f)
{
	uint64_t oldest = past_complete_since(f->txn), rev;
	struct tree_meta meta;
	json_t *o;

	f->last = oldest > f->told;
	f->more = !f->last;
	if (f->last) {
		o = ctl_error(-ENODATA, NULL);
		(void)refuse_gap(o, f->told, oldest);
		add_json(f, o);
	}
	for (unsigned i = 0; f->more && i < PART_RECORDS && f->lines.len < PART_BYTES; i++) {
		rev = record_after(f->txn, f->told);
		f->more = rev != 0 && rev <= f->until;
		if (!f->more && tree_meta_get(f->txn, &meta))
			rev = meta.rev < f->until ? meta.rev : f->until;
		o = f->more ? tell_record(f->txn, rev, &f->tell) : NULL;
		if (o != NULL)
			add_json(f, o);
		f->told = rev;
	}
}

static void
make_lines(struct chore *chore)
{
	struct feed *f = container_of(chore, struct feed, chore);

	if (f->txn != NULL)
		add_records(f);
	store_abort(f->txn);
	f->txn = NULL;
}

static bool
has_live_news(const struct feed *f)
{
	return f->live_lost || json_array_size(f->live) > 0;
}

/* What others have changed may not be known here. */
static void
add_mark(struct feed *f)
{
	struct engine_status st;
	json_t *line;

	engine_status(f->client->ctl->engine, &st);
	line = json_pack("{s:I, s:b}", "at", (json_int_t)f->told, "current",
	    st.health == ENGINE_OK);
	if (json_array_size(f->live) > 0)
		json_object_set(line, "live", f->live);
	if (f->live_lost)
		json_object_set_new(line, "live_lost", json_true());
	add_json(f, line);
	json_array_clear(f->live);
	f->mark = f->live_lost = false;
}

static void
send_now(struct feed *f)
{
	uv_buf_t buf = uv_buf_init((char *)f->lines.ptr, f->lines.len);

	f->n_silent = 0;
	f->sending = buf_error(&f->lines) == 0 && uv_write(&f->write,
	    (uv_stream_t *)&f->client->connection->pipe, &buf, 1, on_lines_sent) == 0;
	if (!f->sending)
		ctl_close(f->client);
}

static void
send_lines(struct chore *chore)
{
	struct feed *f = container_of(chore, struct feed, chore);

	f->working = false;
	if (f->client == NULL) {
		feed_free(f);
		return;
	}
	if (f->stop != REFUSAL_NONE) {
		json_t *line = json_object();

		(void)ctl_refuse_as(line, f->stop);
		buf_reset(&f->lines);
		add_json(f, line);
		f->last = true;
	}
	if (!f->last) {
		f->last = f->ends && !f->more;
		/* With "ends", clients take the mark for the end. */
		if (f->last || (f->mark && !f->ends) || has_live_news(f))
			add_mark(f);
	}
	if (f->lines.len > 0 || buf_error(&f->lines) != 0)
		send_now(f);
	else
		settle_feed(f);
}

static void
on_lines_sent(uv_write_t *write, int status)
{
	struct feed *f = container_of(write, struct feed, write);

	f->sending = false;
	if (f->client == NULL)
		feed_free(f);
	else if (status != 0)
		ctl_close(f->client);
	else if (f->last)
		ctl_end_stream(f->client);
	else
		settle_feed(f);
}

/* ---- nothing to tell, and news ---- */

/* True: there is something to tell.  Else all has been told that there is now. */
static bool
has_news(struct feed *f, struct store_txn *txn, uint64_t rev)
{
	if (record_after(txn, f->told) != 0)
		return true;
	f->told = rev;
	return false;
}

/* There may be more by now: who isn't idle is not woken. */
static void
settle_feed(struct feed *f)
{
	struct store_txn *txn = store_begin(engine_store(f->client->ctl->engine), STORE_READ);
	struct tree_meta meta;

	f->idle = !f->more && f->stop == REFUSAL_NONE && tree_meta_get(txn, &meta) &&
	    !has_news(f, txn, meta.rev) && !has_live_news(f);
	store_abort(txn);
	if (!f->idle)
		make_next_lines(&f->stream);
}

/* One look for all who wait. */
static void
on_feeds_turn(struct engine_subscriber *sub)
{
	struct feeds *feeds = container_of(sub, struct feeds, subscriber);
	struct store_txn *txn;
	struct tree_meta meta;
	struct feed *f;

	if (feeds->first == NULL)
		return;
	txn = store_begin(engine_store(feeds->first->client->ctl->engine), STORE_READ);
	if (tree_meta_get(txn, &meta)) {
		LL_FOREACH (feeds->first, f) {
			if (f->idle && (has_news(f, txn, meta.rev) || has_live_news(f)))
				make_next_lines(&f->stream);
		}
	}
	store_abort(txn);
}

/* Who is stopped may be so for days: nothing is kept for him but his place. */
static bool
tick_feed(struct stream *stream)
{
	struct feed *f = container_of(stream, struct feed, stream);

	f->mark = ++f->n_silent >= LIMIT_CTL_FEED_MARK;
	if (f->mark && f->idle)
		make_next_lines(stream);
	return false;
}

static void
stop_feed(struct stream *stream, enum refusal why)
{
	struct feed *f = container_of(stream, struct feed, stream);

	f->stop = why;
	if (f->idle)
		make_next_lines(stream);
}

static void
end_feed(struct stream *stream)
{
	struct feed *f = container_of(stream, struct feed, stream);
	struct feeds *feeds = &f->client->ctl->feeds;

	if (f->joined)
		LL_DELETE(feeds->first, f);
	f->client = NULL;
	if (!f->working && !f->sending)
		feed_free(f);
}

static void
feed_free(struct feed *f)
{
	buf_fini(&f->lines);
	principal_fini(&f->tell.caller);
	json_decref(f->id);
	json_decref(f->live);
	free(f->since);
	free(f->below);
	free(f);
}

static bool
watches_path(const struct feed *f, struct slice path)
{
	const struct slice below = f->tell.below;

	return below.len == 0 || slice_eq(path, below) || (path.len > below.len &&
	    memcmp(path.ptr, below.ptr, below.len) == 0 &&
	    ((const char *)path.ptr)[below.len] == '/');
}

void
feeds_report_live(struct ctl *ctl, struct store_txn *txn, const struct live_change *change)
{
	struct feed *f;

	LL_FOREACH (ctl->feeds.first, f) {
		json_t *o;

		if (f->live == NULL || !watches_path(f, change->path) ||
		    !sight_lists(&f->client->caller, txn, change->at, change->dir, change->name))
			continue;
		if (json_array_size(f->live) >= LIVE_CHANGES) {
			f->live_lost = true;
			continue;
		}
		o = json_pack("{s:s, s:s}", "op", change->op, "type", change->type);
		json_set_path(o, "path", change->path);
		json_array_append_new(f->live, o);
	}
}

bool
feeds_want_live(const struct ctl *ctl)
{
	const struct feed *f = ctl->feeds.first;

	while (f != NULL && f->live == NULL)
		f = f->next;
	return f != NULL;
}

void
feeds_lose_live(struct ctl *ctl)
{
	struct feed *f;

	LL_FOREACH (ctl->feeds.first, f)
		f->live_lost = f->live != NULL;
}

void
feeds_open(struct ctl *ctl)
{
	ctl->feeds.subscriber.turn = on_feeds_turn;
	engine_subscribe(ctl->engine, &ctl->feeds.subscriber);
}

void
feeds_close(struct ctl *ctl)
{
	engine_unsubscribe(ctl->engine, &ctl->feeds.subscriber);
}
