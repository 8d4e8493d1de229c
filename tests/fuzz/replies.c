/*
 * replies.c: fuzzes the replies of other servers: S3, an OTLP collector, an etcd or a ZooKeeper to
 * import, and the server of `gov --url`.
 */
#include "config.h"

#include <sys/socket.h>

#include <poll.h>
#include <setjmp.h>
#include <stdlib.h>

#include "bucket/bucket_internal.h"
#include "tests/fuzz/input.h"
#include "trace/span.h"
#include "vault/catalog.h"

/* A malformed response ends the import. */
static jmp_buf import_ended;
#define exit(code) longjmp(import_ended, code)
#include "govimport/etcd_source.c" /* NOLINT(bugprone-suspicious-include) */
#include "govimport/mirror.c" /* NOLINT(bugprone-suspicious-include) */
#include "govimport/remote.c" /* NOLINT(bugprone-suspicious-include) */
#undef exit

/* The input replaces libcurl, and a retry does not wait. */
#define transfer_start fake_transfer_start
#define remote_url_count fake_url_count
#define remote_url_name fake_url_name
#define poll(...) 0
#include "govcommon/remote_call.c" /* NOLINT(bugprone-suspicious-include) */

enum { REQUEST_ID = 7, N_URLS = 2 };

void
fake_transfer_start(struct remote_client *client, struct transfer *t)
{
	buf_init(&t->received, LIMIT_REMOTE_REPLY);
}

unsigned
fake_url_count(void)
{
	return N_URLS;
}

const char *
fake_url_name(unsigned url)
{
	return "input";
}

static void
parse_object_name(void *arg, const char *element, const char *text)
{
	struct object object;

	assert(!object_parse(text, &object) || object.after < object.index);
}

static void
read_s3(struct slice input)
{
	struct buf elements;

	buf_init(&elements, LIMIT_FILE_MAX);
	if (xml_flatten(input, &elements) == 0)
		assert(xml_read(buf_slice(&elements), parse_object_name, NULL));
	buf_fini(&elements);
	(void)xml_read(input, parse_object_name, NULL);
}

static void
read_etcd(struct slice input, bool has_events)
{
	struct etcd_batch batch = {.has_events = has_events, .rest = input};
	struct etcd_kv kv;

	if (setjmp(import_ended) != 0)
		return;
	while (etcd_batch_next(&batch, &kv))
		assert(kv.key.len + kv.value.len <= input.len);
}

static void
check_event(void *arg, struct slice path)
{
	const struct remote *r = arg;

	assert(path.len < r->in.len);
}

/* No child's name leads out of its parent. */
static void
read_znode(struct remote *r, struct node *ret)
{
	bool is_masked;

	if (setjmp(import_ended) != 0)
		return;
	greet_server(r);
	(void)remote_sync(r);
	(void)read_parts(r, "", true, ret);
	(void)is_open(ret, &is_masked);
	for (size_t i = 0; i < ret->n_children; i++)
		assert(ret->children[i][0] != '\0' && strchr(ret->children[i], '/') == NULL);
}

/* The input is all that the server sends in a session that reads one znode. */
static void
read_zookeeper(struct slice input)
{
	struct remote r = {.url = "input", .root = (char[]){"/a"}, .told = check_event};
	struct node node = {0};
	int fds[2];

	assert(socketpair(AF_UNIX, SOCK_STREAM, 0, fds) == 0);
	(void)send(fds[1], input.ptr, input.len, MSG_DONTWAIT);
	assert(shutdown(fds[1], SHUT_WR) == 0);
	r.fd = fds[0];
	r.arg = &r;
	buf_init(&r.out, LIMIT_FILE_MAX);
	buf_init(&r.in, UINT16_MAX); /* above any input's length */
	buf_init(&node.data, LIMIT_FILE_MAX);
	buf_init(&node.acl, LIMIT_FILE_MAX);
	read_znode(&r, &node);
	node_fini(&node);
	buf_fini(&r.in);
	buf_fini(&r.out);
	close(fds[0]);
	close(fds[1]);
}

/* Whatever the body is, the call ends, and the command gets only objects with its request's ID. */
static void
read_url(struct slice body, const char *operation, long status)
{
	struct remote_call *c = remote_call_begin(NULL,
	    json_pack("{s:s, s:i}", "request", operation, "request_id", REQUEST_ID), false);
	struct slice rest;
	struct buf lines;

	buf_init(&lines, SIZE_MAX);
	for (unsigned n_tries = 0; c->state == CALL_WAITING; n_tries++) {
		assert(n_tries < 2 * (N_URLS + 1));
		c->transfer.status = status;
		c->transfer.state = TRANSFER_COMPLETE;
		buf_raw(&c->transfer.received, body.ptr, body.len);
		(void)remote_call_advance(c, &lines);
	}
	rest = buf_slice(&lines);
	do {
		const struct slice text = input_field(&rest, '\n');
		json_t *line = json_loadb(text.ptr, text.len, 0, NULL);

		assert(gov_int(line, "request_id") == REQUEST_ID);
		json_decref(line);
	} while (rest.len > 0 && !is_call(c, "content-inline")); /* raw bytes follow its line */
	buf_fini(&lines);
	remote_call_free(c);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice input = slice_of(data, size);
	char reason[32] = "";

	read_s3(input);
	read_etcd(input, false);
	read_etcd(input, true);
	read_zookeeper(input);
	read_url(input, "content", 200);
	read_url(input, "feed", 200);
	read_url(input, "put", 503);
	(void)span_decode_response(input, reason, sizeof(reason));
	assert(strlen(reason) < sizeof(reason));
	return 0;
}
