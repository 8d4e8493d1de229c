/*
 * follower.c: a host that observes, without a mount, for tests/bench/observers.
 *
 *   follower -c CONF --state DIR
 *
 * All that govfsd does but for the kernel: it follows, is followed, keeps a session and
 * answers gov.  It says on stdout when a revision has not come by itself.  SIGTERM ends it,
 * as a crash would.
 */
#include "config.h"

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../../src/daemon/options.h"
#include "ctl/ctl.h"
#include "operations/operations.h"
#include "engine/engine.h"
#include "relay/relay.h"
#include "session/session.h"

static uint64_t rev; /* of the last change; 0: none yet */

static void
on_applied(struct engine_subscriber *s, const struct engine_applied *a)
{
	if (rev != 0 && a->rev != rev && a->rev != rev + 1)
		printf("missed: %" PRIu64 " to %" PRIu64 "\n", rev + 1, a->rev - 1);
	rev = a->rev;
}

/* It got the tree as a whole: what happened in between nobody has told it. */
static void
on_jumped(struct engine_subscriber *s, const struct change *change)
{
	if (change == NULL && rev != 0)
		printf("missed: some after %" PRIu64 "\n", rev);
	rev = 0;
}

int
main(int argc, char **argv)
{
	static struct host host;
	struct engine_subscriber subscriber = {.applied = on_applied, .jumped = on_jumped};
	struct options opt = {0};
	struct group_conf group = {0};
	struct status_source source = {0};
	struct session_conf sc = {0};
	struct session *session;
	struct engine *engine;
	struct relay *relay;
	struct ctl *ctl;
	char path[PATH_MAX + 16];

	if (options_parse(argc, argv, &opt) != 0)
		return 2;
	signal(SIGPIPE, SIG_IGN);
	setvbuf(stdout, NULL, _IOLBF, 0);
	umask(022);
	if (host_configure(&host, &opt, &group) != 0 || host_prove(&host, &group) != 0)
		return 1;
	group.loop = uv_default_loop();
	if (host_engine(&host, &group, &engine) != 0 ||
	    relay_open(engine, host.state, &relay) != 0)
		return 1;
	engine_subscribe(engine, &subscriber);
	source.engine = sc.engine = engine;
	sc.loop = group.loop;
	sc.ttl_ms = host.conf.session_ttl_ms;
	snprintf(path, sizeof(path), "%s/control", host.state);
	if (session_open(&sc, &session) != 0 ||
	    ctl_open(group.loop, path, -1, &source, &control_operations, &ctl) != 0)
		return 1;
	return uv_run(group.loop, UV_RUN_DEFAULT);
}
