/*
 * api.c: fuzzes the routes and arguments of the HTTP API, up to the control request that they
 * become.  request.h describes the input, and control.c fuzzes the next step.
 */
#include "config.h"

#include <signal.h>

#include "base/log.h"
#include "tests/fuzz/request.h"
#include "web/router.c" /* NOLINT(bugprone-suspicious-include) */

/* A proxy may grant access by URL, so no argument may select another operation. */
static void
parse_request(struct http_call *call)
{
	struct exchange x = {.web = call->arg, .call = call, .captures = json_object()};

	if (find_route(&x) && arguments_parse(&x)) {
		assert(strcmp(gov_str(x.request, "request"), x.route->operation) == 0);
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
