/*
 * members.c: from the links into the tree, and from there to every host.
 */
#include "config.h"

#include "engine/members.h"

#include <errno.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/conf.h"
#include "base/log.h"
#include "engine/engine_internal.h"
#include "engine/guests.h"
#include "hosts/hosts.h"
#include "net/key.h"
#include "net/net.h"
#include "tree/tree.h"

enum { EXPIRY_CHECK_S = 5 };

static void expire_observer(struct members *);
static bool may_go_on(struct members *, bool refused, bool is_in_list);
static void let_go(struct members *, const struct roster *);
static bool anybody_leaves(const struct roster *);
static void take_roster(struct members *, struct roster *);
static bool is_complete(struct members *, const struct roster *);
static void say_proven(struct members *, const struct group_member_conf *);
static void use_roster(struct members *, const struct roster *);
static void say_own(struct members *, const struct roster *);

void
members_open(struct members *m)
{
	const struct group_conf *conf = group_conf(m->group);
	struct net *links = group_links(m->group);
	int err;

	m->changed = true;
	m->own = (struct own){.engine = m->engine, .dir = conf->dir, .again = &m->changed};
	err = roster_load(conf->dir, &m->saved);
	if (err != 0 && err != -ENOENT)
		log_warn("engine: cannot read %s/members: %s; recreating the file", conf->dir,
		    strerror(-err));
	if (err != 0)
		m->saved = (struct roster){0};
	for (unsigned i = 0; i < m->saved.n; i++) {
		const struct roster_host *h = &m->saved.hosts[i];

		(void)net_peer_key(links, h->id, h->key);
		if (h->met[0] != '\0')
			net_peer_met(links, h->id, h->met);
	}
	m->sealed = m->saved.sealed;
	if (m->sealed)
		net_only_sealed(links);
}

/*
 * Who was off while he was told to observe gets no more entries: the leader says it as it
 * refuses him.  Without its word he waits, for he may just be new to them, and then observes
 * all the same: who does is told, also that he is no host of the cluster.
 */
static bool
is_stranger(struct members *m)
{
	uint64_t now = clock_now_ns();
	unsigned n;

	if (!m->sealed || group_refused_by(m->group, &n) <= n / 2)
		m->strange_ns = 0;
	else if (m->strange_ns == 0)
		m->strange_ns = now;
	return m->strange_ns != 0 && (group_told_to_observe(m->group) ||
	    now - m->strange_ns > LIMIT_STRANGE_S * NS_PER_S);
}

/* While this host turns, the list on the disk tells the next govfsd what to begin as. */
static int
save_list(const struct members *m, const struct roster *r)
{
	return own_turns(&m->own) ? -EBUSY : roster_save(group_conf(m->group)->dir, r);
}

/* Who is reached where he says, and not where the others think: he may not find the leader,
 * and the leader not him.  This host may be the only one that knows it, and moves next. */
static void
say_moved(struct members *m)
{
	struct net *links = group_links(m->group);

	for (unsigned i = 0; links != NULL && i < m->saved.n; i++) {
		struct roster_host *h = &m->saved.hosts[i], moved = *h;
		const char *place = net_peer_place(links, h->id);

		if (place == NULL || strcmp(place, h->address) == 0)
			continue;
		snprintf(moved.address, sizeof(moved.address), "%s", place);
		if (strcmp(h->met, place) != 0) {
			snprintf(h->met, sizeof(h->met), "%s", place);
			(void)save_list(m, &m->saved);
		}
		if (clock_now_ns() - m->own.said_ns >= NS_PER_S)
			own_say(&m->own, &moved, 0); /* one after the other */
	}
}

/* Another machine was this host before. */
static void
look_for_twin(struct members *m)
{
	struct net *links = group_links(m->group);
	bool first;

	if (links != NULL && net_twin(links, &first) != NULL && !first)
		group_hold(m->group, true);
}

/* Not the saved list: FRAME_KEYS advances its time, but leaves removed hosts in it. */
static void
send_roster(struct members *m)
{
	struct roster r;

	take_roster(m, &r);
	roster_print(&r, group_frame(m->group));
	group_send_all(m->group, FRAME_ROSTER);
}

/* Who is behind, and refuses the only one who could bring it up to date, needs that. */
static void
tell_keys(struct members *m)
{
	uint64_t now = clock_now_ns();
	struct buf *b;

	if (!m->all || !m->sealed || m->saved.n < 3 ||
	    now - m->keys_ns < LIMIT_KEYS_TOLD_S * NS_PER_S)
		return;
	m->keys_ns = now;
	send_roster(m);
	b = group_frame(m->group);
	buf_u64(b, m->saved.at_ns);
	buf_u32(b, m->saved.n);
	for (unsigned i = 0; i < m->saved.n; i++) {
		buf_u64(b, m->saved.hosts[i].id);
		buf_raw(b, m->saved.hosts[i].key, sizeof(m->saved.hosts[i].key));
	}
	group_send_all(m->group, FRAME_KEYS);
}

/* Of who may change other hosts' places at all.  A time that is still to come would keep
 * this host from what the tree says later. */
static bool
may_tell(const struct members *m, uint64_t by, uint64_t at_ns)
{
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	struct slice places;
	bool held = tree_allowed_get(txn, by, &places);

	store_abort(txn);
	return !held && at_ns <= engine_tree_time_ns(m->engine) + LIMIT_CLOCK_APART_MS * NS_PER_MS;
}

static bool
is_newer(const struct members *m, uint64_t by, uint64_t at_ns)
{
	return m->all && m->sealed && at_ns > m->saved.at_ns && may_tell(m, by, at_ns);
}

void
members_told_keys(struct members *m, uint64_t by, struct reader *r)
{
	struct roster newer = m->saved;
	struct slice keys;
	uint32_t n;

	newer.at_ns = reader_u64(r);
	n = reader_u32(r);
	keys = reader_rest(r);
	if (!reader_done(r) || keys.len != n * (sizeof(uint64_t) + NET_KEY) ||
	    !is_newer(m, by, newer.at_ns))
		return;
	for (reader_init(r, keys); n > 0; n--) {
		uint64_t id = reader_u64(r);
		struct slice key = reader_raw(r, NET_KEY);

		for (unsigned i = 0; i < newer.n; i++) {
			if (newer.hosts[i].id == id && id != group_conf(m->group)->self &&
			    net_peer_key(group_links(m->group), id, key.ptr) == 0)
				memcpy(newer.hosts[i].key, key.ptr, NET_KEY);
		}
	}
	if (save_list(m, &newer) == 0)
		m->saved = newer; /* or when it is told again */
}

static bool
has_missed_change(const struct members *m, uint64_t at_ns)
{
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	const bool has_missed = at_ns > tree_members_ns(txn);

	store_abort(txn);
	return has_missed;
}

/* Only adds hosts.  The tree corrects the list when this host applies the change that it missed. */
void
members_told_roster(struct members *m, uint64_t by, struct slice text)
{
	struct roster told, merged = m->saved;

	if (group_leader_id(m->group) != 0 || !m->sealed || roster_parse(text, &told) != 0)
		return;
	/* FRAME_KEYS may already have given this host's list the sender's time. */
	if (told.at_ns < m->saved.at_ns || !has_missed_change(m, told.at_ns) ||
	    !may_tell(m, by, told.at_ns))
		return;
	for (const struct roster_host *h = told.hosts; h < told.hosts + told.n; h++) {
		if (merged.n < LIMIT_MEMBERS && roster_find(&merged, h->id) == NULL)
			merged.hosts[merged.n++] = *h;
	}
	if (merged.n == m->saved.n || save_list(m, &merged) != 0)
		return;
	m->saved = merged;
	use_roster(m, &merged);
}

void
members_tick(struct members *m, uint32_t level)
{
	const struct group_conf *conf = group_conf(m->group);
	bool seals = level >= LEVEL_SEALED && !m->sealed, strange = is_stranger(m), old;
	struct roster r;
	int err;

	look_for_twin(m);
	tell_keys(m);
	expire_observer(m);
	if (m->sealed)
		say_moved(m);
	/* Of what it has read so far, some keys may be long gone: believing them, it would
	 * refuse those who have the rest.  Where nobody knows it there is no rest to come. */
	if (level < LEVEL_KEYS || (group_is_behind(m->group) && !strange) ||
	    (m->all && !m->changed && !seals && !strange))
		return;
	take_roster(m, &r);
	/* A tree that comes from long ago goes on, unless nobody talks to this host. */
	old = r.at_ns < m->saved.at_ns;
	if (old && !strange) {
		m->changed = false;
		return;
	}
	if (m->sealed && !may_go_on(m, strange, roster_find(&r, conf->self) != NULL))
		return;
	if (old)
		return;
	let_go(m, &r);
	if (!m->sealed && !is_complete(m, &r))
		return;
	r.sealed = m->sealed || seals;
	err = m->all && memcmp(&r, &m->saved, sizeof(r)) == 0 ? 0 : save_list(m, &r);
	if (err != 0) {
		log_debug("engine: members: %s", strerror(-err));
		return; /* at the next tick */
	}
	m->saved = r;
	m->all = true;
	m->changed = anybody_leaves(&r); /* until it has gone */
	m->sealed = r.sealed;
	use_roster(m, &r);
	if (seals && r.n > 1)
		log_info("engine: all hosts have registered their keys; peer keys are now "
		    "enforced");
}

/* Its links are there for what is under way until nobody counts on its vote any more; or
 * they have heard of that before this host, and don't listen to it. */
static bool
is_needed(struct members *m)
{
	unsigned n;

	return group_term_led(m->group) != 0 || group_links(m->group) == NULL ||
	    (group_counts_on(m->group, engine_self(m->engine)) &&
	    group_refused_by(m->group, &n) == 0);
}

/* What this host is to be, as the tree says; false: it is none there. */
static bool
find_own_part(const struct members *m, enum host_part *ret)
{
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	struct tree_member t;
	bool listed = tree_member_get(txn, engine_self(m->engine), &t);

	store_abort(txn);
	if (listed)
		*ret = tree_member_part(&t);
	return listed;
}

/* As a host of the group, whose list it is among. */
static bool
may_go_on(struct members *m, bool refused, bool is_in_list)
{
	struct part_view v = {.in_group = true, .refused = refused, .needed = is_needed(m),
	    .turning = own_turns(&m->own)};

	v.listed = find_own_part(m, &v.part);
	switch (part_next(&v)) {
	case PART_STAYS:
	case PART_TELLS:
		own_stay(&m->own);
		return true;
	case PART_TURNS:
		if (!own_turns(&m->own)) {
			struct roster r = m->saved;

			if (group_told_to_observe(m->group))
				log_info("engine: the leader reports that this host was demoted to "
				    "observer");
			own_turn(&m->own, &r, true);
		}
		return !own_turns(&m->own) && is_in_list;
	case PART_WAITS: /* it leads, maybe, and sees to it that another one can */
		return is_in_list;
	case PART_OUT:
		break;
	}
	log_error("engine: this host was removed from its cluster");
	group_hold(m->group, true);
	m->changed = false;
	return false;
}

static bool
anybody_leaves(const struct roster *r)
{
	for (unsigned i = 0; i < r->n; i++) {
		if (part_observes(r->hosts[i].part) || r->hosts[i].part == PART_LEAVES)
			return true;
	}
	return false;
}

/* As its configuration says; or as it finds the others, if that says everywhere. */
static void
take_own(struct members *m, struct roster_host *h)
{
	const struct group_member_conf *conf = group_member_find(m->group, h->id);
	struct net *links = group_links(m->group);

	memcpy(h->name, conf->name, sizeof(h->name));
	if (conf->fixed)
		memcpy(h->address, conf->address, sizeof(h->address));
	else if (conf_is_anywhere(h->address) && links != NULL)
		(void)net_own_place(links, h->address);
}

/* Until the tree says anything else of it. */
static void
keep_met(const struct members *m, struct roster_host *h)
{
	const struct roster_host *old = roster_find(&m->saved, h->id);

	if (old != NULL && strcmp(old->address, h->address) == 0)
		memcpy(h->met, old->met, sizeof(h->met));
}

/* The higher, the better the group does without it. */
static int
spare_rank(struct members *m, const struct roster_host *h)
{
	if (h->id == engine_self(m->engine) || group_counts_on(m->group, h->id))
		return 0;
	return part_observes(h->part) ? 3 : group_has(m->group, h->id) ? 1 : 2;
}

/* The tree has given the place of a demoted host to another before the group has. */
static void
drop_spare(struct members *m, struct roster *r)
{
	struct roster_host *spare = r->hosts, *last = &r->hosts[--r->n];

	for (struct roster_host *h = r->hosts; h <= last; h++) {
		if (spare_rank(m, h) > spare_rank(m, spare))
			spare = h;
	}
	memmove(spare, spare + 1, (size_t)(last - spare) * sizeof(*spare));
	memset(last, 0, sizeof(*last));
}

/* As the tree has them: each host knows best where it is. */
static void
take_roster(struct members *m, struct roster *ret)
{
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	struct tree_member t;
	uint64_t id = 0;

	*ret = (struct roster){.at_ns = tree_members_ns(txn)};
	while (tree_member_next(txn, id, &id, &t)) {
		struct roster_host *h = &ret->hosts[ret->n];

		if (tree_member_part(&t) == PART_OBSERVES && !group_has(m->group, id))
			continue;
		ret->n++;
		*h = guests_host(id, &t);
		h->part = tree_member_part(&t);
		if (id == group_conf(m->group)->self)
			take_own(m, h);
		else
			keep_met(m, h);
		if (ret->n > LIMIT_MEMBERS)
			drop_spare(m, ret);
	}
	store_abort(txn);
}

/* Are all there that were configured?  Else the leader says what it knows. */
static bool
is_complete(struct members *m, const struct roster *r)
{
	const struct group_conf *conf = group_conf(m->group);
	bool complete = true;

	for (unsigned i = 0; i < conf->n_members; i++) {
		if (roster_find(r, conf->members[i].id) != NULL)
			continue;
		complete = false;
		if (group_leads(m->group))
			say_proven(m, &conf->members[i]);
	}
	return complete;
}

/* What its link has proven, before the others know it: the leader's word counts. */
static void
say_proven(struct members *m, const struct group_member_conf *host)
{
	const struct group_conf *conf = group_conf(m->group);
	uint8_t key[32], data[32 + 64];
	struct command c = {.kind = COMMAND_member,
	    .name = slice_str(host->name),
	    .node = host->id};

	if (host->id == conf->self)
		memcpy(key, conf->key->shown, sizeof(key));
	else if (!net_peer_proven(group_links(m->group), host->id, key))
		return;
	c.data = slice_of(data, own_data(key, host->address, data));
	(void)propose_now(m->propose, &c, 1); /* or at the next tick */
}

/* Other hosts, or who is invited. */
static bool
others_may_call(struct store_txn *txn)
{
	struct tree_invite invite;
	struct tree_member one;
	uint64_t id;

	return tree_invite_next(txn, 0, &id, &invite) ||
	    (tree_member_next(txn, 0, &id, &one) && tree_member_next(txn, id, &id, &one));
}

/* As the host's configuration says it to all: a label zone=... */
static void
zone_of(struct store_txn *txn, const char *host, char *ret, size_t size)
{
	static const char label[] = "\nzone=";
	char path[128], text[LIMIT_HOST_FACTS_BYTES + 2] = "\n";
	const char *at;
	struct slice labels;
	uint64_t node;

	snprintf(path, sizeof(path), "nodes/%s/labels", host);
	node = tree_lookup_path(txn, slice_str(path));
	if (node == 0)
		return;
	labels = tree_content(txn, node);
	snprintf(text + 1, sizeof(text) - 1, "%.*s", (int)labels.len,
	    labels.len == 0 ? "" : (const char *)labels.ptr);
	at = strstr(text, label);
	if (at != NULL)
		snprintf(ret, size, "%.*s", (int)strcspn(at + strlen(label), "\n"),
		    at + strlen(label));
}

/* Before it is sealed, they are those that were configured. */
static void
use_roster(struct members *m, const struct roster *r)
{
	struct group_member_conf list[LIMIT_MEMBERS] = {0};
	struct net *links = group_links(m->group);
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	unsigned n_voters = tree_voters(txn);
	bool calls = others_may_call(txn);

	for (unsigned i = 0; i < r->n; i++) {
		const struct group_member_conf *conf = group_member_find(m->group,
		    r->hosts[i].id);

		list[i].id = r->hosts[i].id;
		list[i].fixed = conf != NULL && conf->fixed;
		list[i].part = r->hosts[i].part;
		zone_of(txn, r->hosts[i].name, list[i].zone, sizeof(list[i].zone));
		memcpy(list[i].name, r->hosts[i].name, sizeof(list[i].name));
		memcpy(list[i].address, r->hosts[i].address, sizeof(list[i].address));
	}
	store_abort(txn);
	if (r->sealed)
		group_set_members(m->group, list, r->n, n_voters);
	for (unsigned i = 0; i < r->n; i++)
		(void)net_peer_key(links, r->hosts[i].id, r->hosts[i].key);
	if (!r->sealed)
		return;
	net_only_sealed(links);
	if (calls)
		(void)group_listen(m->group);
	say_own(m, r);
}

static bool
has_session(const struct members *m, uint64_t host)
{
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	struct tree_session s = {0};

	while (s.host != host && tree_session_next(txn, s.id, &s))
		;
	store_abort(txn);
	return s.host == host;
}

/* Nobody has to listen to it any more: nobody counts on its vote; or it holds no lock, and
 * nothing that it has asked can still be done. */
static void
let_go(struct members *m, const struct roster *r)
{
	for (unsigned i = 0; i < r->n && group_leads(m->group); i++) {
		const struct roster_host *h = &r->hosts[i];
		struct command c = {.kind = COMMAND_member,
		    .name = slice_str(h->name),
		    .node = h->id};

		if (h->part == PART_LEAVES && !group_has(m->group, h->id))
			c.flags = MEMBER_GONE;
		else if (h->part == PART_DEMOTED && !has_session(m, h->id))
			c.flags = MEMBER_TURNED;
		if (c.flags != 0)
			(void)propose_now(m->propose, &c, 1);
	}
}

/* One per check.  The state machine decides again, because the host may return meanwhile. */
static void
expire_observer(struct members *m)
{
	struct command c = {.kind = COMMAND_member, .flags = MEMBER_EXPIRED};
	struct tree_meta meta = {0};
	struct tree_member host;
	struct store_txn *txn;
	bool found = false;

	if (!group_leads(m->group) || clock_now_ns() < m->expiry_ns)
		return;
	m->expiry_ns = clock_now_ns() + EXPIRY_CHECK_S * NS_PER_S;
	txn = store_begin(m->engine->store, STORE_READ);
	(void)tree_meta_get(txn, &meta);
	while (!found && tree_member_next(txn, c.node, &c.node, &host))
		found = hosts_has_expired(&host, meta.lived_ns);
	store_abort(txn);
	if (!found)
		return;
	c.name = slice_str(host.name);
	(void)propose_now(m->propose, &c, 1);
}

/* ---- this host ---- */

/* Its configuration is where it is known first that it has moved. */
static void
say_own(struct members *m, const struct roster *r)
{
	const struct group_conf *conf = group_conf(m->group);
	const struct roster_host *there = roster_find(r, conf->self);
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	struct tree_member t;
	bool same = there == NULL || !tree_member_get(txn, conf->self, &t) ||
	    (strcmp(t.address, there->address) == 0 && strcmp(t.name, there->name) == 0);

	store_abort(txn);
	if (!same)
		own_say(&m->own, there, 0);
}

bool
members_vouches(const struct members *m, uint64_t by, uint64_t host)
{
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	bool vouches = hosts_vouches(txn, by, host, engine_tree_time_ns(m->engine));

	store_abort(txn);
	return vouches;
}

bool
members_observes(const struct members *m, uint64_t id, const uint8_t key[32])
{
	struct store_txn *txn = store_begin(m->engine->store, STORE_READ);
	struct tree_member t;
	bool observes = tree_member_get(txn, id, &t) && part_observes(tree_member_part(&t)) &&
	    memcmp(t.key, key, sizeof(t.key)) == 0;

	store_abort(txn);
	return observes;
}

/* ---- who was invited ---- */

/* Who observes has no part in the group, but finds himself in the list. */
static void
hosts_for(void *ctx, uint64_t newcomer, struct roster *ret)
{
	struct members *m = ctx;
	const char *shared = group_conf(m->group)->shared;
	struct store_txn *txn;
	struct tree_member t;

	take_roster(m, ret);
	txn = store_begin(m->engine->store, STORE_READ);
	if (tree_member_get(txn, newcomer, &t) && t.observes &&
	    roster_find(ret, newcomer) == NULL) {
		ret->hosts[ret->n] = guests_host(newcomer, &t);
		ret->hosts[ret->n++].observes = true;
	}
	store_abort(txn);
	snprintf(ret->shared, sizeof(ret->shared), "%s", shared != NULL ? shared : "");
}

void
members_guest(struct members *m, const struct net_guest *guest)
{
	guests_take(m->engine, hosts_for, m, guest);
}
