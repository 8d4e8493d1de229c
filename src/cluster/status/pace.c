/*
 * pace.c: when revisions were first heard of: a mark for each tenth of a second in which
 * there was one.
 */
#include "config.h"

#include "base/clock.h"
#include "status/monitor_internal.h"

#define MARK_NS (100 * NS_PER_MS)

void
pace_note(struct pace *p, uint64_t rev, uint64_t now_ns)
{
	struct pace_mark *last = &p->marks[(p->n + PACE_MARKS - 1) % PACE_MARKS];

	if (p->n > 0 && rev <= last->rev)
		return;
	if (p->n > 0 && now_ns - last->ns < MARK_NS)
		last->rev = rev;
	else
		p->marks[p->n++ % PACE_MARKS] = (struct pace_mark){now_ns, rev};
}

/* Of who is behind the oldest mark, it is the least. */
void
pace_behind(const struct pace *p, uint64_t shown, uint64_t at_ns, uint64_t *ret_revs,
    uint64_t *ret_ns)
{
	*ret_revs = *ret_ns = 0;
	for (uint64_t i = p->n; i > 0 && p->n - i < PACE_MARKS; i--) {
		const struct pace_mark *m = &p->marks[(i - 1) % PACE_MARKS];

		if (m->rev <= shown)
			break;
		if (m->ns > at_ns)
			continue;
		if (*ret_revs == 0)
			*ret_revs = m->rev - shown;
		*ret_ns = at_ns - m->ns;
	}
}
