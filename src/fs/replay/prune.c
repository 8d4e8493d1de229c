/*
 * prune.c: a burst of changes in a directory that somebody has only looked at, once.
 *
 * Events are raised wherever the kernel has a node, for somebody may watch it (begin.c), and
 * the kernel keeps all that find(1) has ever met.  So it is asked to forget the directory and
 * its files, as it would for want of memory.  What is watched, open or mounted it doesn't
 * forget, in whatever container: nothing here has to know who that is.  Who comes later looks
 * the directory up, and is told from then on.  (To find the watches in /proc instead costs
 * more than the events that merge.c leaves of a burst.)
 */
#include "config.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/metric.h"
#include "replay/replay_internal.h"
#include "tree/tree.h"

struct pruned {
	struct kview *kview;
	bool in_use;
	unsigned n;
	uint64_t nodes[LIMIT_PRUNE_NAMES + 1];
};

/* To drop pages the kernel may have to wait for us. */
static void
add_pruned(void *arg, const char *name, uint64_t ino)
{
	struct pruned *p = arg;

	if (!kview_known(p->kview, ino))
		return;
	p->in_use |= kview_was_used(p->kview, ino) || kview_find(p->kview, ino)->paged;
	p->nodes[p->n++] = ino;
}

/*
 * A large directory is not listed.  The kernel has got most of its nodes there from this burst, so
 * they are among the newest.  A node that is missed only keeps the directory in the kernel.
 */
static void
find_nodes(struct store_txn *t, uint64_t dir, struct pruned *p)
{
	const struct knode *node = kview_newest(p->kview);
	struct walk w = {.steps = LIMIT_PRUNE_NAMES};
	char name[LIMIT_NAME + 1];
	uint64_t parent;

	if (!kview_walk(p->kview, t, dir, &w, add_pruned, p) || p->in_use)
		return;
	p->n = 0;
	for (unsigned i = 0; node != NULL && i < LIMIT_PRUNE_NAMES; i++, node = node->older) {
		if (kview_name_of(p->kview, t, node->ino, &parent, name) && parent == dir)
			add_pruned(p, name, node->ino);
	}
}

/*
 * What is forgotten in vain is looked up again: no more of that than there were calls.  Of a
 * directory that is watched the kernel loses the name, and lists its parent to find it for
 * the helper: so one that it has spared is tried only in a long burst.
 */
static void
prune_dir(struct replay *r, struct store_txn *t, uint64_t dir, unsigned n_calls)
{
	struct pruned p = {.kview = r->conf.kview};

	if (!kview_known(p.kview, dir) ||
	    (kview_find(p.kview, dir)->spared && n_calls < LIMIT_PRUNE_NAMES))
		return;
	find_nodes(t, dir, &p);
	if (p.n > n_calls)
		return;
	add_pruned(&p, "", dir);
	if (p.in_use)
		return;
	kview_prunes(p.kview, dir);
	metric_add(METRIC_replay_prunes, 1);
	r->awaits_forgets = r->conf.prune(r->conf.arg, p.nodes, p.n);
}

/* A new one takes the place of that which has been quiet for longest. */
static struct burst *
burst_in(struct replay *r, uint64_t dir)
{
	struct burst *b = r->bursts;
	uint64_t now = clock_now_ns();

	for (unsigned i = 1; i < LIMIT_BURSTS && b->dir != dir; i++)
		if (r->bursts[i].dir == dir || r->bursts[i].last_ns < b->last_ns)
			b = &r->bursts[i];
	if (b->dir != dir || now - b->last_ns > LIMIT_BURST_MS * NS_PER_MS)
		*b = (struct burst){.dir = dir, .prunes_at = LIMIT_PRUNE_CALLS};
	b->last_ns = now;
	return b;
}

unsigned
prune_calls_left(const struct replay *r, uint64_t dir)
{
	for (const struct burst *b = r->bursts; b < r->bursts + LIMIT_BURSTS; b++)
		if (b->dir == dir)
			return b->prunes_at - b->n_calls;
	return LIMIT_PRUNE_CALLS;
}

void
prune_after_call(struct replay *r, struct store_txn *t)
{
	uint64_t dir = r->request.dir;
	struct burst *b;

	if (r->conf.prune == NULL || r->halting || dir == 0 || dir == TREE_ROOT)
		return;
	b = burst_in(r, dir);
	if (++b->n_calls < b->prunes_at)
		return;
	prune_dir(r, t, dir, b->n_calls);
	b->n_calls = 0;
	b->prunes_at = MIN(2 * b->prunes_at, LIMIT_PRUNE_NAMES);
}

bool
prune_may_take_stage(const struct replay *r)
{
	return r->conf.prune != NULL && !r->halting && r->n_queued == 0 && r->behind_rev == 0;
}

/* The kernel keeps a directory while it caches a name there, and the stage is in .gov. */
void
replay_prune_outside(struct replay *r, const uint64_t *nodes, unsigned n)
{
	const uint64_t stage = KVIEW_STAGE;

	if (!prune_may_take_stage(r))
		return;
	(void)r->conf.prune(r->conf.arg, &stage, 1);
	r->awaits_forgets = r->conf.prune(r->conf.arg, nodes, n);
}

void
replay_kernel_heard(struct replay *r)
{
	r->awaits_forgets = false;
}
