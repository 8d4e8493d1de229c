/*
 * output.c: responses and errors, in gRPC or JSON.
 */
#include "config.h"

#include "etcd/call.h"

#include <utlist.h>

#include "base/json.h"
#include "etcd/alloc.h"
#include "etcd/metrics.h"
#include "etcd/proto_json.h"

#define JSON_TYPE "application/json"

enum { PIECE_BYTES = 64 << 10 };
enum { RESPONSE_HEADER = 1 };
enum { HEADER_CLUSTER = 1, HEADER_MEMBER, HEADER_REVISION, HEADER_TERM };

struct queued_reply {
	struct reply reply;
	bool has_begun; /* its length was sent */
	struct queued_reply *prev, *next;
};

static const struct {
	enum grpc_status status;
	const char *text;
} errors[] = {
    [ETCD_OK] = {GRPC_OK, NULL},
#define ERROR(name, status, text) [ETCD_##name] = {GRPC_##status, text},
#include "etcd/errors.def"
#undef ERROR
};

static const unsigned http_statuses[] = {
    [GRPC_OK] = 200,
    [GRPC_UNKNOWN] = 500,
    [GRPC_INVALID_ARGUMENT] = 400,
    [GRPC_NOT_FOUND] = 404,
    [GRPC_PERMISSION_DENIED] = 403,
    [GRPC_RESOURCE_EXHAUSTED] = 429,
    [GRPC_FAILED_PRECONDITION] = 400,
    [GRPC_OUT_OF_RANGE] = 400,
    [GRPC_UNIMPLEMENTED] = 501,
    [GRPC_UNAVAILABLE] = 503,
    [GRPC_UNAUTHENTICATED] = 401,
};

void
call_header(const struct call *c, int64_t rev, struct reply *r)
{
	const struct copy_status *status = c->etcd->gate->status;
	struct reply_mark mark = reply_begin(r, RESPONSE_HEADER);

	proto_number(&r->bytes, HEADER_CLUSTER, (int64_t)status->cluster);
	proto_number(&r->bytes, HEADER_MEMBER, (int64_t)status->host);
	proto_number(&r->bytes, HEADER_REVISION, rev);
	proto_number(&r->bytes, HEADER_TERM, (int64_t)status->term);
	reply_end(r, mark);
}

/* Clients expect each response of a stream in one chunk that ends with a newline. */
static void
write_json(struct call *c, unsigned status, struct buf *text)
{
	buf_u8(text, '\n');
	if (buf_error(text) != 0) {
		http_abort(c->http);
	} else if (!c->method->streams) {
		http_respond(c->http, status, JSON_TYPE, buf_slice(text));
	} else {
		if (!c->has_responded)
			http_begin(c->http, status, JSON_TYPE);
		http_write(c->http, buf_slice(text));
	}
	c->has_responded = true;
}

static void
send_json(struct call *c, struct reply *r)
{
	struct buf bytes, text;

	buf_init(&bytes, LIMIT_ETCD_JSON_RESPONSE);
	buf_init(&text, LIMIT_ETCD_JSON_RESPONSE);
	if (c->method->streams)
		buf_printf(&text, "{\"result\":");
	if (buf_reserve(&bytes, reply_size(r)) && reply_read(r, &bytes, bytes.max))
		proto_to_json(c->method->response, buf_slice(&bytes), &text);
	if (c->method->streams)
		buf_u8(&text, '}');
	if (buf_error(&bytes) != 0 || buf_error(&text) != 0)
		call_finish(c, ETCD_RESPONSE_TOO_LARGE);
	else
		write_json(c, 200, &text);
	buf_fini(&bytes);
	buf_fini(&text);
}

static void
send_json_error(struct call *c)
{
	const char *message = errors[c->error].text;
	int code = (int)errors[c->error].status;
	char space[512];
	struct buf text = {.ptr = (uint8_t *)space, .cap = sizeof(space), .max = sizeof(space)};
	json_t *error = c->method->streams ?
	    json_pack("{s:{s:i,s:i,s:s}}", "error", "grpc_code", code, "http_code",
		(int)http_statuses[code], "message", message) :
	    json_pack("{s:s,s:i,s:s}", "error", message, "code", code, "message", message);

	text.len = json_dumpb(error, space, sizeof(space), JSON_COMPACT);
	write_json(c, http_statuses[code], &text);
	json_decref(error);
}

static void
send_status(struct call *c)
{
	if (c->http->rpc != NULL) {
		grpc_finish(c->http, errors[c->error].status, errors[c->error].text);
		return;
	}
	if (c->error != ETCD_OK)
		send_json_error(c);
	if (c->method->streams)
		http_finish(c->http);
}

static void
dequeue(struct call *c)
{
	struct queued_reply *q = c->queue;

	DL_DELETE(c->queue, q);
	call_charge(c, -(ssize_t)reply_memory(&q->reply));
	reply_fini(&q->reply);
	free(q);
}

void
call_drain(struct call *c)
{
	uint8_t space[PIECE_BYTES];

	while (c->queue != NULL && http_is_writable(c->http)) {
		struct buf piece = {.ptr = space, .cap = sizeof(space), .max = sizeof(space)};

		if (!c->queue->has_begun)
			grpc_begin_message(c->http, reply_size(&c->queue->reply));
		c->queue->has_begun = true;
		c->stalled_s = 0;
		if (reply_read(&c->queue->reply, &piece, sizeof(space)))
			dequeue(c);
		http_write(c->http, buf_slice(&piece));
		if (c->queue == NULL && c->is_finished)
			send_status(c);
	}
}

/* Leaves the reply empty if it has to wait. */
static void
send_grpc(struct call *c, struct reply *r)
{
	size_t size = reply_size(r);
	struct queued_reply *q;

	if (c->queue == NULL && size <= PIECE_BYTES) {
		struct buf message = {.ptr = grpc_reserve(c->http, size), .cap = size, .max = size};

		if (message.ptr != NULL)
			(void)reply_read(r, &message, size);
		return;
	}
	q = etcd_alloc(sizeof(*q));
	q->reply = *r;
	reply_init(r);
	DL_APPEND(c->queue, q);
	call_charge(c, (ssize_t)reply_memory(&q->reply));
	call_drain(c);
}

void
call_send(struct call *c, struct reply *r)
{
	if (reply_overflowed(r))
		call_finish(c, ETCD_RESPONSE_TOO_LARGE);
	if (!c->is_finished)
		(c->http->rpc != NULL ? send_grpc : send_json)(c, r);
	reply_fini(r);
	if (!c->method->streams)
		call_finish(c, ETCD_OK);
}

void
call_respond(struct call *c, int64_t rev, const ProtobufCMessage *message)
{
	uint8_t *to = NULL;
	struct reply r;

	reply_init(&r);
	call_header(c, rev, &r);
	if (message != NULL)
		to = buf_grow(&r.bytes, protobuf_c_message_get_packed_size(message));
	if (to != NULL)
		(void)protobuf_c_message_pack(message, to);
	call_send(c, &r);
}

void
call_acknowledge(struct call *c, int64_t rev)
{
	call_respond(c, rev != 0 ? rev : etcd_revision(c->etcd), NULL);
}

void
call_finish(struct call *c, enum etcd_error error)
{
	if (c->is_finished)
		return;
	c->is_finished = true;
	c->error = error;
	c->etcd->n_failures += error != ETCD_OK;
	etcd_count_call(c, errors[error].status);
	if (c->queue == NULL)
		send_status(c);
}

bool
call_is_writable(struct call *c)
{
	return !c->is_finished && c->queue == NULL && http_is_writable(c->http);
}

void
call_discard_output(struct call *c)
{
	c->is_finished = true;
	while (c->queue != NULL)
		dequeue(c);
}
