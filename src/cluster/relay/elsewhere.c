/*
 * elsewhere.c: who can't be fed by this host is told of others that can.
 */
#include "config.h"

#include <string.h>

#include "base/clock.h"
#include "relay/relay_internal.h"
#include "tree/tree.h"

static void add_place(struct relay *, struct store_txn *, uint64_t id, unsigned *n);

bool
elsewhere_may_relay(struct relay *r, uint64_t host)
{
	struct store_txn *txn = store_begin(engine_store(r->engine), STORE_READ);
	struct slice paths;
	bool is_restricted = tree_allowed_get(txn, host, &paths);

	store_abort(txn);
	return !is_restricted;
}

static bool
can_offer(const struct follower *f)
{
	return f->may_relay && !f->sent_away;
}

void
elsewhere_look(struct relay *r, struct relay_status *s, struct upstream_place *ret)
{
	uint64_t self = engine_self(r->engine);
	const struct follower *f;

	relay_status_take(r->engine, s);
	*ret = (struct upstream_place){.n_followers = r->n_followers,
	    .leads = s->leader == self,
	    .held = !elsewhere_may_relay(r, self),
	    .lost = s->n_path > 1 && s->health != ENGINE_OK,
	    .path = s->path,
	    .n_path = s->n_path};
	LIST_FOREACH(f, &r->followers, link)
		ret->n_relays += can_offer(f);
	for (unsigned i = 0; i < s->n_members; i++)
		ret->others = ret->others || (s->members[i].alive &&
		    s->members[i].id != self);
}

/* It leads now: others have time to feed them. */
void
elsewhere_fewer(struct relay *r, struct relay_status *s)
{
	struct upstream_place p;
	struct follower *f;

	elsewhere_look(r, s, &p);
	LIST_FOREACH(f, &r->followers, link) {
		if (!f->sent_away && !f->insists)
			break;
	}
	if (f == NULL || !upstream_sheds(&p))
		return;
	f->sent_away = true;
	f->since_ns = r->told_ns;
	r->n_followers--;
	elsewhere_send(f);
}

/*
 * To one that follows us; from who leads rather to another that votes.  Each time
 * others are named first, or all who come would go the same way down.
 */
void
elsewhere_send(struct follower *f)
{
	struct relay *r = f->relay;
	struct store_txn *txn;
	struct relay_status s;
	struct upstream_place place;
	struct follower *other;
	unsigned n = 0, skip;

	upstream_sent_away(&r->away, f->id, clock_now_ns());
	elsewhere_look(r, &s, &place);
	skip = place.n_relays == 0 ? 0 : r->n_named++ % place.n_relays;
	txn = store_begin(engine_store(r->engine), STORE_READ);
	buf_u32(relay_begin(r), 0);
	for (unsigned i = 0; i < s.n_members && s.leader == engine_self(r->engine); i++) {
		if (s.members[i].alive && s.members[i].id != s.leader)
			add_place(r, txn, s.members[i].id, &n);
	}
	for (int round = 0; round < 2 && s.health == ENGINE_OK; round++) {
		unsigned i = 0;

		LIST_FOREACH(other, &r->followers, link) {
			if (can_offer(other) && (i++ < skip) == (round == 1) && other->fed)
				add_place(r, txn, other->id, &n);
		}
	}
	store_abort(txn);
	buf_put_u32_at(&r->frame, 0, n);
	relay_tell(f, RELAY_ELSEWHERE, &r->frame);
}

static void
add_place(struct relay *r, struct store_txn *txn, uint64_t id, unsigned *n)
{
	struct relay_place p = {.id = id};
	struct tree_member m;

	if (*n >= UPSTREAM_OFFERS || !tree_member_get(txn, id, &m))
		return;
	memcpy(p.key, m.key, sizeof(p.key));
	memcpy(p.name, m.name, sizeof(p.name));
	memcpy(p.address, m.address, sizeof(p.address));
	relay_place_put(&r->frame, &p);
	++*n;
}
