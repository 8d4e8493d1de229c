/*
 * ttl_files.c: see ttl_files.h.
 */
#include "config.h"

#include "ttl_files.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "base/container.h"
#include "session/session.h"
#include "tree/tree.h"

#define HEARTBEAT_NS stretched(1500 * MS)

struct service {
	struct registration registration;
	bool is_running;
	uint64_t began_ns; /* of its last heartbeat */
	struct engine_req req;
	const struct process *sender; /* of req, while it is in flight; or NULL */
	char name[24];
};

static struct service services[HOSTS_MAX][N_SERVICE_KINDS];

void
services_set_running(const struct host *h, bool is_running)
{
	for (unsigned kind = 0; kind < N_SERVICE_KINDS; kind++)
		services[h->idx][kind].is_running = is_running;
}

const struct registration *
services_registration(const struct host *h, enum service_kind kind)
{
	return &services[h->idx][kind].registration;
}

static struct registration *
find_registration(uint64_t node)
{
	FOR_EACH_HOST(h) {
		for (unsigned kind = 0; kind < N_SERVICE_KINDS; kind++) {
			if (services[h->idx][kind].registration.node == node)
				return &services[h->idx][kind].registration;
		}
	}
	return NULL;
}

static void
check_not_early(const struct registration *r)
{
	if (r->expired_ns != 0 && r->expired_ns < r->until_ns)
		violation("ttl: a file expired %" PRIu64 " ms early",
		    (r->until_ns - r->expired_ns) / MS);
}

void
services_confirmed(uint64_t node, uint64_t began_ns)
{
	struct registration *r = find_registration(node);

	if (r == NULL)
		return;
	r->until_ns = MAX(r->until_ns, began_ns + SERVICE_TTL_NS);
	check_not_early(r);
}

void
services_applied(const struct engine_applied *a)
{
	struct registration *r;

	if (a->command->kind != COMMAND_expire || a->outcome->n_changes == 0)
		return;
	r = find_registration(a->command->node);
	if (r == NULL || r->expired_ns != 0)
		return;
	note(NULL, "TTL file %" PRIx64 " has expired", r->node);
	r->expired_ns = now_ns;
	check_not_early(r);
}

static void
on_committed(struct engine_req *req, const struct outcome *outcome)
{
	struct service *s = container_of(req, struct service, req);

	s->sender = NULL;
	if (outcome->err != 0)
		return;
	if (req->command.kind == COMMAND_create)
		s->registration = (struct registration){.node = req->command.ino};
	services_confirmed(s->registration.node, s->began_ns);
}

static void
submit(const struct process *p, struct service *s, struct command command)
{
	command.stamp = (struct stamp){.seen = UINT64_MAX, .privileged = true};
	s->req = (struct engine_req){.command = command, .done = on_committed, .owner = s};
	s->sender = session_submit(p->session, &s->req) == 0 ? p : NULL;
}

static void
register_service(const struct process *p, struct service *s)
{
	struct store_txn *txn = store_begin(engine_store(p->engine), STORE_READ);
	const uint64_t dir = tree_lookup_path(txn, slice_str("status"));
	const uint64_t ino = session_new_ino(p->session);

	store_abort(txn);
	snprintf(s->name, sizeof(s->name), "%" PRIx64, ino);
	submit(p, s, (struct command){.kind = COMMAND_create, .dir = dir, .ino = ino,
	    .name = slice_str(s->name), .mode = S_IFREG | 0644});
}

void
services_run(const struct host *h)
{
	const struct process *p = h->process;

	for (unsigned kind = 0; kind < N_SERVICE_KINDS && session_ready(p->session); kind++) {
		struct service *s = &services[h->idx][kind];
		const struct registration *r = &s->registration;

		if (!s->is_running || s->sender == p || now_ns < s->began_ns + HEARTBEAT_NS)
			continue;
		s->began_ns = now_ns;
		if (r->node == 0 || r->expired_ns != 0)
			register_service(p, s);
		else if (kind == SERVICE_REFRESHES)
			(void)session_refresh(p->session, r->node);
		else
			submit(p, s, (struct command){.kind = COMMAND_setxattr, .node = r->node,
			    .name = slice_str("user.heartbeat"),
			    .data = slice_of(&s->began_ns, sizeof(s->began_ns))});
	}
}

bool
services_are_idle(const struct host *h)
{
	for (unsigned kind = 0; kind < N_SERVICE_KINDS; kind++) {
		if (services[h->idx][kind].sender == h->process)
			return false;
	}
	return true;
}
