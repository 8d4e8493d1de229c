/*
 * client.c: one connection: its frames, and their answers in the same order.
 *
 * A request stays in the stream until it is answered.  One that has to wait is read again
 * from there when that is over, in another phase; those behind it wait, too, so a read finds
 * what the write before it has done.  Only writes are begun before their turn (ahead.c).
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/line.h"
#include "base/log.h"

/* Beside a value: its path and list.  Before a session: a greeting has 45 bytes. */
#define FRAME_MORE (16u << 10)
#define FRAME_NEW 1024
/* Watches are set again in pieces of 128 KiB, and multis are as large as jute.maxbuffer. */
#define FRAME_LEAST (1u << 20)
/* Length, xid, zxid, error. */
enum { AT_ERROR = 16, HEADER_BYTES = 20 };

static void on_opened(struct gate_conn *, void *);
static void on_input(struct gate_conn *);
static void on_drained(struct gate_conn *);
static void on_flush(struct gate_conn *);
static void on_closed(struct gate_conn *);
static void on_resumed(struct gate_request *);
static void on_dealt_key(struct copy_ask *, const struct copy_key *);
static enum zk_error answer_request(struct client *, struct reader *);

const struct gate_service client_service = {
    .conn_bytes = sizeof(struct client),
    .in_max = LIMIT_FILE_MAX + 2 * FRAME_MORE,
    .out_max = LIMIT_CLIENT_UNSENT,
    .opened = on_opened,
    .input = on_input,
    .drained = on_drained,
    .flush = on_flush,
    .closed = on_closed,
};

static size_t
frame_max(const struct zk *zk)
{
	return (zk->status->max_file > FRAME_LEAST ? zk->status->max_file : FRAME_LEAST) +
	    FRAME_MORE;
}

static void
on_opened(struct gate_conn *conn, void *arg)
{
	struct client *c = container_of(conn, struct client, conn);
	struct zk *zk = arg;

	c->zk = zk;
	c->first = (struct gate_request){.gate = zk->gate, .run = on_resumed, .patient = true,
	    .ask.changed = on_dealt_key};
	c->who.address = conn->ip;
	buf_init(&c->who.names, LIMIT_CLIENT_NAMES);
	buf_init(&c->results, LIMIT_CLIENT_UNSENT);
	TAILQ_INSERT_TAIL(&zk->clients, c, link);
	zk->n_clients++;
}

void
client_close(struct client *c, const char *why)
{
	if (!c->conn.stream.closing)
		log_debug("zk: closed the connection of %s, session 0x%" PRIx64 ": %s",
		    c->conn.address, c->session, why);
	c->ends = true;
	stream_close(&c->conn.stream);
}

void
client_end(struct client *c)
{
	c->ends = true;
	if (buf_error(&c->conn.stream.out) != 0)
		gate_conn_flush_later(&c->conn); /* which logs the limit, and closes */
	else
		stream_finish(&c->conn.stream);
}

static void
on_closed(struct gate_conn *conn)
{
	struct client *c = container_of(conn, struct client, conn);
	struct zk *zk = c->zk;

	gate_cancel(&c->first);
	ahead_forget(c);
	zk_session_leave(c);
	watches_leave(c);
	zk_sasl_end(&c->login);
	TAILQ_REMOVE(&zk->clients, c, link);
	zk->n_clients--;
	buf_fini(&c->who.names);
	buf_fini(&c->results);
}

size_t
client_begin_frame(struct client *c)
{
	size_t at = c->conn.stream.out.len;

	jute_put_int(&c->conn.stream.out, 0);
	return at;
}

void
client_end_frame(struct client *c, size_t at)
{
	jute_set_int(&c->conn.stream.out, at,
	    (int32_t)(c->conn.stream.out.len - at - sizeof(int32_t)));
	c->n_sent++;
	c->zk->n_sent++;
	gate_conn_flush_later(&c->conn);
}

static void
on_flush(struct gate_conn *conn)
{
	/* A client that was held back by its output continues in the next iteration. */
	if (stream_unsent(&conn->stream) >= LIMIT_CLIENT_BUSY)
		stream_yield(&conn->stream);
	else
		stream_flush(&conn->stream);
}

/* ---- frames ---- */

static void
on_input(struct gate_conn *conn)
{
	struct client *c = container_of(conn, struct client, conn);

	if (c->heard_ns == 0 && conn->subject != NULL)
		(void)acl_who_add(&c->who, "x509", slice_str(conn->subject));
	zk_session_heard(c);
	client_serve(c);
	if (c->state == CLIENT_NEW && stream_input(&conn->stream).len > FRAME_MORE)
		client_close(c, "the client sent too much data before the handshake finished");
}

static void
on_drained(struct gate_conn *conn)
{
	client_serve(container_of(conn, struct client, conn));
}

/* Its bytes, with its length; 0: there is none to be answered. */
static size_t
next_frame(struct client *c, struct reader *ret)
{
	struct slice in = stream_input(&c->conn.stream);
	struct reader r;
	uint32_t len;

	reader_init(&r, in);
	len = (uint32_t)jute_int(&r);
	if (!reader_ok(&r))
		return 0;
	if (c->state == CLIENT_NEW && words_answer(c, slice_of(in.ptr, sizeof(len)))) {
		client_end(c);
		return 0;
	}
	if (len > (c->state == CLIENT_NEW ? FRAME_NEW : frame_max(c->zk))) {
		if (c->state != CLIENT_NEW)
			log_warn("zk: closing the connection of %s: its request of %" PRIu32
			    " bytes is too large (max_file is %" PRIu64 " bytes)", c->conn.address,
			    len, c->zk->status->max_file);
		client_close(c, "the client's request is too large");
		return 0;
	}
	reader_init(ret, reader_raw(&r, len));
	return reader_ok(&r) ? sizeof(len) + len : 0;
}

static bool
may_answer(const struct client *c, uint64_t now_ns)
{
	const struct copy_status *s = c->zk->status;

	/* What a deal has done is told in any case. */
	return c->first.phase == GATE_DEALT ||
	    (s->whole && (!s->adopts || s->health != DOORWAY_OK) &&
	    (c->state != CLIENT_SESSION || zk_session_is_sure(c, now_ns)));
}

static void
end_request(struct client *c)
{
	struct latency *l = &c->zk->latency;
	uint64_t took_ns = clock_now_ns() - c->began_ns;

	l->min_ns = l->n++ == 0 || took_ns < l->min_ns ? took_ns : l->min_ns;
	l->max_ns = took_ns > l->max_ns ? took_ns : l->max_ns;
	l->sum_ns += took_ns;
	gate_cancel(&c->first);
	c->began_ns = 0;
	c->n_received++;
	c->zk->n_received++;
}

void
client_serve(struct client *c)
{
	struct reader r;
	size_t len;

	c->waits = false;
	while (!c->ends && !c->conn.stream.closing && !gate_is_waiting(&c->first) &&
	    (c->first.phase == GATE_DEALT || stream_unsent(&c->conn.stream) < LIMIT_CLIENT_BUSY) &&
	    (len = next_frame(c, &r)) > 0) {
		uint64_t now = clock_now_ns();

		c->began_ns = c->began_ns != 0 ? c->began_ns : now;
		if (c->state == CLIENT_NEW && c->zk->status->lost) {
			client_close(c, "govfsd is unreachable");
		} else if (!may_answer(c, now) || (c->state == CLIENT_NEW ?
		    zk_session_connect(c, &r) : answer_request(c, &r)) == ZK_WAITS) {
			c->waits = !gate_is_waiting(&c->first);
			break;
		}
		stream_take(&c->conn.stream, len);
		end_request(c);
		ahead_advance(c);
	}
	if (c->first.ask.id != 0 && c->file != NULL && !c->closes && !c->ends &&
	    c->zk->status->whole && c->zk->status->health == DOORWAY_OK &&
	    stream_unsent(&c->conn.stream) < LIMIT_CLIENT_BUSY && (len = next_frame(c, &r)) > 0)
		ahead_send(c, len);
}

/* ---- what a request waits for ---- */

enum zk_error
client_barrier(struct client *c)
{
	gate_sync(&c->first);
	return ZK_WAITS;
}

void
client_send_deal(struct client *c, struct copy_ask *ask, const struct copy_ask *after,
    struct slice items)
{
	struct slice names = buf_slice(&c->who.names), scheme, user = SLICE_EMPTY;
	char name[LIMIT_USER], message[sizeof(c->conn.address) + 48];

	(void)acl_who_next(&names, &scheme, &user);
	snprintf(message, sizeof(message), "from %s, session 0x%" PRIx64, c->conn.address,
	    c->session);
	copy_deal(c->zk->copy, ask, after, slice_of(name, line_clean(user, name, sizeof(name))),
	    slice_str(message), items);
}

void
client_await_deal(struct client *c)
{
	c->asked_ns = clock_now_ns();
	c->began_ns = c->began_ns != 0 ? c->began_ns : c->asked_ns;
	buf_reuse(&c->results, FRAME_MORE);
}

enum zk_error
client_deal(struct client *c, struct slice items)
{
	if (gate_deal(&c->first)) {
		client_await_deal(c);
		client_send_deal(c, &c->first.ask, NULL, items);
	}
	return ZK_WAITS;
}

static void
on_dealt_key(struct copy_ask *ask, const struct copy_key *k)
{
	struct client *c = container_of(ask, struct client, first.ask);

	if (!znode_put_path(&c->results, k))
		jute_put_bytes(&c->results, SLICE_EMPTY);
	znode_put_stat(&c->results, k);
}

/* What the tree refuses for reasons of its own. */
static enum zk_error
refusal_of(struct client *c, int err, struct slice why)
{
	uint64_t now = clock_now_ns();

	if (err == 0)
		return ZK_OK;
	if (now - c->zk->refused_ns > NS_PER_S) {
		c->zk->refused_ns = now;
		log_warn("zk: rejected a request from %s: %s: %.*s", c->conn.address,
		    strerror(-err), (int)why.len, why.len > 0 ? (const char *)why.ptr : "");
	}
	switch (err) {
	case -EACCES:
	case -EPERM:
		return ZK_NO_AUTH;
	case -EOPNOTSUPP:
		return ZK_UNIMPLEMENTED;
	case -EEXIST:
		return ZK_NODE_EXISTS;
	case -ENOTEMPTY:
		return ZK_NOT_EMPTY;
	case -ENOTDIR:
		return ZK_NO_CHILDREN_FOR_EPHEMERALS;
	case -EFBIG:
	case -EINVAL: /* it fails its check */
	case -ENAMETOOLONG:
		return ZK_BAD_ARGUMENTS;
	default:
		return ZK_SYSTEM_ERROR;
	}
}

static void
on_resumed(struct gate_request *rq)
{
	struct client *c = container_of(rq, struct client, first);

	if (rq->phase != GATE_DEALT || rq->err != 0)
		ahead_forget(c);
	/* A lost connection is how a client is told that nobody knows. */
	if (rq->phase == GATE_FAILED) {
		client_close(c, "the request timed out or kept conflicting with other writes");
		return;
	}
	if (rq->phase == GATE_DEALT)
		c->refusal = refusal_of(c, rq->err, rq->why);
	client_serve(c);
}

void
client_restart(struct client *c)
{
	gate_cancel(&c->first);
	client_serve(c);
}

/* ---- requests ---- */

static enum zk_error
answer_sync(struct request *rq)
{
	struct slice path = jute_bytes(rq->r);

	jute_put_bytes(rq->out, path);
	if (slice_eq(path, slice_str(ZK_PROBE)))
		jute_put_long(rq->out, rq->client->zk->status->cluster);
	return rq->client->first.phase == GATE_FRESH ? client_barrier(rq->client) : ZK_OK;
}

/* Addresses and certificates need no word. */
static enum zk_error
answer_auth(struct request *rq)
{
	struct slice scheme, credentials;

	(void)jute_int(rq->r);
	scheme = jute_bytes(rq->r);
	credentials = jute_bytes(rq->r);
	if (slice_eq(scheme, slice_str("digest"))) {
		if (acl_who_add_digest(&rq->client->who, credentials))
			return ZK_OK;
		gate_limit(rq->client->zk->gate, "rejected a login from %s: the user name is "
		    "invalid, or the connection's logins exceed %d bytes", rq->client->conn.address,
		    LIMIT_CLIENT_NAMES);
	}
	return slice_eq(scheme, slice_str("ip")) ||
	    (slice_eq(scheme, slice_str("x509")) && rq->client->conn.tls != NULL) ? ZK_OK :
	    ZK_AUTH_FAILED;
}

static enum zk_error
answer_sasl(struct request *rq)
{
	struct client *c = rq->client;
	const char *why = zk_sasl_step(&c->login, jute_bytes(rq->r), &c->who, rq->out);
	char text[320];

	if (why == NULL)
		return ZK_OK;
	gate_limit(c->zk->gate, "the SASL login of %s failed: %.*s", c->conn.address,
	    (int)line_clean(slice_str(why), text, sizeof(text)), text);
	return ZK_AUTH_FAILED;
}

static enum zk_error
check_login(const struct request *rq)
{
	const struct client *c = rq->client;

	if (c->zk->gate->auth != CONF_AUTH_PASSWORD || c->login.has_succeeded ||
	    rq->op == OP_SASL || rq->op == OP_AUTH || rq->op == OP_PING ||
	    rq->op == OP_CLOSE_SESSION)
		return ZK_OK;
	gate_limit(c->zk->gate, "rejected %s: zookeeper_auth requires a SASL login",
	    c->conn.address);
	return ZK_LOGIN_REQUIRED;
}

static enum zk_error
answer_who(struct request *rq)
{
	const struct client *c = rq->client;
	struct slice names = buf_slice(&c->who.names), scheme, user;
	size_t at = rq->out->len;
	int32_t n = 1;

	jute_put_int(rq->out, 0);
	jute_put_bytes(rq->out, slice_str("ip"));
	jute_put_bytes(rq->out,
	    slice_of(c->conn.address, (size_t)(strrchr(c->conn.address, ':') - c->conn.address)));
	for (; acl_who_next(&names, &scheme, &user); n++) {
		jute_put_bytes(rq->out, scheme);
		jute_put_bytes(rq->out, user);
	}
	jute_set_int(rq->out, at, n);
	return ZK_OK;
}

static enum zk_error
carry_out(struct request *rq)
{
	bool writes = rq->client->state == CLIENT_SESSION;

	switch (rq->op) {
	case OP_PING:
		return ZK_OK;
	case OP_EXISTS:
	case OP_GET_DATA:
	case OP_GET_ACL:
	case OP_GET_CHILDREN:
	case OP_GET_CHILDREN2:
		return read_node(rq);
	case OP_MULTI_READ:
		return read_many(rq);
	case OP_COUNT_CHILDREN:
		return read_count(rq);
	case OP_GET_EPHEMERALS:
		return read_ephemerals(rq);
	case OP_CREATE:
	case OP_CREATE2:
	case OP_CREATE_CONTAINER:
	case OP_CREATE_TTL:
	case OP_DELETE:
	case OP_SET_DATA:
	case OP_SET_ACL:
	case OP_RAISE_STAT:
	case OP_CHECK:
	case OP_MULTI:
		return writes ? write_nodes(rq) : ZK_NOT_READ_ONLY;
	case OP_SYNC:
		return writes ? answer_sync(rq) : ZK_NOT_READ_ONLY;
	case OP_CLOSE_SESSION:
		return writes ? zk_session_close(rq) : ZK_OK;
	case OP_ADD_WATCH:
	case OP_CHECK_WATCHES:
	case OP_REMOVE_WATCHES:
		return watches_request(rq);
	case OP_AUTH:
		return answer_auth(rq);
	case OP_SASL:
		return answer_sasl(rq);
	case OP_WHO_AM_I:
		return answer_who(rq);
	case OP_RECONFIG:
		return ZK_RECONFIG_DISABLED;
	default:
		return ZK_UNIMPLEMENTED;
	}
}

/* Most requests begin with their path. */
static void
log_denial(const struct request *rq, struct reader body)
{
	struct slice names = buf_slice(&rq->client->who.names), scheme, user = SLICE_EMPTY;
	char shown_user[LIMIT_USER], shown_path[256];

	(void)acl_who_next(&names, &scheme, &user);
	gate_limit(rq->client->zk->gate, "a request from %s was refused: user %.*s, znode %.*s; "
	    "check the ACLs of the znode and its parent", rq->client->conn.address,
	    (int)line_show(user.len > 0 ? user : slice_str("anonymous"), shown_user,
		sizeof(shown_user)), shown_user,
	    (int)line_show(jute_bytes(&body), shown_path, sizeof(shown_path)), shown_path);
}

static enum zk_error
answer_request(struct client *c, struct reader *r)
{
	struct request rq = {.client = c, .r = r, .out = &c->conn.stream.out};
	int32_t xid = jute_int(r);
	struct reader body;
	enum zk_error err;
	bool again;
	size_t at;

	rq.op = jute_int(r);
	body = *r;
	again = rq.op == OP_SET_WATCHES || rq.op == OP_SET_WATCHES2;
	err = check_login(&rq);
	if (again && err == ZK_OK)
		err = watches_again(&rq); /* what was missed comes before the answer */
	at = client_begin_frame(c);
	jute_put_int(rq.out, xid);
	jute_put_long(rq.out, c->zk->status->rev);
	jute_put_int(rq.out, ZK_OK);
	if (!again && err == ZK_OK)
		err = carry_out(&rq);
	if (!reader_ok(r) && !gate_is_waiting(&c->first))
		err = ZK_MARSHALLING;
	if (err != ZK_OK && buf_error(rq.out) == 0)
		rq.out->len = at + (err == ZK_WAITS ? 0 : HEADER_BYTES);
	if (err == ZK_WAITS)
		return err;
	if (err == ZK_NO_AUTH && c->first.phase != GATE_DEALT)
		log_denial(&rq, body);
	jute_set_int(rq.out, at + AT_ERROR, err);
	client_end_frame(c, at);
	if (rq.op == OP_CLOSE_SESSION || err == ZK_AUTH_FAILED || err == ZK_MARSHALLING ||
	    err == ZK_LOGIN_REQUIRED)
		client_end(c);
	return err;
}
