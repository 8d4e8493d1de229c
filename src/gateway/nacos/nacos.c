/*
 * nacos.c: starts the gateway, and passes changes in /gov/nacos on to watches and sessions.
 */
#include "config.h"

#include "nacos/nacos.h"

#include <stdlib.h>

#include "base/memory.h"
#include "nacos/nacos_internal.h"

enum { GRPC_PORT_OFFSET = 1000 }; /* clients compute the port themselves */

struct copy_key *
nacos_find_file(const struct nacos *n, const char *path)
{
	struct copy_key *key = copy_find(n->gate->copy, slice_str(path));

	return key != NULL && key->current != NULL ? key : NULL;
}

/* face.memory caches a configuration's MD5, or an instance's encoding. */
static void
on_changed(void *arg, struct copy_key *key, enum key_event_kind kind)
{
	free(key->face.memory);
	key->face.memory = NULL;
}

static void
on_updated(void *arg, const struct copy_update *u)
{
	struct nacos *n = arg;
	struct copy_key *key = copy_find(n->gate->copy, u->path);

	if (key != NULL)
		on_changed(n, key, KEY_MODIFIED);
	nacos_watches_note(n, u->path, u->rev);
	nacos_sessions_note(n, u);
	nacos_updates_note(n, u);
}

/* A push contains a service's whole list, so the changes of one tick share a push. */
static void
on_tick(void *arg)
{
	struct nacos *n = arg;

	n->list_time_ms++; /* orders these pushes after all earlier responses */
	nacos_watches_deliver(n, NACOS_SERVICE);
	if (++n->n_ticks % (1000 / GATE_TICK_MS) != 0)
		return;
	nacos_calls_second(n);
	nacos_sessions_second(n);
	nacos_updates_second(n);
	memory_give_back();
}

static void
on_flush(void *arg)
{
	nacos_watches_deliver(arg, NACOS_CONFIG);
	nacos_sessions_reclaim(arg);
}

bool
nacos_open(struct gate *gate)
{
	struct nacos *n = gate_allocate(sizeof(*n));

	memory_begin();
	/* A request must never be evaluated with some of its arguments missing. */
	json_set_alloc_funcs(gate_allocate, free);
	n->gate = gate;
	buf_init(&n->items, LIMIT_FILE_MAX);
	gate->arg = n;
	gate->tick = on_tick;
	gate->flush = on_flush;
	gate_follow(gate, &(const struct copy_conf){.space = spaces[SPACE_NACOS].name, .arg = n,
	    .changed = on_changed, .updated = on_updated});
	return http_listen(gate, &(const struct http_conf){.request = nacos_route_http, .arg = n,
	    .max_request = LIMIT_NACOS_MESSAGE}) &&
	    http_listen(gate, &(const struct http_conf){.methods = nacos_grpc_methods, .arg = n,
	    .max_request = LIMIT_NACOS_MESSAGE, .port_offset = GRPC_PORT_OFFSET,
	    .closed = nacos_session_closed});
}
