/*
 * watches.c: admission and cancellation of "watch", "feed" and "events" requests.
 */
#include "config.h"

#include <utlist.h>

#include "ctl/ctl_internal.h"
#include "tree/partitions.h"

static bool
has_room_on_connection(const struct ctl *ctl, const struct principal *peer)
{
	const struct ctl_connection *conn;
	unsigned n_own = 0, n_all = 0;

	LL_FOREACH (ctl->clients, conn) {
		n_own += conn->peer.uid == peer->uid ? conn->n_watches : 0;
		n_all += conn->n_watches;
	}
	return n_own < LIMIT_CTL_WATCHES && (peer->privileged || n_all < 4 * LIMIT_CTL_WATCHES);
}

/* A watch without an ID stops its connection's input, so a hangup goes unnoticed until now. */
static bool
has_room_for_connection(struct ctl *ctl, const struct principal *peer)
{
	struct ctl_connection *conn, *next;

	LL_FOREACH_SAFE (ctl->clients, conn, next) {
		if (conn->stays && connection_is_hung_up(conn))
			connection_close(conn);
	}
	return place_for(ctl, peer->uid, peer->privileged, true);
}

bool
explain_partition(struct store_txn *txn, struct slice path, json_t *reply)
{
	const struct slice name = path_next(&path);

	if (!tree_is_partition_link(txn, name))
		return false;
	(void)ctl_refuse(reply, -EXDEV, "the path is in the partition %.*s, which is a separate "
	    "cluster; use that partition's own API or mount, on a host that 'gov partition list' "
	    "shows for it", (int)name.len, (const char *)name.ptr);
	return true;
}

int
admit_watch(struct ctl_call *c, struct slice path, json_t *reply)
{
	struct ctl_connection *conn = c->connection;
	struct store_txn *txn;
	bool in_partition;

	if (!scope_leads_to(&c->caller.scope, path))
		return ctl_refuse_as(reply, REFUSAL_out_of_scope);
	txn = store_begin(engine_store(c->ctl->engine), STORE_READ);
	in_partition = explain_partition(txn, path, reply);
	store_abort(txn);
	if (in_partition)
		return -EXDEV;
	if (c->has_id ? !has_room_on_connection(c->ctl, &conn->peer) :
	    !has_room_for_connection(c->ctl, &conn->peer))
		return ctl_refuse(reply, -EAGAIN,
		    "too many watchers on this host; try again later");
	conn->stays = conn->stays || !c->has_id;
	conn->n_watches++;
	c->is_watch = true;
	return 0;
}

static bool
has_same_permissions(const struct principal *a, const struct principal *b)
{
	return a->uid == b->uid && a->gid == b->gid && a->privileged == b->privileged &&
	    slice_eq(slice_of(a->scope.paths, a->scope.paths_len),
	    slice_of(b->scope.paths, b->scope.paths_len)) &&
	    slice_eq(slice_of(a->groups, a->n_groups * sizeof(*a->groups)),
	    slice_of(b->groups, b->n_groups * sizeof(*b->groups)));
}

void
reauthenticate_watch(struct ctl_call *c)
{
	struct principal now;

	if (json_object_get(c->request, "token") == NULL)
		return;
	sign_on_tick(c);
	if (ctl_identify(c, &now) != REFUSAL_NONE || !has_same_permissions(&now, &c->caller))
		c->stream->stop(c->stream, REFUSAL_unauthenticated);
	principal_fini(&now);
}

/* {"watch":ID} */
int
answer_cancel(struct ctl_call *c, json_t *request, json_t *reply)
{
	const json_t *id = json_object_get(request, "watch");
	struct ctl_call *w;

	DL_FOREACH (c->connection->calls, w) {
		if (w->id == json_integer_value(id) && w->stream != NULL &&
		    w->stream->stop != NULL) {
			w->stream->stop(w->stream, REFUSAL_cancelled);
			return 0;
		}
	}
	return ctl_refuse(reply, -ENOENT, "this connection has no watch with that request_id");
}
