/* Hosts that have moved are found, and of two with one key the first one goes on. */
#include "config.h"

#include "net/net.h"

#include <errno.h>
#include <netinet/in.h>
#include <string.h>
#include <sys/socket.h>

#include "base/log.h"
#include "mesh.h"

struct host {
	struct net *net;
	uint64_t id;
	const struct host_key *key;
	int port;
	unsigned frames, lost;
	uint8_t last; /* type of the newest frame */
	bool up, stopped;
};

static void
on_frame(void *ctx, uint64_t peer, uint8_t type, struct slice payload)
{
	struct host *h = ctx;

	h->frames++;
	h->last = type;
}

static void
on_up(void *ctx, uint64_t peer)
{
	((struct host *)ctx)->up = true;
}

static void
on_down(void *ctx, uint64_t peer, int err)
{
	((struct host *)ctx)->up = false;
	((struct host *)ctx)->lost++;
}

static void
on_stopped(void *ctx)
{
	((struct host *)ctx)->stopped = true;
}

static const struct net_callbacks callbacks = {
	.frame = on_frame, .peer_up = on_up, .peer_down = on_down};

/* says: the host of the address that it tells others; NULL: none. */
static void
begin(struct host *h, uint64_t id, const struct host_key *key, const char *says)
{
	char address[64];
	struct net_conf conf = {.self = id, .name = "h", .listen = "127.0.0.1:0",
		.key = key, .callbacks = &callbacks, .ctx = h};

	*h = (struct host){.id = id, .key = key};
	/* A free port has to be known before it can be said. */
	if (net_open(&loop, &conf, &h->net) != 0)
		bail_out("net_open");
	h->port = net_port(h->net);
	if (says != NULL) {
		char listen[64];

		net_stop(h->net, on_stopped, h);
		until(h->stopped);
		h->stopped = false;
		snprintf(listen, sizeof(listen), "127.0.0.1:%d", h->port);
		snprintf(address, sizeof(address), "%s:%d", says, h->port);
		conf.listen = listen;
		conf.address = address;
		if (net_open(&loop, &conf, &h->net) != 0)
			bail_out("net_open");
	}
}

/* Of it, and of its key nothing. */
static void
hear_of(struct host *h, const struct host *other, int port)
{
	char addr[64];
	const struct net_peer peer = {.id = other->id, .name = "other", .addr = addr};

	snprintf(addr, sizeof(addr), "127.0.0.1:%d", port);
	if (net_peer_add(h->net, &peer) != 0)
		bail_out("net_peer_add");
}

static void
know(struct host *h, const struct host *other, int port)
{
	hear_of(h, other, port);
	net_only_sealed(h->net);
	if (net_peer_key(h->net, other->id, other->key->shown) != 0)
		bail_out("net_peer_key");
}

static void
end(struct host *h)
{
	net_stop(h->net, on_stopped, h);
	until(h->stopped);
}

/* It says something to the other one until that condition holds. */
#define speaking(h, to, what, cond) \
	until((net_send((h)->net, (to)->id, what, NULL, 0), net_flush((h)->net), (cond)))

static void
test_move(const char *says, const char *what)
{
	struct host_key keys[2];
	struct host a, b;

	make_key(&keys[0]);
	make_key(&keys[1]);
	begin(&a, 1, &keys[0], NULL);
	begin(&b, 2, &keys[1], says);
	know(&a, &b, 1); /* where nobody is */
	know(&b, &a, a.port);
	ok(until(a.up && b.up), "%s", what);
	ok(net_peer_place(a.net, 2) != NULL, "and it is known where");
	end(&a);
	end(&b);
}

/* There nobody refuses, and nobody answers: as at a host that is off.  0: any port. */
static int
mute(int *port)
{
	struct sockaddr_in there = {.sin_family = AF_INET,
	    .sin_port = htons((uint16_t)*port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t len = sizeof(there);
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), on = 1;

	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (bind(fd, (struct sockaddr *)&there, len) != 0 || listen(fd, 8) != 0 ||
	    getsockname(fd, (struct sockaddr *)&there, &len) != 0)
		bail_out("port %d: %s", *port, strerror(errno));
	*port = ntohs(there.sin_port);
	return fd;
}

/* a tries to reach b at that socket, when b says where it is. */
static void
found(struct host *a, struct host *b, const struct host_key *key, int socket, const char *what)
{
	uint64_t began;

	until(accept(socket, NULL, NULL) >= 0);
	begin(b, 2, key, "127.0.0.1");
	know(b, a, a->port);
	began = pace_us();
	ok(until(a->up && b->up), "%s", what);
	began = pace_us() - began;
	ok_in_time(began < 1000000, "before its old place would have had to answer");
	diag("%u ms", (unsigned)(began / 1000));
}

static void
test_mute(void)
{
	struct host_key keys[2];
	struct host a, b = {.id = 2, .key = &keys[1]};
	int port = 0, first = mute(&port), second;

	make_key(&keys[0]);
	make_key(&keys[1]);
	begin(&a, 1, &keys[0], NULL);
	know(&a, &b, port);
	found(&a, &b, &keys[1], first, "who says that it is elsewhere is found there");
	port = b.port;
	end(&b);
	until(!a.up);
	second = mute(&port);
	found(&a, &b, &keys[1], second, "and when it moves once more");
	(void)close(first);
	(void)close(second);
	end(&a);
	end(&b);
}

/* As over a link that has just come back: what was lost, the kernel sends again after 1 s. */
static void
test_again(void)
{
	struct host_key keys[2];
	struct host a, b = {.id = 2, .key = &keys[1]};
	int port = 0, socket = mute(&port), dialled = 0;
	uint64_t began;

	make_key(&keys[0]);
	make_key(&keys[1]);
	begin(&a, 1, &keys[0], NULL);
	know(&a, &b, port);
	until((dialled += accept(socket, NULL, NULL) >= 0) == 1);
	began = pace_us();
	ok(until((dialled += accept(socket, NULL, NULL) >= 0) == 2),
	    "who doesn't answer is dialled anew");
	ok_in_time(pace_us() - began < 1000000, "within a second");
	(void)close(socket);
	end(&a);
}

/* Its configuration says where the other one was, and its disk is lost. */
static void
test_lost(void)
{
	struct host_key keys[2];
	struct host a, b;

	make_key(&keys[0]);
	make_key(&keys[1]);
	begin(&a, 1, &keys[0], "127.0.0.1");
	begin(&b, 2, &keys[1], "127.0.0.1");
	hear_of(&a, &b, 1);
	know(&b, &a, a.port);
	ok(until(a.up && b.up), "who knows no keys finds a host that has moved, too");
	end(&a);
	end(&b);
}

/* Both have moved, and only one of them knows where the other is. */
static void
test_met(void)
{
	struct host_key keys[2];
	struct host a, b;
	char place[64];

	make_key(&keys[0]);
	make_key(&keys[1]);
	begin(&a, 1, &keys[0], "127.0.0.1");
	begin(&b, 2, &keys[1], "127.0.0.1");
	know(&a, &b, 1);
	know(&b, &a, 1);
	snprintf(place, sizeof(place), "127.0.0.1:%d", b.port);
	net_peer_met(a.net, 2, place);
	ok(until(a.up && b.up), "who was met elsewhere before this start is found there");
	end(&a);
	end(&b);
}

/* Who feeds a host is asked to count it among its peers, before that host hears of it. */
static void
test_follower(void)
{
	struct host_key keys[2];
	struct host a, b = {.id = 2, .key = &keys[1]};
	char addr[64];
	struct net_conf conf = {.self = 2, .name = "h", .listen = "127.0.0.1:0",
	    .key = &keys[1], .callbacks = &callbacks, .ctx = &b, .follows = true};
	const struct net_peer feeder = {.id = 1, .name = "other", .addr = addr,
	    .feeds = true};

	make_key(&keys[0]);
	make_key(&keys[1]);
	begin(&a, 1, &keys[0], "127.0.0.1");
	snprintf(addr, sizeof(addr), "127.0.0.1:%d", a.port);
	if (net_open(&loop, &conf, &b.net) != 0 || net_peer_add(b.net, &feeder) != 0 ||
	    net_peer_key(b.net, 1, keys[0].shown) != 0)
		bail_out("net_open");
	net_only_sealed(b.net);
	know(&a, &b, net_port(b.net));
	ok(until(a.up || net_peer_refuses(a.net, 2) == NET_REFUSED_PART) && !a.up,
	    "who follows a host takes nothing of it but what it is fed");
	end(&a);
	end(&b);
}

static void
test_twins(void)
{
	struct host_key keys[2];
	struct host a, b, copy;
	unsigned before;
	bool first;

	make_key(&keys[0]);
	make_key(&keys[1]);
	begin(&a, 1, &keys[0], NULL);
	begin(&b, 2, &keys[1], "127.0.0.1");
	know(&a, &b, b.port);
	know(&b, &a, a.port);
	ok(until(a.up && b.up) && speaking(&b, &a, 7, a.last == 7), "two hosts talk");
	begin(&copy, 2, &keys[1], "127.0.0.1");
	know(&copy, &a, a.port);
	ok(until((net_send(b.net, 1, 7, NULL, 0), net_send(copy.net, 1, 9, NULL, 0),
	    a.last == 9 || net_twin(copy.net, &first) != NULL)) && a.last == 7 && !first,
	    "a copy of one is told that it is one, and not heard");
	ok(until(net_twin(b.net, &first) != NULL) && first, "the first one hears of it");
	ok(b.lost == 0 && a.lost == 0, "and has lost no link");
	end(&b);
	before = a.frames;
	ok(speaking(&copy, &a, 9, a.last == 9) && a.frames > before,
	    "when it is silent the other one may be the host itself, started anew");
	end(&copy);
	end(&a);
}

int
main(void)
{
	pace_start();
	log_set_level(LOG_LEVEL_ERROR);
	uv_loop_init(&loop);
	test_move("127.0.0.1", "a host that has moved says where it is, and is found");
	test_move("", "a port alone: it is where it comes from");
	test_mute();
	test_again();
	test_lost();
	test_met();
	test_follower();
	test_twins();
	uv_run(&loop, UV_RUN_DEFAULT);
	is_int(uv_loop_close(&loop), 0, "no handle is left behind");
	return done_testing();
}
