/*
 * own.c: see own.h.
 */
#include "config.h"

#include "engine/own.h"

#include <errno.h>
#include <signal.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/identity.h"
#include "base/log.h"

size_t
own_data(const uint8_t key[32], const char *address, uint8_t ret[32 + 64])
{
	memcpy(ret, key, 32);
	memcpy(ret + 32, address, strlen(address));
	return 32 + strlen(address);
}

static void
place_said(struct engine_req *req, const struct outcome *outcome)
{
	struct own *o = container_of(req, struct own, req);

	o->saying = false;
	if (outcome->err == -ETIMEDOUT || outcome->err == -EROFS)
		*o->again = true;
}

void
own_say(struct own *o, const struct roster_host *h, uint32_t flags)
{
	if (o->saying)
		return;
	o->said = *h;
	o->req = (struct engine_req){.done = place_said, .owner = o,
	    .command = {.kind = COMMAND_member,
		.name = slice_str(o->said.name),
		.node = h->id,
		.flags = flags,
		.data = slice_of(o->data, own_data(h->key, h->address, o->data))}};
	engine_stamp(o->engine, &o->req.command);
	o->saying = engine_submit(o->engine, &o->req) == 0;
	if (!o->saying)
		*o->again = true;
	o->said_ns = clock_now_ns();
}

bool
own_turns(const struct own *o)
{
	return clock_now_ns() < o->turns_ns;
}

void
own_stay(struct own *o)
{
	o->turns_ns = 0;
}

void
own_turn(struct own *o, struct roster *hosts, bool observes)
{
	for (unsigned i = 0; i < hosts->n; i++)
		hosts->hosts[i].observes = observes && hosts->hosts[i].id == engine_self(o->engine);
	*o->again = true; /* should the next one not begin */
	/* One that may vote has nothing of the group's log yet. */
	if (roster_save(o->dir, hosts) != 0 || (!observes && identity_joins(o->dir) != 0))
		return;
	log_info(observes ? "engine: this host is now an observer and does not vote" :
	    "engine: this host is now eligible to vote");
	o->turns_ns = clock_now_ns() + LIMIT_TURN_AGAIN_S * NS_PER_S;
	(void)raise(SIGHUP);
}
