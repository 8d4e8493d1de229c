/*
 * server.c: the port, all who have come by it, and what is due for them now and then.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"

/* ZooKeeper looks each minute. */
#define SWEEP_TICKS 50

static void on_tick(void *);
static void on_changed(void *, struct copy_key *, enum key_event_kind);
static void on_whole(void *, bool missed);
static void on_status(void *);

bool
zk_open(struct gate *gate)
{
	struct zk *zk = calloc(1, sizeof(*zk));

	if (zk == NULL)
		log_fatal("zk: out of memory");
	gate->tick = on_tick;
	gate->arg = zk;
	gate->waits_out_silence = true;
	gate_follow(gate, &(const struct copy_conf){.space = ZK_SPACE, .changed = on_changed,
	    .whole = on_whole, .status = on_status, .arg = zk});
	zk->gate = gate;
	zk->conf = gate->conf;
	zk->copy = gate->copy;
	zk->status = gate->status;
	zk->began_ns = clock_now_ns();
	TAILQ_INIT(&zk->clients);
	return zk_sasl_open(zk->conf) && gate_listen(gate, 0, &client_service, zk);
}

static void
on_tick(void *arg)
{
	uint64_t now = clock_now_ns();
	struct zk *zk = arg;
	struct client *c;

	TAILQ_FOREACH(c, &zk->clients, link) {
		zk_session_tick(c, now);
		if (c->user != NULL && !copy_user_is_valid(c->user))
			client_close(c, "the client's account was removed or suspended");
		if (c->waits)
			client_serve(c);
	}
	if (++zk->n_ticks % SWEEP_TICKS == 0)
		sweep(zk);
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

	if (gate_state(zk->gate) == GATE_GONE)
		return;
	if (health == DOORWAY_TOO_OLD)
		log_info("zk: not accepting clients: the cluster's feature level is too low; run "
		    "'gov health'");
	TAILQ_FOREACH(c, &zk->clients, link) {
		if (c->state == CLIENT_SESSION && health == DOORWAY_READ_ONLY)
			client_close(c, "this host is read-only");
		else if (c->state == CLIENT_READ_ONLY && health == DOORWAY_OK)
			client_close(c, "this host has left read-only mode, so read-only clients "
			    "must reconnect");
		else if (c->state == CLIENT_NEW && c->first.ask.id == 0 &&
		    health == DOORWAY_READ_ONLY)
			client_restart(c);
		else if (c->waits)
			client_serve(c);
	}
}
