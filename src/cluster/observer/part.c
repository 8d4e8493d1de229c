/*
 * part.c: what this host is to the cluster: it may move, vote from now on, or be none.
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/disk_trouble.h"
#include "base/log.h"
#include "engine/guests.h"
#include "net/net.h"
#include "observer/observer_internal.h"
#include "tree/tree.h"

static bool is_prepared(struct observer *, const struct tree_member *);
static void list_roster(const struct observer *, uint64_t one, bool may_vote, struct roster *ret);
static int save_roster(struct observer *);
static void say_place(struct observer *, const struct tree_member *);

bool
part_tree_is_old(const struct observer *o, struct store_txn *txn)
{
	return tree_members_ns(txn) < o->conf.known->at_ns;
}

void
part_tick(struct observer *o)
{
	struct part_view v = {0};
	struct store_txn *txn;
	struct tree_member m;
	struct roster_host self;
	struct roster r;
	bool old;

	part_reconsider(o);
	/* What the tree had when this host was off may not be so any more. */
	if (!o->members_changed || own_turns(&o->place) || !o->fed ||
	    replica_index(o->base.replica) < o->told.commit)
		return;
	o->members_changed = false;
	txn = store_begin(o->base.engine.store, STORE_READ);
	old = part_tree_is_old(o, txn);
	v.listed = tree_member_get(txn, o->conf.self, &m);
	store_abort(txn);
	if (old)
		return;
	if (v.listed)
		v.part = tree_member_part(&m);
	else if (!o->removed)
		log_error("observer: this host was removed from its cluster");
	o->removed = !v.listed;
	switch (part_next(&v)) {
	case PART_TURNS:
		if (!is_prepared(o, &m)) {
			o->members_changed = true;
			break;
		}
		list_roster(o, o->conf.self, false, &r);
		if (r.n > LIMIT_MEMBERS) /* it has the place of one that is still in the group */
			list_roster(o, o->conf.self, true, &r);
		own_turn(&o->place, &r, false);
		break;
	case PART_TELLS:
		o->promoted = 0;
		self = guests_host(o->conf.self, &m);
		own_say(&o->place, &self, MEMBER_TURNED);
		break;
	case PART_STAYS:
		o->promoted = 0;
		if (save_roster(o) != 0)
			o->members_changed = true; /* at the next tick */
		say_place(o, &m);
		break;
	case PART_WAITS:
	case PART_OUT:
		break;
	}
}

/* Or the next govfsd would begin as a member, only to make way for a third. */
void
part_reconsider(struct observer *o)
{
	struct store_txn *txn;
	struct tree_member m;
	bool stays;

	if (!o->members_changed || !own_turns(&o->place))
		return;
	txn = store_begin(o->base.engine.store, STORE_READ);
	stays = tree_member_get(txn, o->conf.self, &m) && part_observes(tree_member_part(&m));
	store_abort(txn);
	if (!stays || save_roster(o) != 0)
		return;
	log_info("observer: the promotion to voter was canceled; this host remains an observer");
	own_stay(&o->place);
	o->promoted = 0;
}

/*
 * Its log will begin behind a checkpoint (host_begin_log), and its programs' changes wait for
 * the log.  So that is made now, while they go by way of who feeds this host: if they still may.
 */
static bool
is_prepared(struct observer *o, const struct tree_member *self)
{
	if (o->promoted == 0)
		o->promoted = replica_index(o->base.replica);
	return engine_tree_time_ns(&o->base.engine) >
	    self->since_ns + LIMIT_TURNS_S / 2 * NS_PER_S ||
	    checkpoint_has(&o->base.checkpointer, o->promoted);
}

/* One that is to observe may still lead the group, until another one can. */
static bool
is_in_group(const struct observer *o, uint64_t id)
{
	unsigned i = 0;

	while (i < o->told.n_members && o->told.members[i].id != id)
		i++;
	return i < o->told.n_members;
}

/* Who may vote, or all that are in the group; and that host in any case. */
static void
list_roster(const struct observer *o, uint64_t one, bool may_vote, struct roster *ret)
{
	struct store_txn *txn = store_begin(o->base.engine.store, STORE_READ);
	struct tree_member m;

	*ret = (struct roster){.sealed = true, .at_ns = tree_members_ns(txn)};
	for (uint64_t id = 0; ret->n <= LIMIT_MEMBERS && tree_member_next(txn, id, &id, &m);) {
		if (m.observes && id != one && (may_vote || !is_in_group(o, id)))
			continue;
		ret->hosts[ret->n] = guests_host(id, &m);
		ret->hosts[ret->n++].observes = id == one && m.observes;
	}
	store_abort(txn);
}

/* Whom to ask after a start without a store, and that this host observes. */
static int
save_roster(struct observer *o)
{
	struct roster r;

	list_roster(o, o->conf.self, true, &r);
	return roster_save(o->conf.dir, &r);
}

void
part_hosts(void *ctx, uint64_t newcomer, struct roster *ret)
{
	struct observer *o = ctx;

	list_roster(o, newcomer, true, ret);
	snprintf(ret->shared, sizeof(ret->shared), "%s", o->conf.shared);
}

/* Its configuration is where it is known first that it has moved. */
static void
say_place(struct observer *o, const struct tree_member *there)
{
	struct roster_host h = guests_host(o->conf.self, there);

	if (strcmp(there->address, o->conf.address) == 0 && strcmp(there->name, o->conf.name) == 0)
		return;
	snprintf(h.name, sizeof(h.name), "%s", o->conf.name);
	snprintf(h.address, sizeof(h.address), "%s", o->conf.address);
	own_say(&o->place, &h, 0);
}

/* One alone may not have heard yet that this host has joined. */
bool
part_is_none(const struct observer *o)
{
	return o->removed || o->copy || (o->refused == NET_REFUSED_MEMBER && o->n_refused > 1);
}

/* What keeps the cluster from being written, as it says; what another host has besides is
 * no matter of this one. */
static bool
cluster_has_trouble(const struct observer *o)
{
	return o->fed && o->told.health != ENGINE_OK && o->told.trouble[0] != '\0';
}

bool
part_is_disk(const struct observer *o)
{
	return !o->removed && !o->copy && o->refused == NET_WELCOME && o->disk_error != 0;
}

const char *
part_trouble(struct observer *o)
{
	if (o->net != NULL && net_twin_text(o->net, o->text, sizeof(o->text)))
		return o->text;
	if (o->has_diverged)
		return DIVERGED_TEXT;
	if (part_is_none(o))
		snprintf(o->text, sizeof(o->text), "this host was removed from its cluster; to add "
		    "it again, run 'gov invite' on a member and 'gov join' here");
	else if (o->needed_level != 0)
		snprintf(o->text, sizeof(o->text), "this host's govfs is too old for cluster "
		    "feature level %u (it supports levels up to %u); upgrade govfs on this host",
		    o->needed_level, LEVEL_NEWEST);
	else if (o->refused == NET_REFUSED_KEY)
		snprintf(o->text, sizeof(o->text), "the cluster rejects this host's key; if its "
		    "disk was replaced, run 'gov member accept %s KEY' on a member (KEY is the "
		    "public key in %s/key)", o->conf.name, o->conf.dir);
	else if (o->disk_error != 0)
		(void)disk_trouble_text(o->conf.dir, o->disk_error, o->text, sizeof(o->text));
	else if (cluster_has_trouble(o))
		snprintf(o->text, sizeof(o->text), "upstream host %s reports: %s",
		    o->feeds, o->told.trouble);
	else if (!o->fed && o->health != ENGINE_OK)
		snprintf(o->text, sizeof(o->text), "no upstream host is reachable; if the "
		    "cluster's addresses have changed, update them with 'gov member move'");
	else
		return NULL;
	return o->text;
}
