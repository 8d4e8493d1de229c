/*
 * upstream.c: the persistent connections to govfsd.
 *
 * govfsd stops reading a connection that has a large request, or several queries, in progress.
 * Each client therefore borrows one connection for its reads and one for its writes, so that it
 * can delay only itself.  Watches, logins and health checks have connections of their own.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/container.h"
#include "base/log.h"
#include "govcommon/connection.h"
#include "web/exchange.h"

/* govfsd admits LIMIT_CTL_CLIENTS / 2 connections of all unprivileged processes together. */
enum { N_CLIENT_LANES = 16 };
enum { LANE_WATCHES = N_CLIENT_LANES, LANE_LOGINS, LANE_HEALTH, N_LANES };
enum { MAX_TRIES = 3 };

struct lane {
	struct gov_connection connection;
	uv_poll_t *poll;	  /* NULL while disconnected */
	struct exchange *waiting; /* by request ID */
	/* The rest matters only for the lanes that clients borrow. */
	json_t *borrower;      /* the credentials of the last client to find the lane idle */
	bool is_for_reads;     /* of that client */
	unsigned n_unanswered; /* includes cancelled requests, on which govfsd still works */
	uint64_t progress_ms;  /* when the lane was borrowed, or last got a reply */
};

static struct lane lanes[N_LANES];

static void on_ready(uv_poll_t *, int status, int events);
static bool relay_list(struct gov_connection *, char *line, size_t len);

static bool
is_operation(const json_t *request, const char *name)
{
	return strcmp(gov_str(request, "request"), name) == 0;
}

/* If all lanes are borrowed, the client shares the one that is least likely to be stalled. */
static struct lane *
borrow_lane(const struct exchange *x)
{
	const bool reads = exchange_only_reads(x);
	struct lane *idle = NULL, *liveliest = lanes;

	for (struct lane *lane = lanes; lane < lanes + N_CLIENT_LANES; lane++) {
		if (lane->n_unanswered == 0)
			idle = idle != NULL ? idle : lane;
		else if (lane->is_for_reads == reads && json_equal(lane->borrower, x->credentials))
			return lane;
		else if (lane->progress_ms > liveliest->progress_ms)
			liveliest = lane;
	}
	if (idle == NULL)
		return liveliest;
	json_decref(idle->borrower);
	idle->borrower = json_incref(x->credentials);
	idle->is_for_reads = reads;
	idle->progress_ms = uv_now(uv_default_loop());
	return idle;
}

static struct lane *
choose_lane(const struct exchange *x)
{
	if (is_operation(x->sent, "login"))
		return &lanes[LANE_LOGINS];
	if (x->route->slots == SLOTS_WATCH && !is_operation(x->sent, "whoami"))
		return &lanes[LANE_WATCHES];
	if (x->route->is_public)
		return &lanes[LANE_HEALTH];
	return borrow_lane(x);
}

/* Returns the request's ID or -errno. */
static json_int_t
send_on_lane(struct lane *lane, json_t *request)
{
	struct gov_connection *c = &lane->connection;
	json_int_t id;

	/* Without a token, a request runs as this process, which a rootless govfsd fully trusts. */
	assert(json_is_string(json_object_get(request, "token")) ||
	    is_operation(request, "login") || is_operation(request, "status") ||
	    is_operation(request, "metrics") || is_operation(request, "cancel"));
	if (c->control == NULL)
		gov_connection_init(c, WEB_CONTROL);
	c->takes_line = relay_list;
	id = gov_connection_send(c, request);
	if (c->fd >= 0 && lane->poll == NULL) {
		lane->poll = malloc(sizeof(*lane->poll));
		if (lane->poll == NULL || uv_poll_init(uv_default_loop(), lane->poll, c->fd) != 0)
			log_fatal("web: out of memory");
		lane->poll->data = lane;
		uv_poll_start(lane->poll, UV_READABLE, on_ready);
	}
	if (c->fd >= 0 && (gov_connection_events(c) & POLLOUT) != 0)
		uv_poll_start(lane->poll, UV_READABLE | UV_WRITABLE, on_ready);
	return id;
}

static void
deliver(struct exchange *x, json_t *reply /* takes */)
{
	x->on_reply(x, reply);
	json_decref(reply);
}

static json_t *
unavailable(void)
{
	return refusal_reply(REFUSAL_try_again, "govfsd on this host is not responding; use "
	    "another host, or check 'systemctl status govfs'");
}

json_t *
upstream_no_reply(const struct exchange *x)
{
	if (exchange_only_reads(x) || x->route->is_public || is_operation(x->sent, "whoami"))
		return unavailable();
	return refusal_reply(REFUSAL_outcome_unknown, "govfsd did not reply, so the change may or "
	    "may not have been made; check before retrying");
}

static void
transmit(struct exchange *x)
{
	struct lane *lane = choose_lane(x);
	json_t *request = json_copy(x->sent);

	json_object_update(request, x->credentials);
	x->n_tries++;
	x->id = send_on_lane(lane, request);
	json_decref(request);
	if (x->id == -EMSGSIZE) {
		deliver(x, refusal_reply(REFUSAL_request_too_large, NULL));
	} else if (x->id < 0) {
		deliver(x, x->id == -ENOBUFS ? refusal_reply(REFUSAL_try_again, NULL) :
		    unavailable());
	} else {
		x->lane = lane;
		lane->n_unanswered++;
		HASH_ADD(hh, lane->waiting, id, sizeof(x->id), x);
	}
}

void
upstream_send(struct exchange *x, json_t *request, reply_fn *on_reply)
{
	assert(x->lane == NULL);
	json_incref(request);
	json_decref(x->sent);
	x->sent = request;
	x->on_reply = on_reply;
	x->n_tries = 0;
	transmit(x);
}

static void
stop_waiting(struct exchange *x)
{
	HASH_DELETE(hh, x->lane->waiting, x);
	x->lane = NULL;
}

static void
cancel_watch(json_int_t id)
{
	json_t *request = json_pack("{s:s, s:I}", "request", "cancel", "watch", id);

	(void)send_on_lane(&lanes[LANE_WATCHES], request);
	json_decref(request);
}

void
upstream_cancel(struct exchange *x)
{
	if (x->lane == &lanes[LANE_WATCHES])
		cancel_watch(x->id);
	if (x->lane != NULL)
		stop_waiting(x);
}

static void
count_reply(struct lane *lane)
{
	if (lane->n_unanswered > 0)
		lane->n_unanswered--;
	lane->progress_ms = uv_now(uv_default_loop());
}

/* Both routes of "list" return govfsd's reply without its ID, which ctl_send() puts first.
 * Parsing the rest and printing it again would cost more than the listing itself. */
static bool
relay_list(struct gov_connection *c, char *line, size_t len)
{
	struct lane *lane = container_of(c, struct lane, connection);
	char head[48] = "", digits[20];
	int brace = 0, end = 0;
	struct exchange *x;
	json_int_t id;

	memcpy(head, line, len < sizeof(head) ? len : sizeof(head) - 1);
	if (sscanf(head, "{\"request_id\":%19[0-9]%n,\"ok\":true%n", digits, &brace, &end) != 1)
		return false;
	id = strtoll(digits, NULL, 10);
	HASH_FIND(hh, lane->waiting, &id, sizeof(id), x);
	if (end == 0 || x == NULL || !is_operation(x->sent, "list"))
		return false;
	assert(x->route->respond == NULL);
	count_reply(lane);
	stop_waiting(x);
	line[brace] = '{';
	http_respond(x->call, 200, "application/json", slice_of(line + brace, len - (size_t)brace));
	return true;
}

static void
dispatch_line(struct lane *lane, json_t *line /* takes */)
{
	const json_int_t id = gov_int(line, "request_id");
	const json_t *ok = json_object_get(line, "ok");
	const bool continues = lane == &lanes[LANE_WATCHES] && !json_is_false(ok);
	struct exchange *x;

	count_reply(lane);
	HASH_FIND(hh, lane->waiting, &id, sizeof(id), x);
	if (x == NULL) {
		/* The first cancellation may have overtaken a watch that was still starting. */
		if (continues && ok != NULL && json_object_get(line, "rev") != NULL)
			cancel_watch(id);
		json_decref(line);
		return;
	}
	if (!continues)
		stop_waiting(x);
	x->n_tries = 0;
	json_object_del(line, "request_id");
	deliver(x, line);
}

static void
free_handle(uv_handle_t *handle)
{
	free(handle);
}

/* -ERESTART promises that no unanswered request had any effect. */
static void
reset_lane(struct lane *lane, int err)
{
	struct exchange *x = lane->waiting, *next;

	HASH_CLEAR(hh, lane->waiting);
	uv_close((uv_handle_t *)lane->poll, free_handle);
	lane->poll = NULL;
	lane->n_unanswered = 0;
	gov_connection_close(&lane->connection);
	for (; x != NULL; x = next) {
		next = x->hh.next;
		x->lane = NULL;
		if (x->n_tries < MAX_TRIES && (err == -ERESTART || exchange_only_reads(x)))
			transmit(x);
		else
			deliver(x, err == -ERESTART ? unavailable() : upstream_no_reply(x));
	}
}

static void
on_ready(uv_poll_t *poll, int status, int events)
{
	struct lane *lane = poll->data;
	json_t *line;
	int got;

	while ((got = gov_connection_receive(&lane->connection, &line)) == 1)
		dispatch_line(lane, line);
	if (got < 0 || status < 0)
		reset_lane(lane, got);
	else if ((events & UV_WRITABLE) && !(gov_connection_events(&lane->connection) & POLLOUT))
		uv_poll_start(poll, UV_READABLE, on_ready);
}
