/*
 * etcd_source.c: see etcd_source.h.  The field numbers are those of etcd's rpc.proto.
 */
#include "config.h"

#include "govimport/etcd_source.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/line.h"
#include "base/protobuf.h"
#include "govcommon/govcommon.h"

#define REQUEST_S 120L

enum { RESPONSE_HEADER = 1, HEADER_REVISION = 3 };
enum { LOGIN_NAME = 1, LOGIN_PASSWORD, LOGIN_TOKEN = 2 };
enum { RANGE_KEY = 1, RANGE_END, RANGE_LIMIT, RANGE_REVISION, RANGE_COUNT_ONLY = 9,
	RANGE_MIN_MODIFIED };
enum { PAGE_KVS = 2, PAGE_MORE, PAGE_COUNT };
enum { KV_KEY = 1, KV_CREATED, KV_MODIFIED, KV_VERSION, KV_VALUE, KV_LEASE };
enum { LEASE_ID = 1, LEASE_GRANTED_TTL = 4 };
enum { WATCH_CREATE = 1, WATCH_START_REVISION = 3 };
enum { WATCH_CANCELED = 4, WATCH_CANCEL_REASON = 6, WATCH_EVENTS = 11 };
enum { EVENT_IS_DELETE = 1, EVENT_KV };

static bool
next_field(struct slice *message, struct proto_field *ret)
{
	if (message->len == 0)
		return false;
	if (!proto_next(message, ret))
		exit(gov_fail("cannot decode etcd's response"));
	return true;
}

/* An absent field is zero and empty. */
static struct proto_field
find_field(struct slice message, unsigned id)
{
	struct proto_field field;

	while (next_field(&message, &field)) {
		if (field.id == id)
			return field;
	}
	return (struct proto_field){0};
}

static int64_t
find_number(struct slice message, unsigned id)
{
	return (int64_t)find_field(message, id).number;
}

static void __attribute__((noreturn))
fail_refused(const struct etcd_source *s, const struct grpc_client *client)
{
	exit(gov_fail("etcd at %s refused the request: %s", s->target.base,
	    grpc_client_error(client)));
}

static int
call_server(struct grpc_client *client, const char *method, const struct buf *request,
    struct slice *ret)
{
	if (buf_error(request) != 0)
		exit(gov_fail("out of memory"));
	grpc_client_begin(client, method, buf_slice(request), REQUEST_S);
	return grpc_client_finish(client, ret);
}

static void
log_in_to_source(struct etcd_source *s)
{
	struct buf request = {.max = SIZE_MAX};
	struct slice response = SLICE_EMPTY, token;

	s->target.token[0] = '\0';
	proto_bytes(&request, LOGIN_NAME, slice_str(s->user));
	proto_bytes(&request, LOGIN_PASSWORD, slice_str(s->password));
	if (call_server(s->queries, "/etcdserverpb.Auth/Authenticate", &request, &response) != 0)
		fail_refused(s, s->queries);
	token = find_field(response, LOGIN_TOKEN).bytes;
	if (token.len >= sizeof(s->target.token) || !line_valid(token))
		exit(gov_fail("etcd at %s sent an invalid token", s->target.base));
	s->target.token[slice_copy(s->target.token, token).len] = '\0';
	buf_fini(&request);
}

/* Frees the request. */
static bool
call_source(struct etcd_source *s, struct grpc_client *client, const char *method,
    struct buf *request, struct slice *ret)
{
	int status = call_server(client, method, request, ret);

	if (status == GRPC_CLIENT_UNAUTHENTICATED && s->user != NULL) { /* the token has expired */
		log_in_to_source(s);
		status = call_server(client, method, request, ret);
	}
	buf_fini(request);
	return status == GRPC_CLIENT_OK;
}

static bool
parse_source_url(struct etcd_source *s, const char *url)
{
	const bool is_tls = slice_begins(slice_str(url), "etcds://");
	const char *host, *colon;
	size_t len;

	if (!is_tls && !slice_begins(slice_str(url), "etcd://"))
		return false;
	host = strchr(url, '/') + 2;
	len = strcspn(host, "/");
	if (len == 0 || strcspn(host, "@?#, ") < len)
		return false;
	s->prefix = host + len;
	colon = host[len - 1] == ']' ? NULL : memchr(host, ':', len);
	return (size_t)snprintf(s->target.base, sizeof(s->target.base), "http%s://%.*s%s",
	    is_tls ? "s" : "", (int)len, host, colon != NULL ? "" : ":2379") <
	    sizeof(s->target.base);
}

bool
etcd_source_open(struct etcd_source *s, const char *url)
{
	if (!parse_source_url(s, url))
		return false;
	s->pages = grpc_client_open(&s->target);
	s->queries = grpc_client_open(&s->target);
	if (s->user != NULL)
		log_in_to_source(s);
	return true;
}

void
etcd_source_close(struct etcd_source *s)
{
	grpc_client_close(s->pages);
	grpc_client_close(s->queries);
	grpc_client_close(s->watch);
}

/* Ranges and watches start with the same two fields.  A single NUL stands for no limit. */
static void
put_span(const struct etcd_source *s, struct slice from, struct buf *request)
{
	struct buf end = {.max = SIZE_MAX};

	if (from.len == 0)
		from = slice_str(s->prefix);
	buf_raw(&end, s->prefix, strlen(s->prefix));
	if (buf_error(&end) != 0)
		exit(gov_fail("out of memory"));
	while (end.len > 0 && ++end.ptr[end.len - 1] == 0)
		end.len--;
	proto_bytes(request, RANGE_KEY, from.len > 0 ? from : slice_of("", 1));
	proto_bytes(request, RANGE_END, end.len > 0 ? buf_slice(&end) : slice_of("", 1));
	buf_fini(&end);
}

static int64_t
find_revision(struct slice response)
{
	return find_number(find_field(response, RESPONSE_HEADER).bytes, HEADER_REVISION);
}

struct etcd_batch
etcd_source_page(struct etcd_source *s, const struct etcd_page_request *page)
{
	struct buf request = {.max = SIZE_MAX};
	struct slice response = SLICE_EMPTY;

	put_span(s, page->from, &request);
	proto_number(&request, RANGE_LIMIT, page->limit);
	proto_number(&request, RANGE_REVISION, page->revision);
	if (page->modified_after > 0)
		proto_number(&request, RANGE_MIN_MODIFIED, page->modified_after + 1);
	if (!call_source(s, s->pages, "/etcdserverpb.KV/Range", &request, &response))
		fail_refused(s, s->pages);
	return (struct etcd_batch){.revision = find_revision(response), .rest = response,
	    .count = find_number(response, PAGE_COUNT),
	    .has_more = find_number(response, PAGE_MORE) != 0};
}

int64_t
etcd_source_lease_s(struct etcd_source *s, int64_t lease)
{
	struct buf request = {.max = SIZE_MAX};
	struct slice response = SLICE_EMPTY;

	proto_number(&request, LEASE_ID, lease);
	if (!call_source(s, s->queries, "/etcdserverpb.Lease/LeaseTimeToLive", &request, &response))
		fail_refused(s, s->queries);
	return find_number(response, LEASE_GRANTED_TTL);
}

int64_t
etcd_source_count(struct etcd_source *s, struct slice key, struct slice end)
{
	struct buf request = {.max = SIZE_MAX};
	struct slice response = SLICE_EMPTY;

	proto_bytes(&request, RANGE_KEY, key);
	proto_bytes(&request, RANGE_END, end);
	proto_number(&request, RANGE_COUNT_ONLY, true);
	if (!call_source(s, s->queries, "/etcdserverpb.KV/Range", &request, &response))
		return -1;
	return find_number(response, PAGE_COUNT);
}

void
etcd_source_watch(struct etcd_source *s, int64_t revision)
{
	struct buf create = {.max = SIZE_MAX}, request = {.max = SIZE_MAX};

	put_span(s, SLICE_EMPTY, &create);
	proto_number(&create, WATCH_START_REVISION, revision);
	proto_bytes(&request, WATCH_CREATE, buf_slice(&create));
	if (buf_error(&create) != 0 || buf_error(&request) != 0)
		exit(gov_fail("out of memory"));
	if (s->user != NULL) /* the token may have expired during the copy */
		log_in_to_source(s);
	s->watch = grpc_client_open(&s->target);
	grpc_client_begin(s->watch, "/etcdserverpb.Watch/Watch", buf_slice(&request), 0);
	buf_fini(&create);
	buf_fini(&request);
}

static void __attribute__((noreturn))
fail_watch(const struct etcd_source *s, struct slice why)
{
	char text[256];

	exit(gov_fail("etcd at %s ended the watch: %.*s; run the same command again",
	    s->target.base, (int)line_clean(why.len > 0 ? why : slice_str("it was compacted"), text,
	    sizeof(text)), text));
}

bool
etcd_source_events(struct etcd_source *s, int wait_ms, struct etcd_batch *ret)
{
	struct slice response = SLICE_EMPTY;
	enum grpc_progress progress = grpc_client_next(s->watch, wait_ms, &response);

	if (progress == GRPC_CLIENT_ENDED)
		fail_watch(s, slice_str(grpc_client_error(s->watch)));
	if (find_number(response, WATCH_CANCELED) != 0)
		fail_watch(s, find_field(response, WATCH_CANCEL_REASON).bytes);
	*ret = (struct etcd_batch){.revision = find_revision(response), .rest = response,
	    .has_events = true};
	return progress == GRPC_CLIENT_MESSAGE;
}

struct etcd_kv
etcd_kv_decode(struct slice kv)
{
	return (struct etcd_kv){.encoded = kv, .key = find_field(kv, KV_KEY).bytes,
	    .value = find_field(kv, KV_VALUE).bytes, .created = find_number(kv, KV_CREATED),
	    .modified = find_number(kv, KV_MODIFIED), .version = find_number(kv, KV_VERSION),
	    .lease = find_number(kv, KV_LEASE)};
}

bool
etcd_batch_next(struct etcd_batch *batch, struct etcd_kv *ret)
{
	struct proto_field field;

	while (next_field(&batch->rest, &field)) {
		if (field.id != (batch->has_events ? (unsigned)WATCH_EVENTS : (unsigned)PAGE_KVS))
			continue;
		*ret = etcd_kv_decode(batch->has_events ? find_field(field.bytes, EVENT_KV).bytes :
		    field.bytes);
		ret->is_deleted = batch->has_events && find_number(field.bytes, EVENT_IS_DELETE);
		return true;
	}
	return false;
}
