/*
 * api.c: fuzzes the routes, credentials and arguments of the HTTP API, up to the control request
 * that they become.  request.h describes the input, and control.c fuzzes the next step.
 * This file replaces upstream.c, and grants every request.
 */
#include "config.h"

#include <signal.h>

#include "base/log.h"
#include "tests/fuzz/request.h"
#include "web/router.c" /* NOLINT(bugprone-suspicious-include) */

/* No request reaches govfsd without credentials, and no write loses its condition. */
void
upstream_send(struct exchange *x, json_t *request, reply_fn *on_reply)
{
	json_t *reply = json_pack("{s:b, s:i, s:s, s:s, s:s, s:s, s:[]}", "ok", true, "rev", 7,
	    "node", "0000000000000009", "content", "a", "user", "a", "token", "gov_0", "entries");

	assert(x->route->is_public || json_is_string(json_object_get(x->credentials, "token")));
	if (x->route->start == start_file_write && request == x->request)
		assert(http_header(x->call, "if-match").ptr == NULL ||
		    gov_int(request, "if_rev") > 0);
	on_reply(x, reply);
	json_decref(reply);
}

void
upstream_cancel(struct exchange *x)
{
}

json_t *
upstream_no_reply(const struct exchange *x)
{
	return refusal_reply(REFUSAL_try_again, NULL);
}

/* A proxy may grant access by URL, so no argument may select another operation. */
static void
parse_request(struct http_call *call)
{
	struct exchange x = {.web = call->arg, .call = call, .captures = json_object()};

	if (find_route(&x) && arguments_parse(&x)) {
		assert(strcmp(gov_str(x.request, "request"), x.route->operation) == 0);
		if (x.route->slots == SLOTS_NONE)
			router_handle(call);
		else /* it would start a worker process or a stream */
			http_respond(call, 200, NULL, SLICE_EMPTY);
	}
	json_decref(x.captures);
	json_decref(x.request);
}

static void
start_server(struct sockaddr_in *ret)
{
	static const struct conf conf = {.connections_per_address = 16};
	static struct gate gate;
	static struct web web;
	socklen_t len = sizeof(*ret);

	(void)signal(SIGPIPE, SIG_IGN);
	log_set_level(LOG_LEVEL_ERROR);
	gate_init(&gate, uv_default_loop(), &conf, "fuzz", "127.0.0.1:0");
	gate.bound_fd = gate_bind(gate.address);
	assert(getsockname(gate.bound_fd, (struct sockaddr *)ret, &len) == 0);
	assert(http_listen(&gate, &(const struct http_conf){.max_request = 1 << 16,
	    .request = parse_request, .arg = &web}));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct sockaddr_in address;

	if (address.sin_port == 0)
		start_server(&address);
	request_send(&address, slice_of(data, size));
	return 0;
}
