/*
 * watch.c: who watches which znode, and the events that they get.
 *
 * An event is sent when the copy takes the change: so before any answer that shows it.  One
 * change is one event for a client, however many of its watches it concerns.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <inttypes.h>
#include <stdlib.h>

#include <utlist.h>

#include "base/log.h"
#include "gate/pushes.h"

enum { XID_EVENT = -1, STATE_CONNECTED = 3 };
enum { WATCH_LASTING = WATCH_PERSISTENT | WATCH_RECURSIVE };

/* A path that somebody watches; there need be no znode. */
struct watched {
	UT_hash_handle hh;
	struct watch *watches; /* utlist */
	size_t len;
	char path[]; /* its file's */
};

struct watch {
	struct watch_id {
		struct watched *watched;
		struct client *client;
	} id;
	unsigned kinds;
	struct watch *prev, *next;	   /* of that path */
	struct watch *own_prev, *own_next; /* of that client */
	UT_hash_handle hh;
};

static struct watched *
find_watched(const struct zk *zk, struct slice file)
{
	struct watched *w;

	HASH_FIND(hh, zk->watched, file.ptr, (unsigned)file.len, w);
	return w;
}

static struct watch *
find_watch(struct client *c, struct watched *watched)
{
	const struct watch_id id = {watched, c};
	struct watch *w;

	HASH_FIND(hh, c->zk->watches, &id, sizeof(id), w);
	return w;
}

/* Who can't have one must not wait for it: he loses his connection. */
void
watches_add(struct client *c, struct slice file, enum watch_kind kind)
{
	struct zk *zk = c->zk;
	struct watched *watched = find_watched(zk, file);
	struct watch *w = watched == NULL ? NULL : find_watch(c, watched);

	if (w != NULL) {
		w->kinds |= kind;
		return;
	}
	if (c->n_watches == LIMIT_CLIENT_WATCHES || zk->watch_bytes > LIMIT_DOOR_WATCH_BYTES) {
		if (!c->ends)
			log_warn("zk: closing the connection of %s: too many watches (limit: %d "
			    "per client, %u MiB in total); use a recursive watch instead",
			    c->conn.address, LIMIT_CLIENT_WATCHES, LIMIT_DOOR_WATCH_BYTES >> 20);
		client_close(c, "too many watches");
		return;
	}
	if (watched == NULL && (watched = calloc(1, sizeof(*watched) + file.len)) != NULL) {
		watched->len = slice_copy(watched->path, file).len;
		HASH_ADD_KEYPTR(hh, zk->watched, watched->path, (unsigned)watched->len, watched);
		zk->watch_bytes += sizeof(*watched) + file.len;
	}
	if (watched == NULL || (w = calloc(1, sizeof(*w))) == NULL)
		log_fatal("zk: out of memory");
	w->id = (struct watch_id){watched, c};
	w->kinds = kind;
	HASH_ADD(hh, zk->watches, id, sizeof(w->id), w);
	DL_APPEND(watched->watches, w);
	DL_APPEND2(c->watches, w, own_prev, own_next);
	c->n_watches++;
	zk->watch_bytes += sizeof(*w);
}

/* With the last one of a path, that goes, too. */
static void
remove_kinds(struct watch *w, unsigned kinds)
{
	struct watched *watched = w->id.watched;
	struct client *c = w->id.client;
	struct zk *zk = c->zk;

	w->kinds &= ~kinds;
	if (w->kinds != 0)
		return;
	HASH_DEL(zk->watches, w);
	DL_DELETE(watched->watches, w);
	DL_DELETE2(c->watches, w, own_prev, own_next);
	c->n_watches--;
	zk->watch_bytes -= sizeof(*w);
	free(w);
	if (watched->watches != NULL)
		return;
	HASH_DEL(zk->watched, watched);
	zk->watch_bytes -= sizeof(*watched) + watched->len;
	free(watched);
}

void
watches_leave(struct client *c)
{
	while (c->watches != NULL)
		remove_kinds(c->watches, ~0u);
}

unsigned
watches_count(const struct zk *zk)
{
	return HASH_COUNT(zk->watches);
}

unsigned
watches_count_paths(const struct zk *zk)
{
	return HASH_COUNT(zk->watched);
}

bool
watches_is_lasting(const struct client *c)
{
	for (const struct watch *w = c->watches; w != NULL; w = w->own_next)
		if (w->kinds & WATCH_LASTING)
			return true;
	return false;
}

void
watches_list_by_session(struct buf *out, const struct client *reader)
{
	const struct client *c;

	TAILQ_FOREACH(c, &reader->zk->clients, link) {
		if (c->watches != NULL)
			buf_printf(out, "0x%" PRIx64 "\n", c->session);
		for (const struct watch *w = c->watches; w != NULL && buf_error(out) == 0;
		    w = w->own_next) {
			buf_u8(out, '\t');
			listing_put_path(out, reader,
			    slice_of(w->id.watched->path, w->id.watched->len));
		}
	}
	buf_u8(out, '\n');
}

void
watches_list_by_path(struct buf *out, const struct client *reader)
{
	for (const struct watched *p = reader->zk->watched; p != NULL && buf_error(out) == 0;
	    p = p->hh.next) {
		listing_put_path(out, reader, slice_of(p->path, p->len));
		for (const struct watch *w = p->watches; w != NULL; w = w->next)
			buf_printf(out, "\t0x%" PRIx64 "\n", w->id.client->session);
	}
	buf_u8(out, '\n');
}

/* ---- events ---- */

/* path: with its length before it. */
static void
send_event(struct client *c, enum zk_event type, uint64_t zxid, struct slice path)
{
	struct buf *out = &c->conn.stream.out;
	size_t at = client_begin_frame(c);

	jute_put_int(out, XID_EVENT);
	jute_put_long(out, zxid);
	jute_put_int(out, ZK_OK);
	jute_put_int(out, type);
	jute_put_int(out, STATE_CONNECTED);
	buf_raw(out, path.ptr, path.len);
	client_end_frame(c, at);
}

struct event {
	const struct copy_key *key;
	enum zk_event type;
	uint64_t number;
	struct buf path; /* empty until somebody is told */
};

/* Who may not read the node isn't told of it, but his watch is over. */
static void
tell_watchers(struct zk *zk, struct event *e, struct slice file, unsigned kinds)
{
	struct watched *watched = find_watched(zk, file);
	struct watch *w, *next;

	if (watched == NULL || (e->path.len == 0 && !znode_put_path(&e->path, e->key)))
		return;
	DL_FOREACH_SAFE (watched->watches, w, next) {
		struct client *c = w->id.client;

		if ((w->kinds & kinds) == 0)
			continue;
		if (c->told != e->number && !c->ends && znode_allows(e->key, c, ACL_READ)) {
			send_event(c, e->type, zk->status->rev, buf_slice(&e->path));
			gate_count_push(zk->gate, zk->status->rev);
		}
		c->told = e->number;
		remove_kinds(w, kinds & ~WATCH_LASTING);
	}
}

void
watches_tell(struct zk *zk, const struct copy_key *k, enum zk_event type)
{
	static const unsigned kinds[] = {
	    [EVENT_CREATED] = WATCH_DATA | WATCH_LASTING,
	    [EVENT_DELETED] = WATCH_DATA | WATCH_CHILDREN | WATCH_LASTING,
	    [EVENT_DATA] = WATCH_DATA | WATCH_LASTING,
	    [EVENT_CHILDREN] = WATCH_CHILDREN | WATCH_PERSISTENT,
	};
	static uint64_t n_events;
	struct event e = {.key = k, .type = type, .number = ++n_events};

	if (zk->watched == NULL)
		return;
	buf_init(&e.path, LIMIT_CLIENT_UNSENT);
	tell_watchers(zk, &e, k->path, kinds[type]);
	while (type != EVENT_CHILDREN && (k = k->parent) != NULL)
		tell_watchers(zk, &e, k->path, WATCH_RECURSIVE);
	buf_fini(&e.path);
}

/* ---- what clients ask ---- */

enum zk_error
watches_request(struct request *rq)
{
	static const unsigned types[] = {0, WATCH_CHILDREN, WATCH_DATA, ~0u, WATCH_PERSISTENT,
	    WATCH_RECURSIVE};
	struct znode_file file;
	bool valid = znode_to_file(jute_bytes(rq->r), &file);
	uint32_t type = (uint32_t)jute_int(rq->r);
	struct watch *w;

	if (!valid || type >= (rq->op == OP_ADD_WATCH ? 2 : sizeof(types) / sizeof(*types)))
		return ZK_BAD_ARGUMENTS;
	if (rq->op == OP_ADD_WATCH) {
		watches_add(rq->client, znode_file_path(&file),
		    type == 0 ? WATCH_PERSISTENT : WATCH_RECURSIVE);
		jute_put_int(rq->out, ZK_OK); /* clients read that */
		return ZK_OK;
	}
	w = find_watch(rq->client, find_watched(rq->client->zk, znode_file_path(&file)));
	if (w == NULL || (w->kinds & types[type]) == 0)
		return ZK_NO_WATCHER;
	if (rq->op == OP_REMOVE_WATCHES)
		remove_kinds(w, types[type]);
	return ZK_OK;
}

/* The lists of a setWatches, in their order. */
enum watch_list { LIST_DATA, LIST_ABSENT, LIST_CHILDREN, LIST_PERSISTENT, LIST_RECURSIVE };

/* What it would have been told since then; 0: nothing. */
static enum zk_event
missed_event(enum watch_list list, const struct copy_key *k, uint64_t zxid)
{
	if (list == LIST_ABSENT)
		return k != NULL ? EVENT_CREATED : 0;
	if (list >= LIST_PERSISTENT)
		return 0;
	if (k == NULL)
		return EVENT_DELETED;
	if (list == LIST_DATA)
		return k->facts.modified > zxid ? EVENT_DATA : 0;
	return znode_children_rev(k) > zxid ? EVENT_CHILDREN : 0;
}

/* ACLs are not checked, because clients send their watches before they log in. */
enum zk_error
watches_again(struct request *rq)
{
	static const enum watch_kind kinds[] = {WATCH_DATA, WATCH_DATA, WATCH_CHILDREN,
	    WATCH_PERSISTENT, WATCH_RECURSIVE};
	enum watch_list last = rq->op == OP_SET_WATCHES ? LIST_CHILDREN : LIST_RECURSIVE;
	uint64_t zxid = (uint64_t)jute_long(rq->r);
	struct client *c = rq->client;
	struct znode_file file;

	for (enum watch_list list = LIST_DATA; list <= last; list++) {
		for (int32_t n = jute_int(rq->r); n > 0 && reader_ok(rq->r); n--) {
			const uint8_t *at = rq->r->ptr;
			const struct copy_key *k;
			enum zk_event missed;

			if (!znode_to_file(jute_bytes(rq->r), &file))
				continue;
			k = znode_find(c->zk, znode_file_path(&file));
			missed = missed_event(list, k, zxid);
			if (missed != 0 && (k != NULL ? copy_may_read_znode(c->user, k) :
			    znode_may_look_up(c, znode_file_path(&file))))
				send_event(c, missed, UINT64_MAX,
				    slice_of(at, (size_t)(rq->r->ptr - at)));
			else
				watches_add(c, znode_file_path(&file), kinds[list]);
		}
	}
	return ZK_OK;
}
