/*
 * heal.c: a host whose log has lost entries takes its state anew.
 *
 * It was quarantined when it found out: it may have acknowledged what it lacks now, so
 * it has no vote.  A leader's checkpoint has all that was committed until then; the
 * damaged log is put aside, and the host goes on like one that has lost its disk
 * (guard_blank.c).
 *
 * One that is a group of its own has no others.  There gov fsck says what is lost, and
 * leaves word to go on without it (WAL_ANEW).
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "group/internal.h"

#define ASK_MS 1000

static int on_salvaged(void *, uint64_t index, const struct wal_entry *);

void
group_hold(struct group *g, bool removed)
{
	g->held = true; /* group_tick() gives leadership away */
	g->removed = g->removed || removed;
}

/* Who says that it leads, in the newest term that we hear of. */
void
heal_tick(struct group *g)
{
	const struct member *leader = NULL;
	uint64_t now = clock_now_ns();

	if (g->quarantine[0] == '\0' || g->begins ||
	    now - g->healing_ns < ASK_MS * NS_PER_MS)
		return;
	for (unsigned i = 0; i < g->n_members; i++) {
		const struct member *m = &g->members[i];

		if (!m->self && m->up && m->leads != 0 && !m->stranger &&
		    (leader == NULL || m->leads > leader->leads))
			leader = m;
	}
	if (leader == NULL)
		return;
	g->healing_ns = now;
	g->ops->behind(g->ops_ctx, leader->conf.id, 0);
}

/* A log that begins behind that entry, with no vote.  0 or -errno. */
int
heal_log(struct group *g, uint64_t term)
{
	struct wal_recovery found;
	int err = g->n_members == 1 ? 0 : blank_forget(g);

	g->mends = false; /* it isn't tried again before the next start */
	if (err == 0)
		err = logbase_put_aside(g->conf.dir);
	if (err == 0)
		err = log_begin(g, &found);
	if (err == 0)
		err = wal_set_term_vote(g->wal, term, 0);
	return err;
}

/* ---- alone ---- */

static void
word_path(const struct group *g, char ret[LIMIT_PATH])
{
	snprintf(ret, LIMIT_PATH, "%s/" WAL_ANEW, g->conf.dir);
}

void
heal_salvage(struct group *g)
{
	char path[LIMIT_PATH], dir[LIMIT_PATH];
	struct wal_salvaged s;

	word_path(g, path);
	if (g->n_members > 1 || access(path, F_OK) != 0)
		return;
	snprintf(dir, sizeof(dir), "%s/wal", g->conf.dir);
	g->mends = wal_salvage(dir, g->published + 1, on_salvaged, g, &s) == 0;
	if (g->mends)
		g->published = s.last;
}

static int
on_salvaged(void *ctx, uint64_t index, const struct wal_entry *e)
{
	disk_hand_over(ctx, index, e);
	return 0;
}

bool
group_mends(const struct group *g)
{
	return g->mends && !g->begins;
}

void
heal_done(struct group *g)
{
	char path[LIMIT_PATH];

	word_path(g, path);
	(void)unlink(path);
	g->mends = false;
}
