/*
 * blank.c: this host's log was made anew: what it asks of the others.
 *
 * guard_blank.c has the rules.  The file no-vote is in the state directory from
 * before the first entry until the host has its vote, so that a restart in
 * between changes nothing; it names the founder that was met.  Hosts that know no
 * FRAME_LOG tell of their logs when they stand for election, and of their terms
 * when asked.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/identity.h"
#include "base/log.h"
#include "group/internal.h"

/* Twice in the time that a person takes for at once; only while it is so. */
#define ASK_MS 100
/* Above the number of any query.  The reply echoes it, so it must not be QUERY_RECEIVING. */
#define QUERY_NONE UINT64_MAX
/* Flags of FRAME_LOG. */
#define SAYS_BLANK 1
#define SAYS_FOUNDER 2

static bool no_vote(const struct group_conf *);
static void tell_log_end(struct group *, struct member *, bool ask);
static void ask_log_ends(struct group *);
static void list_of(const struct group_conf *, struct list *ret);

/* A first entry without another is no more than the list configured then. */
int
blank_open(struct group *g, struct guard_conf *ret)
{
	bool begins = g->io.last_index <= 1 && g->n_members > 1 && !g->conf.joins;
	bool founder = identity_is_founder(g->conf.dir);
	int err = 0;

	if (founder && !begins)
		err = identity_begun(g->conf.dir);
	else if (!founder && begins && g->io.last_index == 0)
		err = no_vote_make(g->conf.dir, no_vote_founder(g->conf.dir));
	ret->founder = founder && begins;
	ret->blank = !ret->founder && no_vote(&g->conf);
	ret->n_others = g->n_members - 1;
	ret->had = g->conf.joins ? g->had : 0;
	ret->founder_id = ret->blank ? no_vote_founder(g->conf.dir) : 0;
	if ((ret->blank || ret->founder) && g->io.last_index == 1)
		io_forget(g);
	return err;
}

/* It has never voted: there is nothing to forget yet. */
void
blank_joined(struct group *g)
{
	uint64_t kept = g->started && g->io.last_index > 0 ? io_kept(g) : 0;

	/* Without a log it may have followed the others: until that has all of it, a
	 * start must not take it for one that has lost entries. */
	if (kept > 0 && kept >= g->had && step_commit_index(&g->step) >= g->had &&
	    identity_joined(g->conf.dir) == 0)
		g->conf.joins = false;
}

int
blank_met(struct group *g, uint64_t founder)
{
	int err = no_vote_make(g->conf.dir, founder);

	if (err != 0)
		log_warn("group: cannot record in %s that the cluster is new: %s",
		    g->conf.dir, strerror(-err));
	return err;
}

int
blank_forget(struct group *g)
{
	return no_vote_make(g->conf.dir, 0);
}

bool
blank_begins(const struct group_conf *conf)
{
	return no_vote(conf) ||
	    (conf->n_members > 1 && identity_is_founder(conf->dir));
}

static bool
no_vote(const struct group_conf *conf)
{
	return conf->n_members > 1 && no_vote_is_there(conf->dir);
}

void
blank_whole(struct group *g)
{
	char path[4096];

	/* A crash in between must not leave us with a vote that we may have
	 * given already. */
	snprintf(path, sizeof(path), "%s/no-vote", g->conf.dir);
	if (io_settle_now(g) && unlink(path) != 0 && errno != ENOENT)
		log_warn("group: cannot remove %s: %s; remove it, or this host cannot vote after "
		    "its next start until it has caught up again", path, strerror(errno));
	if (compat_last_stored(&g->step.raft) > 1)
		log_info("group: this host has caught up with the other members and can vote");
	else
		log_info("group: all members have empty Raft logs; starting a new cluster");
	blank_tell(g);
	io_peer_up(g, NULL);
}

void
blank_ask(struct group *g, struct member *m)
{
	tell_log_end(g, m, true);
}

void
blank_tell(struct group *g)
{
	for (unsigned i = 0; i < g->n_members; i++)
		tell_log_end(g, &g->members[i], false);
}

void
blank_tick(struct group *g)
{
	uint64_t now = clock_now_ns();

	if (!g->started || !g->step.guard.blank ||
	    now - g->blank.asked_ns < ASK_MS * NS_PER_MS)
		return;
	g->blank.asked_ns = now;
	ask_log_ends(g);
	if (group_leader(g) != NULL && g->blank.barrier == NULL)
		g->blank.barrier = readindex_catch_up(g);
}

void
blank_caught_up(void *group, int err)
{
	struct group *g = group;

	g->blank.barrier = NULL;
	if (err == 0)
		guard_caught_up(&g->step.guard);
}

static void
ask_log_ends(struct group *g)
{
	struct buf *b = &g->io.frame;

	for (unsigned i = 0; i < g->n_members; i++) {
		struct member *m = &g->members[i];

		if (m->self || !m->up)
			continue;
		tell_log_end(g, m, true);
		frame_begin(g, b);
		buf_u64(b, QUERY_NONE);
		(void)frame_send(g, m, FRAME_TERM, b);
	}
}

/* Who has observed may have had a log before that, which the leader still counts on. */
void
blank_up(struct group *g, struct member *m)
{
	if (g->started && (g->step.guard.blank || g->step.guard.founder || g->conf.joins ||
	    g->logbase_index != 0))
		tell_log_end(g, m, g->step.guard.blank);
}

void
blank_settled(struct group *g, struct member *m)
{
	if (m->withheld_log_end)
		tell_log_end(g, m, false);
}

/* Terms are on disk before they are told. */
static void
tell_log_end(struct group *g, struct member *m, bool wants_answer)
{
	struct buf *b = &g->io.frame;
	uint64_t last = g->step.guard.last_index;

	if (m->self || !m->up)
		return;
	wants_answer |= m->withheld_log_question;
	m->withheld_log_end = !io_settle(g);
	m->withheld_log_question = m->withheld_log_end && wants_answer;
	if (m->withheld_log_end)
		return;
	frame_begin(g, b);
	buf_u8(b, wants_answer);
	buf_u8(b, (g->step.guard.blank ? SAYS_BLANK : 0) |
	    (g->step.guard.founder ? SAYS_FOUNDER : 0));
	buf_u64(b, step_term(&g->step));
	buf_u64(b, last);
	buf_u64(b, guard_term_of(&g->step.guard, last));
	buf_u16(b, (uint16_t)g->n_members);
	for (unsigned i = 0; i < g->n_members; i++)
		buf_u64(b, g->members[i].conf.id);
	(void)frame_send(g, m, FRAME_LOG, b);
}

void
blank_frame(struct group *g, struct member *m, struct reader *r)
{
	struct list ours, theirs = {0};
	char difference[LIST_TEXT_BYTES];
	struct guard_told told = {.id = m->conf.id, .log = true};
	bool wants_answer = reader_u8(r) != 0;
	uint8_t says;

	says = reader_u8(r);
	told.blank = (says & SAYS_BLANK) != 0;
	told.founder = (says & SAYS_FOUNDER) != 0;
	told.term = reader_u64(r);
	told.last_index = reader_u64(r);
	told.last_term = reader_u64(r);
	theirs.n = reader_u16(r);
	if (theirs.n > LIMIT_MEMBERS)
		reader_fail(r);
	for (unsigned i = 0; reader_ok(r) && i < theirs.n; i++)
		theirs.hosts[i].id = reader_u64(r);
	if (!reader_done(r) || !g->started || g->closing ||
	    !io_term_valid(g, m, told.term))
		return;
	list_of(&g->conf, &ours);
	if (wants_answer)
		tell_log_end(g, m, false);
	if (!g->grows && !g->conf.known && list_differs(&ours, &theirs, difference)) {
		if (!m->stranger)
			log_error("group: [members] differs from the list on %s: %s; the two hosts "
			    "ignore each other until govfs.conf has the same list on both",
			    m->conf.name, difference);
		m->stranger = true;
		return;
	}
	m->stranger = false;
	m->standby = told.blank;
	g->blank.known = g->blank.known || told.last_index > 1;
	guard_told(&g->step.guard, &told);
	if (m->asked_log)
		m->behind_ns = 0; /* logbase_tick() has its answer */
	group_wake(g);
}

/* Who can't be heard, as " b (10.0.0.2:7440), c (...)". */
static void
add_silent(struct group *g, char *ret, size_t len)
{
	const char *sep = " ";

	for (unsigned i = 0; i < g->n_members; i++) {
		const struct member *m = &g->members[i];
		size_t at = strlen(ret);

		if (member_is_alive(g, m))
			continue;
		snprintf(ret + at, len - at, "%s%s (%s)", sep, m->conf.name,
		    m->conf.address);
		sep = ", ";
	}
}

/* A few may not have heard yet that this host has joined. */
bool
blank_removed(struct group *g)
{
	unsigned n_voters, n = group_refused_by(g, &n_voters);
	unsigned n_others = n_voters - (n_voters > 0 && member_votes(g, g->self));

	return g->removed || (g->grows && !group_told_to_observe(g) &&
	    n > 0 && 2 * n >= n_others && (group_leader(g) == NULL || !group_leader(g)->up));
}

/* They don't talk to this host any more. */
static bool
refused_text(struct group *g, char *ret, size_t len)
{
	enum net_refusal why = NET_WELCOME;
	const char *other = g->net == NULL ? NULL : net_refuses_us(g->net, &why);

	if (g->net != NULL && net_twin_text(g->net, ret, len))
		return true;
	if (blank_removed(g))
		snprintf(ret, len, "this host was removed from its cluster; to add it again, run "
		    "'gov invite' on a member and 'gov join' here");
	else if (other != NULL && why == NET_REFUSED_KEY)
		snprintf(ret, len, "%s rejects this host's key; if this host's disk was replaced, "
		    "run 'gov member accept %s KEY' there (KEY is the public key in %s/key)",
		    other, g->self->conf.name, g->conf.dir);
	else
		return false;
	return true;
}

const char *
blank_text(struct group *g)
{
	char *text = g->blank.text;
	const size_t size = sizeof(g->blank.text);
	size_t len;

	if (refused_text(g, text, size))
		return text;
	/* With the founder there a majority is enough, and missed by its name. */
	if (!g->started || !g->step.guard.blank || g->step.guard.founder_id != 0 ||
	    group_leader(g) != NULL)
		return NULL;
	for (unsigned i = 0; i < g->n_members; i++) {
		if (!g->members[i].stranger)
			continue;
		snprintf(text, size, "[members] in this host's govfs.conf differs from the list on "
		    "%s; see the govfsd log for the difference, and 'gov status --json' on that "
		    "host for its list",
		    g->members[i].conf.name);
		return text;
	}
	len = (size_t)snprintf(text, size, "%s", g->blank.known ?
	    "this host's Raft log was recreated, so it cannot vote until it has caught up with the "
	    "other members" :
	    "this host's Raft log is empty; the cluster starts once the host that created it is "
	    "up, or once all members report an empty log");
	snprintf(text + len, size - len, "; not heard from:");
	add_silent(g, text, size);
	if (text[strlen(text) - 1] == ':')
		text[len] = '\0';
	return text;
}

/* ---- the list that was configured ---- */

static void
list_of(const struct group_conf *conf, struct list *ret)
{
	*ret = (struct list){.n = conf->n_members};
	for (unsigned i = 0; i < conf->n_members; i++) {
		ret->hosts[i].id = conf->members[i].id;
		memcpy(ret->hosts[i].name, conf->members[i].name, 64);
		memcpy(ret->hosts[i].address, conf->members[i].address, 64);
	}
}

int
group_check(const struct group_conf *conf, char *ret_why, size_t why_len)
{
	struct list ours, theirs;
	char difference[LIST_TEXT_BYTES];
	int err = conf->known ? -ENOENT : list_logged(conf->dir, &theirs);

	/* What a host without a vote has begun with, the others judge. */
	if (err == -ENOENT || blank_begins(conf))
		return 0;
	if (err != 0)
		return err;
	list_of(conf, &ours);
	if (!list_differs(&ours, &theirs, difference))
		return 0;
	snprintf(ret_why, why_len, "[members] differs from the list that this cluster was created "
	    "with: %s. Restore the original list; see govfs.conf(5) for how to add or replace "
	    "hosts", difference);
	return -EINVAL;
}
