/*
 * routes.c: fuzzes the HTTP routes of the Apollo, etcd and Nacos gateways.
 *
 * The gateways run in this process, and follow the govfsd whose state directory is GOV_STATE.  The
 * first byte selects a gateway, and request.h describes the rest of the input.
 */
#include "config.h"

#include <arpa/inet.h>
#include <signal.h>
#include <stdio.h>

#include "apollo/apollo.h"
#include "base/log.h"
#include "etcd/etcd.h"
#include "gate/conn.h"
#include "nacos/nacos.h"
#include "tests/fuzz/request.h"

/* Nacos needs a second port at a fixed distance, so the kernel cannot choose these. */
enum { FIRST_PORT = 12000, N_GATEWAYS = 3 };

static struct gateway {
	const char *space;
	bool (*open)(struct gate *);
	char text[32];
	struct sockaddr_in address;
	struct gate gate;
} gateways[N_GATEWAYS] = {{"apollo", apollo_open}, {"etcd", etcd_open}, {"nacos", nacos_open}};

static void
start_gateways(void)
{
	static struct conf conf;
	const char *state = getenv("GOV_STATE");
	char why[256];

	(void)signal(SIGPIPE, SIG_IGN);
	log_set_level(LOG_LEVEL_ERROR);
	assert(state != NULL && chdir(state) == 0);
	assert(conf_load("../govfs.conf", &conf, why, sizeof(why)) == 0);
	assert(chdir(DOORWAY_OUTSIDE "/" DOORWAY_INSIDE) == 0);
	for (int i = 0; i < N_GATEWAYS; i++) {
		struct gateway *g = &gateways[i];

		(void)snprintf(g->text, sizeof(g->text), "127.0.0.1:%d", FIRST_PORT + i);
		assert(uv_ip4_addr("127.0.0.1", FIRST_PORT + i, &g->address) == 0);
		gate_init(&g->gate, uv_default_loop(), &conf, g->space, g->text);
		assert(g->open(&g->gate));
		while (!g->gate.status->whole)
			uv_run(g->gate.loop, UV_RUN_ONCE);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (gateways[0].gate.loop == NULL)
		start_gateways();
	if (size > 0)
		request_send(&gateways[data[0] % N_GATEWAYS].address, slice_of(data + 1, size - 1));
	return 0;
}
