/*
 * logbase.c: where the log begins, and what has to be known of what was before.
 *
 * Entries that are in checkpoints go, from the disk and from the core's memory.
 * Their end, its term and the list of members then stay beside the log, as what
 * libraft calls a snapshot.  It is never sent: a member that lacks entries which
 * nobody has any more hears so from the leader (FRAME_BEHIND), and who stands
 * above gets it a checkpoint.  One that has observed so far lacks them in its log
 * alone: it begins that behind its own tree, once it knows the members (FRAME_BEGIN).
 */
#include "config.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/log.h"
#include "group/internal.h"

/* Entries between two snapshots of the core's own accord. */
#define NEVER (1u << 30)
#define TELL_MS 1000
#define ANSWER_MS 200

static int begin_log(struct group *, struct logbase *, struct wal_recovery *);

/* ---- the log gets shorter ---- */

void
group_release(struct group *g, uint64_t index, uint64_t term)
{
	if (!g->started || g->closing || index <= g->logbase_index)
		return;
	g->release = index;
	g->release_term = term; /* the memory may have forgotten that one */
	raft_set_snapshot_threshold(&g->step.raft, 1); /* with the next entry */
}

void
group_forget(struct group *g, uint64_t index)
{
	if (!g->started || g->closing)
		return;
	g->forget = index;
	raft_set_snapshot_threshold(&g->step.raft, 1);
}

/* What a leader's memory may lose: the others that are here have it. */
static uint64_t
may_go(struct group *g)
{
	const struct raft *r = &g->step.raft;
	uint64_t index = g->forget;

	for (unsigned i = 0; step_is_leader(&g->step) && i < g->n_members; i++) {
		struct member *m = &g->members[i];
		uint64_t has = compat_progress_match(r, m->conf.id);

		if (!m->self && member_is_alive(g, m) && has < index)
			index = has;
	}
	return index > g->release ? index : g->release;
}

uint64_t
group_first(const struct group *g)
{
	return g->wal == NULL ? 0 : wal_first_index(g->wal);
}

/* The core asks what its memory of the log may begin with. */
int
logbase_snapshot(struct raft_fsm *fsm, struct raft_buffer *bufs[], unsigned *n)
{
	struct group *g = fsm->data;
	struct raft *r = &g->step.raft;
	uint64_t last = may_go(g);

	raft_set_snapshot_threshold(r, NEVER); /* until we ask again */
	if (last > step_last_applied(&g->step) || (g->release == 0 &&
	    last <= g->step.guard.first_index))
		return RAFT_BUSY;
	*bufs = raft_malloc(sizeof(**bufs));
	if (*bufs == NULL)
		return RAFT_NOMEM;
	(*bufs)->len = sizeof(uint64_t); /* nobody reads it */
	(*bufs)->base = raft_calloc(1, (*bufs)->len);
	if ((*bufs)->base == NULL) {
		raft_free(*bufs);
		return RAFT_NOMEM;
	}
	*n = 1;
	/* The last one that goes stays, so that its term is known. */
	raft_set_snapshot_trailing(r, (unsigned)(step_last_applied(&g->step) - last) + 1);
	return 0;
}

int
logbase_cut(struct group *g, const struct raft_snapshot *s)
{
	const struct logbase logbase = {.index = g->release,
	    .term = g->release_term,
	    .conf_index = s->configuration_index};
	struct buf b;
	int err;

	resume_note(g, s);
	if (g->release == 0)
		return 0; /* the memory alone */
	buf_init(&b, WAL_LOGBASE_BYTES);
	err = logbase_encode(&logbase, &s->configuration, &b);
	if (err == 0)
		err = wal_release(g->wal, logbase.index, buf_slice(&b));
	buf_fini(&b);
	if (err != 0) {
		log_error("group: cannot compact the Raft log: %s", strerror(-err));
		return RAFT_IOERR;
	}
	g->logbase_index = logbase.index;
	g->release = 0;
	return 0;
}

/* ---- a start ---- */

uint64_t
group_pending_base(const char *state_dir)
{
	uint8_t bytes[WAL_LOGBASE_BYTES];
	char dir[LIMIT_PATH];
	struct logbase base;
	size_t len;

	snprintf(dir, sizeof(dir), "%s/wal", state_dir);
	if (wal_peek_logbase(dir, bytes, &len) != 0 ||
	    logbase_decode(slice_of(bytes, len), &base) != 0)
		return 0;
	return base.begins ? base.index : 0;
}

int
logbase_open(struct group *g, struct wal_recovery *found)
{
	struct logbase s = {0};
	int err = 0;

	g->logbase_index = 0;
	g->io.log.first = found->first_index;
	if (wal_logbase(g->wal).len == 0)
		return found->first_index > 1 ? -EUCLEAN : 0;
	err = logbase_decode(wal_logbase(g->wal), &s);
	if (err == 0 && s.begins)
		err = begin_log(g, &s, found);
	if (err != 0)
		return err;
	if (found->first_index > s.index + 1 || found->last_index < s.index)
		return -EUCLEAN;
	g->logbase_index = s.index;
	g->io.log.snapshot = logbase_snapshot_new(&s);
	return g->io.log.snapshot == NULL ? -ENOMEM : 0;
}

/* The log is empty before it is said to have begun: a second try does no harm. */
static int
begin_log(struct group *g, struct logbase *s, struct wal_recovery *found)
{
	uint8_t bytes[WAL_LOGBASE_BYTES];
	size_t len = wal_logbase(g->wal).len;
	int err = wal_begin_at(g->wal, s->index + 1);

	if (err != 0)
		return err;
	found->first_index = g->io.log.first = s->index + 1;
	found->last_index = found->commit_index = s->index;
	memcpy(bytes, wal_logbase(g->wal).ptr, len);
	logbase_has_begun(bytes);
	err = wal_keep_logbase(g->wal, slice_of(bytes, len));
	return err != 0 ? err : logbase_decode(wal_logbase(g->wal), s);
}

/* What entries up to there became is in the store. */
int
logbase_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
	raft_free(buf->base);
	return 0;
}

/* ---- who is behind it ---- */

static void
tell_members(struct group *g, struct member *m)
{
	struct buf members;

	buf_init(&members, LIMIT_ARCHIVE_MEMBERS);
	group_configuration(g, &members);
	frame_begin(g, &g->io.frame);
	buf_u64(&g->io.frame, g->step.guard.first_index);
	buf_raw(&g->io.frame, members.ptr, members.len);
	if (members.len > 0 && buf_error(&members) == 0)
		(void)frame_send(g, m, FRAME_BEGIN, &g->io.frame);
	buf_fini(&members);
}

void
logbase_tick(struct group *g)
{
	struct buf *b = &g->io.frame;
	uint64_t now = clock_now_ns();

	if (!g->started || !step_is_leader(&g->step))
		return;
	for (unsigned i = 0; i < g->n_members; i++) {
		struct member *m = &g->members[i];

		if (m->self || !m->up || now - m->behind_ns < TELL_MS * NS_PER_MS ||
		    !compat_progress_lacks(&g->step.raft, m->conf.id))
			continue;
		/* Maybe it has them after all: where its log ends tells. */
		m->asked_log = !m->asked_log;
		if (m->asked_log) {
			blank_ask(g, m);
			m->behind_ns = now - (TELL_MS - ANSWER_MS) * NS_PER_MS;
			continue;
		}
		m->behind_ns = now;
		if (!member_votes(g, m))
			tell_members(g, m);
		frame_begin(g, b);
		buf_u64(b, g->step.guard.first_index);
		(void)frame_send(g, m, FRAME_BEHIND, b);
	}
}

/*
 * The leader says FRAME_BEHIND until it hears where this log ends, which a slow disk or a busy host
 * delays.  A log that is committed up to the leader's first entry can be continued.
 */
static bool
needs_checkpoint(struct group *g, uint64_t leader_term, uint64_t first)
{
	if (leader_term == 0 || g->begins)
		return false;
	if (!g->started)
		return true;
	return leader_term >= step_term(&g->step) && step_commit_index(&g->step) < first;
}

void
logbase_frame(struct group *g, struct member *m, struct reader *r)
{
	uint64_t first = reader_u64(r);

	if (reader_done(r) && needs_checkpoint(g, m->leads, first))
		g->ops->behind(g->ops_ctx, m->conf.id, first);
}

void
group_configuration(struct group *g, struct buf *out)
{
	struct raft *r = &g->step.raft;
	bool settled = step_pending_configuration(&g->step) == 0;
	const struct raft_configuration *c = settled ? step_configuration(&g->step) :
	    &g->step.guard.committed_conf;
	struct raft_buffer conf;

	if (!g->started || c->n == 0 || raft_configuration_encode(c, &conf) != 0)
		return;
	buf_reset(out);
	buf_u64(out, settled ? *compat_conf_index(r) :
	    g->step.guard.committed_conf_index);
	buf_raw(out, conf.base, conf.len);
	raft_free(conf.base);
}

int
logbase_begin(struct group *g, uint64_t index, uint64_t term, struct slice members)
{
	struct logbase s = {.begins = true, .index = index, .term = term,
	    .conf_index = 1};
	struct raft_configuration c;
	struct raft_buffer bytes;
	struct reader r;
	struct buf b;
	int err;

	if (members.len == 0 && (g->grows || g->conf.known) && g->n_members > 1) {
		return -EUCLEAN; /* it doesn't say who votes */
	} else if (members.len == 0) {
		err = io_configuration(g, &c);
	} else {
		reader_init(&r, members);
		s.conf_index = reader_u64(&r);
		members = reader_rest(&r);
		bytes.base = (void *)(uintptr_t)members.ptr;
		bytes.len = members.len;
		err = guard_member_decode(&bytes, &c) != 0 ? -EUCLEAN : 0;
	}
	buf_init(&b, WAL_LOGBASE_BYTES);
	if (err == 0)
		err = logbase_encode(&s, &c, &b);
	if (err == 0)
		err = wal_keep_logbase(g->wal, buf_slice(&b));
	buf_fini(&b);
	raft_configuration_close(&c);
	return err;
}
