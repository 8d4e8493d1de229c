/*
 * sweep.c: containers whose last child has gone, and nodes whose ttl is over.
 *
 * Each door removes those that it finds: where two do, one is refused.
 */
#include "config.h"

#include "zk/zk_internal.h"

#include "base/clock.h"
#include "base/container.h"

/* In one deal: one that has got a child meanwhile keeps the others until the next sweep. */
#define SWEEP_NODES 256

/* A lock's parent is empty for a moment all the time. */
static bool
is_over(const struct zk *zk, const struct copy_key *k, uint64_t now_ns)
{
	const struct key_facts *f = &k->facts;

	if (f->mark == 0 || (f->mark & MARK_SESSION) || f->lease != 0 || k->n_children > 0)
		return false;
	if (f->mark == MARK_CONTAINER)
		return k->below.n_made > 0 && k->below.rev <= zk->swept_rev;
	return now_ns / NS_PER_MS > f->modified_ns / NS_PER_MS + f->mark;
}

static void sweep_some(struct zk *);

static void
on_swept(struct copy_ask *ask, int err, struct slice why)
{
	if (err == 0)
		sweep_some(container_of(ask, struct zk, sweeping));
}

static void
sweep_some(struct zk *zk)
{
	const struct copy_key *top = copy_find(zk->copy, SLICE_EMPTY);
	uint64_t now_ns = copy_time_ns(zk->copy);
	struct buf items;
	unsigned n = 0;

	buf_init(&items, LIMIT_FILE_MAX);
	for (const struct copy_key *k = top; k != NULL && n < SWEEP_NODES; k = copy_next(k, top)) {
		if (!is_over(zk, k, now_ns))
			continue;
		deal_add(&items, &(const struct deal_item){.what = DEAL_GUARD, .path = k->path,
		    .flags = DEAL_VERSION, .created = k->facts.created, .version = k->facts.version,
		    .label_version = k->facts.label_version});
		deal_add(&items, &(const struct deal_item){.what = DEAL_DELETE, .path = k->path});
		n++;
	}
	zk->sweeping.done = on_swept;
	if (n > 0 && buf_error(&items) == 0)
		copy_deal(zk->copy, &zk->sweeping, NULL, SLICE_EMPTY,
		    slice_str("delete empty containers and expired TTL znodes"),
		    buf_slice(&items));
	buf_fini(&items);
}

void
sweep(struct zk *zk)
{
	if (zk->status->whole && zk->status->health == DOORWAY_OK && zk->sweeping.id == 0) {
		zk->swept_rev = zk->sweeping_rev;
		zk->sweeping_rev = zk->status->rev;
		sweep_some(zk);
	}
}
