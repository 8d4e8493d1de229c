/*
 * server.c: HTTP connections: version detection, the order of work, and timeouts.
 */
#include "config.h"

#include "httpd/httpd_internal.h"

#include <stdlib.h>
#include <utlist.h>

#include "base/log.h"

/* The start of HTTP/2's preface.  No HTTP/1.1 request starts like this. */
#define PREFACE "PRI "

static void
on_opened(struct gate_conn *base, void *conf)
{
	((struct httpd_conn *)base)->conf = conf;
}

static void
detect_version(struct httpd_conn *c)
{
	struct slice in = stream_input(&c->pub.base.stream);
	const struct httpd_framing *f = slice_begins(in, PREFACE) ? &httpd_http2 : &httpd_http1;

	if (in.len < strlen(PREFACE))
		return;
	if (f->open(c))
		c->framing = f;
	else
		gate_conn_close(&c->pub.base, "out of memory");
}

/* Runs each call that is ready now once.  A call stays on the list while it runs, so that its own
 * output does not make it ready again. */
static void
run_calls(struct httpd_conn *c)
{
	const struct httpd_call *last = c->ready != NULL ? c->ready->ready_prev : NULL;
	struct httpd_call *call = NULL;

	while (c->ready != NULL && call != last && !c->pub.base.stream.closing) {
		call = c->ready;
		httpd_call_run(call);
		DL_DELETE2(c->ready, call, ready_prev, ready_next);
		call->ready_prev = NULL;
		if (c->framing->send != NULL)
			c->framing->send(call);
	}
}

static void
on_input(struct gate_conn *base)
{
	struct httpd_conn *c = (struct httpd_conn *)base;

	if (c->framing == NULL)
		detect_version(c);
	if (c->framing == NULL)
		return;
	c->framing->parse(c);
	run_calls(c);
	gate_conn_flush_later(base);
}

static void
on_flush(struct gate_conn *base)
{
	struct httpd_conn *c = (struct httpd_conn *)base;

	c->is_serving = true;
	run_calls(c);
	c->framing->flush(c);
	c->is_serving = false;
	if (c->is_congested && c->unsent_bytes < LIMIT_HTTP_CONN_UNSENT) {
		c->is_congested = false;
		for (struct httpd_call *call = c->calls; call != NULL; call = call->next)
			httpd_call_ready(call);
	}
	if (c->ready != NULL)
		gate_conn_flush_later(base);
}

static void
on_tick(struct gate_conn *base)
{
	struct httpd_conn *c = (struct httpd_conn *)base;
	uint64_t now = uv_now(base->gate->loop);

	if (c->deadline_ms != 0 && now > c->deadline_ms)
		gate_conn_close(base, "the connection was idle for too long");
	else if (c->framing != NULL && c->framing->tick != NULL)
		c->framing->tick(c);
	for (struct httpd_call *call = c->calls;
	    call != NULL && (now - call->opened_ms) / 1000 >= LIMIT_HTTP_REQUEST_S;
	    call = call->next) {
		if (call->request == REQUEST_COMPLETE || httpd_is_over(call) ||
		    (call->pub.rpc != NULL && call->pub.rpc->client_streams))
			continue;
		gate_limit(base->gate, "rejected a request from %s: it was incomplete after %d s",
		    base->address, LIMIT_HTTP_REQUEST_S);
		if (call->pub.rpc != NULL)
			grpc_finish(&call->pub, GRPC_DEADLINE_EXCEEDED, "incomplete request");
		else
			httpd_refuse(call, 408, "The request did not arrive in time.\n");
	}
}

static void
on_closed(struct gate_conn *base)
{
	struct httpd_conn *c = (struct httpd_conn *)base;

	if (c->framing != NULL)
		c->framing->close(c);
	while (c->calls != NULL)
		httpd_call_free(c->calls);
	if (c->conf->closed != NULL)
		c->conf->closed(&c->pub, c->conf->arg);
}

bool
http_listen(struct gate *gate, const struct http_conf *conf)
{
	static const struct gate_service service = {
	    .conn_bytes = sizeof(struct httpd_conn),
	    .in_max = HTTPD_SOCKET_BYTES,
	    .out_max = LIMIT_HTTP_CONN_UNSENT,
	    .held_max = LIMIT_HTTP_CONN_BYTES,
	    .is_http = true,
	    .opened = on_opened,
	    .input = on_input,
	    .drained = gate_conn_flush_later,
	    .flush = on_flush,
	    .tick = on_tick,
	    .closed = on_closed,
	};
	struct http_conf *own = malloc(sizeof(*own));

	if (own == NULL)
		log_fatal("%s: out of memory", gate->name);
	*own = *conf;
	if (gate_listen(gate, conf->port_offset, &service, own))
		return true;
	free(own);
	return false;
}
