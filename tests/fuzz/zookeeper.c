/*
 * zookeeper.c: fuzzes the ZooKeeper gateway's requests.
 *
 * The gateway runs in this process, and follows the govfsd whose state directory is GOV_STATE.  An
 * input is one connection: frames, each after its length (u16).  The first is the connect request.
 */
#include "config.h"

#include <sys/socket.h>

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "zk/zk_internal.h"

/* The gateway lets some requests wait, for example those of a client that is ahead of it. */
#define PATIENCE_NS (200 * NS_PER_MS)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct gate gate;
static struct sockaddr_in address;

static void
start_gateway(void)
{
	static struct conf conf;
	const char *state = getenv("GOV_STATE");
	socklen_t len = sizeof(address);
	char why[256];

	(void)signal(SIGPIPE, SIG_IGN);
	log_set_level(LOG_LEVEL_ERROR);
	assert(state != NULL && chdir(state) == 0);
	assert(conf_load("../govfs.conf", &conf, why, sizeof(why)) == 0);
	assert(chdir(DOORWAY_OUTSIDE "/" DOORWAY_INSIDE) == 0);
	gate_init(&gate, uv_default_loop(), &conf, ZK_SPACE, "127.0.0.1:0");
	gate.bound_fd = gate_bind(gate.address);
	assert(getsockname(gate.bound_fd, (struct sockaddr *)&address, &len) == 0);
	assert(zk_open(&gate));
	while (!gate.status->whole)
		uv_run(gate.loop, UV_RUN_ONCE);
}

static void
run_until_closed(int client)
{
	const uint64_t deadline_ns = clock_now_ns() + PATIENCE_NS;
	char output[65536];

	while (clock_now_ns() < deadline_ns) {
		const ssize_t n = recv(client, output, sizeof(output), MSG_DONTWAIT);

		if (n == 0 || (n < 0 && errno != EAGAIN))
			return;
		if (n < 0)
			uv_run(gate.loop, UV_RUN_ONCE);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct linger reset = {1, 0}; /* leaves no port in TIME_WAIT */
	const int client = socket(AF_INET, SOCK_STREAM, 0);
	struct reader r;
	struct buf frames;

	if (gate.loop == NULL)
		start_gateway();
	buf_init(&frames, LIMIT_FILE_MAX);
	for (reader_init(&r, slice_of(data, size)); reader_ok(&r) && reader_left(&r) > 0;)
		jute_put_bytes(&frames, reader_slice16(&r, UINT16_MAX));
	jute_put_int(&frames, 2 * sizeof(int32_t));
	jute_put_int(&frames, 1);
	jute_put_int(&frames, OP_CLOSE_SESSION);
	assert(setsockopt(client, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset)) == 0);
	assert(connect(client, (struct sockaddr *)&address, sizeof(address)) == 0);
	(void)send(client, frames.ptr, frames.len, MSG_DONTWAIT);
	run_until_closed(client);
	close(client);
	buf_fini(&frames);
	return 0;
}
