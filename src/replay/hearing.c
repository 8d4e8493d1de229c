/*
 * hearing.c: in a burst of new contents, no events for those that nobody watches.
 *
 * An event is owed to the watches that were there when its content was shown: who comes
 * later reads that content.  So one look at all marks (caller/marks.c) decides for all that
 * was shown before it began.  It costs what some dozens of events do, and is taken only
 * where it spares more.
 *
 * Events wait for the next look only where the last one, a moment ago, found nobody for any
 * of them: so no watcher waits but one that has come in the middle of the burst, and that one
 * once.  Nothing is left out on the word of an older look.
 */
#include "config.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/busy.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/metric.h"
#include "replay/replay_internal.h"

/* What one event costs a host: two processes woken five times. */
#define EVENT_NS UINT64_C(100000)
/* Before the first look: that of a host with a hundred processes. */
#define LOOK_NS NS_PER_MS

static bool pays(const struct hearing *, unsigned n_events);
static void look(struct replay *);
static void on_looked(void *, const struct marks *);

void
hearing_open(struct replay *r)
{
	struct hearing *h = &r->hearing;
	struct statx st;

	h->cost_ns = LOOK_NS;
	/* So the kernel doesn't ask us. */
	h->can = r->conf.callers != NULL &&
	    statx(r->conf.mount_fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &st) == 0;
	if (!h->can)
		return;
	h->major = st.stx_dev_major;
	h->minor = st.stx_dev_minor;
}

/* A descriptor that changes hands may be missed by one look: so the one before counts, too. */
static bool
is_marked(const struct hearing *h, uint64_t ino)
{
	return marks_have(&h->marks[0], ino) || marks_have(&h->marks[1], ino);
}

/* In this span of LIMIT_UNHEARD_MS, and the one before. */
static void
count_shown(struct hearing *h, uint64_t now, bool unmarked)
{
	const uint64_t span = LIMIT_UNHEARD_MS * NS_PER_MS;

	if (now - h->span_ns >= span) {
		h->n_unmarked_before = now - h->span_ns < 2 * span ? h->n_unmarked : 0;
		h->n_in_span = h->n_unmarked = 0;
		h->span_ns = now;
	}
	h->n_in_span++;
	h->n_unmarked += unmarked;
}

void
hearing_shown(struct replay *r, struct op *op)
{
	struct hearing *h = &r->hearing;
	uint64_t now = clock_now_ns();
	bool fresh = h->looked_ns != 0 && now - h->looked_ns < LIMIT_MARKS_MS * NS_PER_MS;
	bool unmarked = fresh && !is_marked(h, op->change.node) && !is_marked(h, op->change.dir);

	op->nth = ++h->n_shown;
	count_shown(h, now, unmarked);
	if (!unmarked || !(pays(h, h->n_unmarked) || pays(h, h->n_unmarked_before)))
		h->hurried = op->nth;
	if (!fresh && pays(h, h->n_in_span))
		look(r);
}

void
replay_hurry(struct replay *r)
{
	r->hearing.hurried = r->hearing.n_shown;
	replay_soon(r);
}

uint64_t
hearing_until(struct replay *r, const struct op *op)
{
	struct hearing *h = &r->hearing;
	uint64_t look_ns = op->queued_ns + LIMIT_UNHEARD_MS * NS_PER_MS;

	if (op->nth <= h->covered || op->nth <= h->hurried)
		return 0;
	if (r->queue != NULL || r->behind_rev != 0) {
		/* What waits behind them needn't wait for all their events, either. */
		if (pays(h, (unsigned)(h->n_shown - op->nth)))
			look(r);
		return 0;
	}
	if (clock_now_ns() < look_ns)
		return look_ns;
	look(r);
	return h->looks ? op->queued_ns + LIMIT_UNHEARD_LATE_MS * NS_PER_MS : 0;
}

bool
hearing_is_unheard(struct replay *r, const struct op *op, uint64_t dir)
{
	const struct knode *node = kview_find(r->conf.kview, op->change.node);
	const struct knode *parent = kview_find(r->conf.kview, dir);

	if (!op->shown || op->nth > r->hearing.covered)
		return false;
	/* Pages go by an event.  F_NOTIFY of fcntl(2) is in no fdinfo: any open directory. */
	if ((node != NULL && (node->paged || node->alias != 0)) ||
	    (parent != NULL && parent->n_users > 0))
		return false;
	return !is_marked(&r->hearing, op->change.node) && !is_marked(&r->hearing, dir);
}

static bool
pays(const struct hearing *h, unsigned n_events)
{
	if (fault_get(FAULT_marks_free) != 0)
		return h->can && n_events > 1;
	return h->can && n_events >= LIMIT_REPLAY_FEW && n_events * EVENT_NS > h->cost_ns;
}

static void
look(struct replay *r)
{
	struct hearing *h = &r->hearing;

	if (h->looks)
		return;
	h->asked = h->n_shown;
	h->looks = marks_look(r->conf.callers, h->major, h->minor, on_looked, r);
}

static void
on_looked(void *arg, const struct marks *found)
{
	struct replay *r = arg;
	struct hearing *h = &r->hearing;

	busy("replaying changes");
	h->looks = false;
	h->marks[1] = h->marks[0];
	h->marks[0] = *found;
	h->covered = h->asked;
	h->looked_ns = clock_now_ns();
	/* What couldn't be known this time may be the next. */
	if (h->marks[1].all)
		h->marks[1] = *found;
	if (!found->all) {
		h->cost_ns = found->took_ns;
		metric_time(METRIC_marks_time, found->took_ns);
	}
	/* Somebody may have come, for whom they have waited. */
	for (const struct op *op = r->due; op != NULL; op = op->next)
		if (op->nth > h->hurried &&
		    (is_marked(h, op->change.node) || is_marked(h, op->change.dir)))
			h->hurried = op->nth;
	replay_pump(r);
}
