/*
 * alarms.c: .gov/alarms, a file for each; empty is well.
 *
 * The number of one is made of its name: so it is the same for the next govfsd.
 */
#include "config.h"

#include <sys/stat.h>

#include <xxhash.h>

#include "base/clock.h"
#include "govdir/govdir_internal.h"
#include "status/monitor.h"

static uint64_t
alarm_ino(const struct alarm *a)
{
	return GOV_ALARM | (XXH3_64bits(a->name, strlen(a->name)) & (GOV_ALARM_BIT - 1));
}

uint64_t
gov_alarms_lookup(struct govdir *g, const char *name)
{
	const struct alarm *a = alarms_get(monitor_alarms(g->status.monitor), name);

	return a != NULL ? alarm_ino(a) : 0;
}

const struct alarm *
gov_alarm(struct govdir *g, uint64_t ino)
{
	const struct alarms *all = monitor_alarms(g->status.monitor);

	for (const struct alarm *a = all->list; a < all->list + all->n; a++) {
		if (alarm_ino(a) == ino)
			return a;
	}
	return NULL;
}

/* One that is over is an empty file to who still has it open. */
void
gov_alarms_attr(struct govdir *g, uint64_t ino, struct stat *ret)
{
	const struct alarm *a = gov_alarm(g, ino);

	ret->st_mode = S_IFREG | 0444;
	ret->st_mtim.tv_sec = a != NULL ? (time_t)(a->since_ns / NS_PER_S) : 0;
}

void
gov_alarms_walk(struct govdir *g, gov_each_fn *each, void *arg)
{
	const struct alarms *all = monitor_alarms(g->status.monitor);

	for (const struct alarm *a = all->list; a < all->list + all->n; a++)
		each(arg, a->name, alarm_ino(a), S_IFREG | 0444);
}
