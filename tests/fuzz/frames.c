/*
 * frames.c: fuzzes the handlers of frames between hosts, in real engines.
 *
 * The input is one frame: its receiver (u8), its type (u8) and its payload.  The engines outlive an
 * input, so a failure may depend on earlier inputs.  Their state is in TMPDIR.
 *
 * The linker redirects the functions of net.h that are defined here (see local.mk).  Frames contain
 * addresses, so connect() and getaddrinfo() are replaced too, and nothing leaves the process.
 */
#include "config.h"

#include <sys/param.h>
#include <sys/resource.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "base/clock.h"
#include "engine/engine_group.h"
#include "net/key.h"
#include "observer/observer_internal.h"
#include "raft/guard.h"
#include "relay/relay.h"
#include "reports/reports.h"
#include "tests/fuzz/input.h"

enum receiver { LEADER, FOLLOWER, OBSERVER, RELAY, N_RECEIVERS };
enum { SELF = 1, PEER, DOWNSTREAM };
/* A checkpoint's first piece makes its receiver allocate the whole file. */
#define FILE_MAX (64u << 20)

static struct receiving_host {
	char dir[LIMIT_PATH];
	struct engine *engine;
	struct relay *relay;
	struct net_conf net;
	const struct net_followers *followers;
	void *followers_ctx;
} hosts[RELAY], *opening;

/* NOLINTBEGIN(bugprone-reserved-identifier,clang-diagnostic-reserved-identifier) */
__typeof__(net_open) __wrap_net_open, __real_net_open;
__typeof__(net_send) __wrap_net_send;
__typeof__(net_take_followers) __wrap_net_take_followers;
__typeof__(net_tell) __wrap_net_tell;
__typeof__(net_untold) __wrap_net_untold;
__typeof__(net_drop) __wrap_net_drop;

int
__wrap_net_open(uv_loop_t *loop, const struct net_conf *conf, struct net **ret)
{
	opening->net = *conf;
	opening->net.listen = NULL;
	return __real_net_open(loop, &opening->net, ret);
}

int
__wrap_net_send(struct net *net, uint64_t peer, uint8_t type, const struct slice *parts, size_t n)
{
	return 0;
}

void
__wrap_net_take_followers(struct net *net, const struct net_followers *followers, void *ctx)
{
	opening->followers = followers;
	opening->followers_ctx = ctx;
}

int
__wrap_net_tell(struct net_conn *conn, uint8_t type, const struct slice *parts, size_t n)
{
	return 0;
}

size_t
__wrap_net_untold(const struct net_conn *conn)
{
	return 0;
}

void
__wrap_net_drop(struct net_conn *conn)
{
}
/* NOLINTEND(bugprone-reserved-identifier,clang-diagnostic-reserved-identifier) */

int
connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t len)
{
	errno = ENETUNREACH;
	return -1;
}

int
getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
    struct addrinfo **ret)
{
	return EAI_NONAME;
}

static void
open_member(struct receiving_host *h)
{
	static struct host_key key;
	const struct group_conf conf = {.loop = uv_default_loop(), .dir = h->dir, .self = SELF,
	    .key = &key, .n_members = 2, .segment_bytes = 1 << 20, .guards_off = GUARD_BLANK,
	    .known = true, /* or one FRAME_LOG with other members would silence the peer */
	    .members = {{SELF, "self", "127.0.0.1:1"}, {PEER, "peer", "127.0.0.1:2"}}};

	assert(host_key_make(h->dir, &key) == 0);
	assert(engine_group_open(&conf, &h->engine) == 0);
}

static void
open_observer(struct receiving_host *h)
{
	static const struct roster known = {.n = 1,
	    .hosts = {{.id = PEER, .name = "peer", .address = "127.0.0.1:2"}}};
	static struct host_key key;

	assert(host_key_make(h->dir, &key) == 0);
	assert(observer_open(&(struct observer_conf){.loop = uv_default_loop(), .dir = h->dir,
	    .self = SELF, .name = "self", .address = "127.0.0.1:1", .key = &key, .known = &known,
	    .shared = "", .tick_ms = 50, .write_timeout_ms = 5000}, &h->engine) == 0);
}

static void
open_hosts(void)
{
	const char *tmp = getenv("TMPDIR");

	(void)signal(SIGHUP, SIG_IGN); /* an engine asks for a new process */
	(void)signal(SIGXFSZ, SIG_IGN);
	assert(setrlimit(RLIMIT_FSIZE, &(struct rlimit){FILE_MAX, FILE_MAX}) == 0);
	for (opening = hosts; opening < hosts + RELAY; opening++) {
		struct receiving_host *h = opening;

		(void)snprintf(h->dir, sizeof(h->dir), "%s/framesXXXXXX", tmp ? tmp : "/tmp");
		assert(mkdtemp(h->dir) != NULL);
		if (h == &hosts[OBSERVER])
			open_observer(h);
		else
			open_member(h);
		assert(relay_open(h->engine, reports_new(SELF), h->dir, &h->relay) == 0);
		engine_go_on(h->engine);
		if (h != &hosts[OBSERVER])
			h->net.callbacks->peer_up(h->net.ctx, PEER);
	}
}

/* The payload follows the header of group/frame.h. */
static void
send_to_member(const struct receiving_host *h, uint8_t type, uint64_t leads, struct slice payload)
{
	const size_t len = FRAME_HEADER_LEN + payload.len;
	struct buf frame = {.ptr = malloc(len), .cap = len, .max = len}; /* no slack, for ASan */

	buf_u16(&frame, GROUP_NUMBER);
	buf_u64(&frame, leads);
	buf_raw(&frame, payload.ptr, payload.len);
	h->net.callbacks->frame(h->net.ctx, PEER, type, buf_slice(&frame));
	free(frame.ptr);
}

/* The peer votes for the host and acknowledges its log, so that the host mostly leads. */
static void
support_leader(const struct receiving_host *h)
{
	struct engine_status status;
	struct buf b;

	engine_status(h->engine, &status);
	buf_init(&b, LIMIT_FRAME);
	if (status.leader == SELF) {
		buf_u64(&b, status.term);
		buf_u64(&b, 0);
		buf_u64(&b, status.commit + 1);
		send_to_member(h, FRAME_APPEND_RESULT, 0, buf_slice(&b));
	}
	for (int is_pre_vote = 0; status.leader != SELF && is_pre_vote < 2; is_pre_vote++) {
		buf_reset(&b);
		buf_u64(&b, status.term + (uint64_t)is_pre_vote);
		buf_u8(&b, true);
		buf_u8(&b, (uint8_t)is_pre_vote);
		send_to_member(h, FRAME_VOTE_RESULT, 0, buf_slice(&b));
	}
	buf_fini(&b);
}

/* A later term would depose the leader, so only the follower gets these. */
static bool
has_term(uint8_t type)
{
	return type <= FRAME_COMMIT || type == FRAME_TERM_REPLY || type == FRAME_LOG;
}

static void
elect_leader(const struct receiving_host *h)
{
	const uint64_t deadline_ns = clock_now_ns() + 30 * NS_PER_S;
	struct engine_status status;

	do {
		assert(clock_now_ns() < deadline_ns);
		support_leader(h);
		uv_run(uv_default_loop(), UV_RUN_ONCE);
		engine_status(h->engine, &status);
	} while (status.leader != SELF || status.health != ENGINE_OK);
}

/* Some frames count only if they come from the leader.  Returns the term of this heartbeat. */
static uint64_t
lead_follower(const struct receiving_host *h)
{
	struct engine_status status;
	uint64_t term;
	struct buf b;

	engine_status(h->engine, &status);
	term = MAX(status.term, 2);
	buf_init(&b, LIMIT_FRAME);
	buf_u64(&b, term);
	for (int i = 0; i < 4; i++) /* index and term of the previous and the committed entry */
		buf_u64(&b, 1);
	buf_u32(&b, 0);
	send_to_member(h, FRAME_APPEND, term, buf_slice(&b));
	buf_fini(&b);
	uv_run(uv_default_loop(), UV_RUN_NOWAIT);
	return term;
}

/* Some frames make an observer leave its upstream host for good, which is undone here. */
static void
send_to_observer(const struct receiving_host *h, uint8_t type, struct slice payload)
{
	struct observer *o = (struct observer *)h->engine;

	o->upstream.host = PEER;
	if (!o->up)
		h->net.callbacks->peer_up(h->net.ctx, PEER);
	h->net.callbacks->frame(h->net.ctx, PEER, type, payload);
	o->has_diverged = false;
	o->needed_level = 0;
}

static void
send_to_relay(const struct receiving_host *h, uint8_t type, struct slice payload)
{
	void *follower = h->followers->up(h->followers_ctx, DOWNSTREAM, NULL);

	h->followers->frame(follower, RELAY_URGENT, SLICE_EMPTY);
	h->followers->frame(follower, type, payload);
	uv_run(uv_default_loop(), UV_RUN_NOWAIT);
	h->followers->down(follower);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice payload;

	if (opening == NULL) {
		open_hosts();
		elect_leader(&hosts[LEADER]);
	}
	if (size < 2)
		return 0;
	payload = slice_of(data + 2, size - 2);
	support_leader(&hosts[LEADER]);
	switch (data[0] % N_RECEIVERS) {
	case LEADER:
		if (!has_term(data[1]))
			send_to_member(&hosts[LEADER], data[1], 0, payload);
		break;
	case FOLLOWER:
		send_to_member(&hosts[FOLLOWER], data[1], lead_follower(&hosts[FOLLOWER]), payload);
		break;
	case OBSERVER:
		send_to_observer(&hosts[OBSERVER], data[1], payload);
		break;
	default:
		send_to_relay(&hosts[LEADER], data[1], payload);
	}
	uv_run(uv_default_loop(), UV_RUN_NOWAIT);
	return 0;
}
