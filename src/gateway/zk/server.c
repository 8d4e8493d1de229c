/*
 * server.c: the port, all who have come by it, and what is due for them now and then.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <sys/socket.h>

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"

#define TICK_MS 100
/* ZooKeeper looks each minute. */
#define SWEEP_TICKS 50
/* In one turn of the loop: those who are there go first. */
#define ACCEPTS 64

static void on_knock(uv_poll_t *, int status, int events);
static void on_tick(uv_timer_t *);
static void on_flush(uv_prepare_t *);
static void on_changed(void *, struct copy_key *, enum key_event_kind);
static void on_whole(void *, bool missed);
static void on_status(void *);

/* -1: the log says why not. */
static int
listen_on(const char *address)
{
	const struct addrinfo hints = {.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM};
	char host[CONF_ADDRESS_BYTES], service[8];
	struct addrinfo *found;
	uint16_t port = 0;
	int fd, err;

	(void)conf_split_address(address, host, sizeof(host), &port);
	snprintf(service, sizeof(service), "%u", port);
	err = getaddrinfo(host, service, &hints, &found);
	if (err != 0) {
		log_error("zk: cannot resolve %s: %s; check 'zookeeper' in govfs.conf", host,
		    gai_strerror(err));
		return -1;
	}
	fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) != 0 ||
	    bind(fd, found->ai_addr, found->ai_addrlen) != 0 || listen(fd, SOMAXCONN) != 0) {
		log_error("zk: cannot listen on %s: %s%s", address, strerror(errno),
		    errno == EADDRINUSE ? "; stop the other server or change the port" : "");
		if (fd >= 0)
			(void)close(fd);
		fd = -1;
	}
	freeaddrinfo(found);
	return fd;
}

struct zk *
zk_open(uv_loop_t *loop, const struct conf *conf)
{
	struct zk *zk = calloc(1, sizeof(*zk));

	if (zk == NULL)
		log_fatal("zk: out of memory");
	zk->loop = loop;
	zk->conf = conf;
	TAILQ_INIT(&zk->clients);
	TAILQ_INIT(&zk->unsent);
	TAILQ_INIT(&zk->to_renew);
	TAILQ_INIT(&zk->renewing);
	if (tls_open(zk) && (zk->listens = listen_on(conf->zookeeper)) >= 0)
		return zk;
	free(zk);
	return NULL;
}

void
zk_start(struct zk *zk, const char *socket)
{
	zk->copy = copy_open(&(const struct copy_conf){.loop = zk->loop, .socket = socket,
	    .space = ZK_SPACE, .changed = on_changed, .whole = on_whole, .status = on_status,
	    .arg = zk});
	zk->status = copy_status(zk->copy);
	zk->began_ns = clock_now_ns();
	uv_poll_init(zk->loop, &zk->poll, zk->listens);
	uv_timer_init(zk->loop, &zk->tick);
	uv_prepare_init(zk->loop, &zk->flush);
	zk->poll.data = zk->tick.data = zk->flush.data = zk;
	uv_poll_start(&zk->poll, UV_READABLE, on_knock);
	uv_timer_start(&zk->tick, on_tick, TICK_MS, TICK_MS);
	uv_prepare_start(&zk->flush, on_flush);
	/* Scripts wait for the words "come in at". */
	log_info("zk: listening; client connections come in at %s", zk->conf->zookeeper);
}

/* ---- who comes ---- */

/* Who has no session yet and has been there longest goes.  False: all have one. */
static bool
make_room(struct zk *zk)
{
	struct client *c;

	if (zk->n_sessions == zk->n_clients)
		return false;
	TAILQ_FOREACH(c, &zk->clients, link) {
		if (c->state == CLIENT_NEW && !c->stream.closing) {
			client_close(c, "the gateway reached its connection limit, and this client "
			    "had not opened a session yet");
			return true;
		}
	}
	return false;
}

static void
on_knock(uv_poll_t *poll, int status, int events)
{
	struct zk *zk = poll->data;

	for (int i = 0; i < ACCEPTS; i++) {
		struct sockaddr_storage from = {0};
		socklen_t len = sizeof(from);
		int fd = accept4(zk->listens, (struct sockaddr *)&from, &len,
		    SOCK_CLOEXEC | SOCK_NONBLOCK);

		if (fd < 0) {
			/* No descriptor is left: one is in the next turn, or tick. */
			if (errno != EAGAIN && errno != ECONNABORTED && !make_room(zk))
				uv_poll_stop(poll);
			return;
		}
		if (zk->n_clients >= LIMIT_DOOR_CLIENTS && !make_room(zk)) {
			(void)close(fd);
			continue;
		}
		(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
		client_open(zk, fd, &from);
	}
}

/* ---- now and then ---- */

/* Those who have most go, until the others have half of the room. */
static void
bound_memory(struct zk *zk, size_t memory)
{
	struct client *c;

	for (size_t most = LIMIT_CLIENT_UNSENT; memory > LIMIT_DOOR_MEMORY / 2 && most > 0;
	    most /= 2) {
		TAILQ_FOREACH(c, &zk->clients, link) {
			if (memory <= LIMIT_DOOR_MEMORY / 2 || c->stream.closing ||
			    stream_memory(&c->stream) < most)
				continue;
			memory -= stream_memory(&c->stream);
			client_close(c, "the gateway's memory limit for client buffers was "
			    "reached");
		}
	}
}

static void
on_tick(uv_timer_t *timer)
{
	struct zk *zk = timer->data;
	uint64_t now = clock_now_ns();
	size_t memory = 0;
	struct client *c;

	if (!uv_is_active((uv_handle_t *)&zk->poll))
		uv_poll_start(&zk->poll, UV_READABLE, on_knock);
	TAILQ_FOREACH(c, &zk->clients, link) {
		zk_session_tick(c, now);
		if (c->waits)
			client_serve(c);
		memory += c->stream.closing ? 0 : stream_memory(&c->stream);
	}
	if (memory > LIMIT_DOOR_MEMORY) {
		log_warn("zk: client buffers use %zu MiB, which exceeds the limit; closing the "
		    "connections with the largest buffers", memory >> 20);
		bound_memory(zk, memory);
	}
	zk->renewal_failed = false;
	if (++zk->n_ticks % SWEEP_TICKS == 0)
		sweep(zk);
}

/* Before the loop waits: what a turn has for one socket leaves in one piece. */
static void
on_flush(uv_prepare_t *prepare)
{
	struct zk *zk = prepare->data;
	struct client *c;

	zk_session_renew(zk);
	copy_flush(zk->copy);
	while ((c = TAILQ_FIRST(&zk->unsent)) != NULL) {
		TAILQ_REMOVE(&zk->unsent, c, unsent_link);
		c->is_unsent = false;
		/* One that has had to wait for that goes on in the next turn. */
		if (stream_unsent(&c->stream) >= LIMIT_CLIENT_BUSY)
			stream_yield(&c->stream);
		else
			stream_flush(&c->stream);
	}
}

/* ---- what the copy says ---- */

static void
on_changed(void *zk, struct copy_key *k, enum key_event_kind kind)
{
	znode_changed(zk, k, kind);
	zk_session_changed(k, kind);
}

/* Who counts on each event finds out by a new connection that he can't. */
static void
on_whole(void *arg, bool missed)
{
	struct zk *zk = arg;
	struct client *c;

	TAILQ_FOREACH(c, &zk->clients, link) {
		if (missed && watches_is_lasting(c))
			client_end(c);
		else if (c->waits)
			client_serve(c);
	}
}

/* Clients try another host while their sessions last; who only reads, when it can write. */
static void
on_status(void *arg)
{
	struct zk *zk = arg;
	enum doorway_health health = zk->status->health;
	struct client *c;

	if (health == DOORWAY_TOO_OLD && !zk->status->lost)
		log_info("zk: not accepting clients: some hosts run a release without gateway "
		    "support; upgrade them");
	TAILQ_FOREACH(c, &zk->clients, link) {
		if (c->state == CLIENT_SESSION && (zk->status->lost || health == DOORWAY_READ_ONLY))
			client_close(c, "this host is read-only, or govfsd is unreachable");
		else if (c->state == CLIENT_READ_ONLY && (zk->status->lost || health == DOORWAY_OK))
			client_close(c, "this host has left read-only mode, so read-only clients "
			    "must reconnect");
		else if (c->waits)
			client_serve(c);
	}
}
