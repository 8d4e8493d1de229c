/*
 * directed.c: each bug of libraft that a guard stops, one by one.
 *
 * A scenario answers whether the promise held.  It runs twice, in a child of
 * its own each time (some bugs crash): with the guards concerned switched off
 * it must not hold (red), with all of them it must (green).  Where the version at
 * hand has no such bug it must hold both times.
 *
 * With SIM_OFF=GUARDS, as sim.t has it, each promise must hold without those, and
 * the first that doesn't is the last.
 */
#include "config.h"

#include <assert.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raft/compat.h"
#include "tests/sim/cluster.h"
#include "tests/tap.h"

struct scenario {
	const char *bug;
	const char *promise;
	bool (*run)(unsigned off);
	unsigned off; /* what red switches off */
	enum { BOTH, OLD, NEW } whose; /* bug: 0.15's, 0.22's */
};

#ifdef RAFT_VERSION_NUMBER
#define OTHER OLD
#else
#define OTHER NEW
#endif

#define A 0xaaaa
#define B 0xbbbb
#define X 0x1111
#define Y 0x2222

/* What must be so for the scenario to mean anything. */
#define need(c) \
	do { \
		if (!(c)) { \
			diag("line %d: the scenario needs %s", __LINE__, #c); \
			_exit(2); \
		} \
	} while (0)

static struct cluster *
start(unsigned n, unsigned n_voters, unsigned off)
{
	struct cluster *c = cluster_new(n, n_voters, off, NULL);

	cluster_prefer(c, 0);
	cluster_start(c);
	return c;
}

static bool
finish(struct cluster *c, bool held)
{
	cluster_free(c);
	return held;
}

static struct raft *
raft_of(struct cluster *c, unsigned i)
{
	return c->hosts[i].raft;
}

static bool
everywhere(struct cluster *c, uint64_t value)
{
	unsigned i;

	for (i = 0; i < c->n; i++)
		if (!c->hosts[i].dead && !cluster_applied(c, i, value))
			return false;
	return true;
}

/* A leader of a later term counts copies of an old entry, commits it, and the
 * holder of a newer one overwrites it (raft paper, figure 8). */
static bool
figure8(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);

	cluster_preload(c, 0, 2, X);
	cluster_preload(c, 2, 3, Y);
	cluster_prefer(c, 0);
	c->hosts[0].disk.term = 3;
	cluster_start(c);
	need(cluster_elect(c, 0));
	cluster_cut(c, 0, 2);
	cluster_run(c, 500);
	cluster_isolate(c, 0);
	cluster_heal(c, 1, 2);
	cluster_prefer(c, 2);
	cluster_run(c, 3000);
	cluster_prefer(c, 1);
	cluster_run(c, 3000);
	return finish(c, cluster_agree(c) &&
	    raft_of(c, 1)->state != RAFT_UNAVAILABLE &&
	    raft_of(c, 2)->state != RAFT_UNAVAILABLE);
}

static bool
lose_entries(struct cluster *c, unsigned from, unsigned to,
    const struct raft_message *msg)
{
	return from != 0 || msg->type != COMPAT_APPEND_ENTRIES ||
	    msg->append_entries.n_entries == 0;
}

/* The same where the leader has written an entry of its own term, which nobody
 * has yet: its disk is slow, and the network loses it. */
static bool
figure8_late(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);

	cluster_preload(c, 0, 2, X);
	cluster_preload(c, 1, 2, X);
	cluster_preload(c, 2, 3, Y);
	cluster_prefer(c, 0);
	c->hosts[0].disk.term = 3;
	c->hosts[0].disk_ms = 9000;
	c->filter = lose_entries;
	cluster_start(c);
	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	cluster_isolate(c, 0);
	cluster_prefer(c, 2);
	cluster_run(c, 5000);
	return finish(c, cluster_agree(c) && cluster_applied(c, 1, Y));
}

/* What the old leader left uncommitted commits without a client's help. */
static bool
barrier(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);

	cluster_preload(c, 0, 2, X);
	cluster_preload(c, 1, 2, X);
	cluster_prefer(c, 0);
	cluster_start(c);
	need(cluster_elect(c, 0));
	cluster_run(c, 3000);
	return finish(c, everywhere(c, X));
}

static bool
is_ready(struct cluster *c, void *arg)
{
	return guard_leader_ready(&c->hosts[0].step.guard);
}

/* Nothing was left to the new leader: it has to know that, and asks nobody. */
static bool
ready(unsigned off)
{
	struct cluster *c = start(3, 3, off);

	need(cluster_elect(c, 0));
	return finish(c, cluster_until(c, is_ready, NULL, 3000));
}

/* One proposal a millisecond, acknowledged 40 ms later: never a pause. */
static bool
starvation(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	raft_index lag = 0;
	unsigned i;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	for (i = 0; i < 1000; i++) {
		(void)cluster_propose(c, 0, i, NULL);
		cluster_run(c, 1);
		if (raft_last_index(r) - r->commit_index > lag)
			lag = raft_last_index(r) - r->commit_index;
	}
	return finish(c, lag < 200);
}

/* A follower's old tail is taken for a copy of the leader's new entries. */
static bool
unverified(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);
	int done = 0;
	unsigned i;

	for (i = 0; i < 3; i++)
		cluster_preload(c, i, 2, A);
	for (i = 0; i < 3; i++)
		cluster_preload(c, 1, 2, B); /* seen by nobody else */
	cluster_prefer(c, 0);
	cluster_start(c);
	need(cluster_elect(c, 0));
	cluster_cut(c, 0, 2);
	(void)cluster_propose(c, 0, X, &done);
	(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 500);
	need(done == 1);
	cluster_isolate(c, 0);
	cluster_heal(c, 1, 2);
	cluster_prefer(c, 1);
	cluster_run(c, 5000);
	(void)cluster_propose(c, 1, Y + 1, NULL);
	cluster_run(c, 1000);
	return finish(c, cluster_applied(c, 1, X) && cluster_agree(c));
}

static raft_index acknowledged;

static bool
note_acknowledged(struct cluster *c, unsigned from, unsigned to,
    const struct raft_message *msg)
{
	if (from == 1 && msg->type == COMPAT_APPEND_ENTRIES_RESULT &&
	    msg->append_entries_result.rejected == 0 &&
	    msg->append_entries_result.last_log_index > acknowledged)
		acknowledged = msg->append_entries_result.last_log_index;
	return true;
}

/* What the core doesn't set is anything. */
static __attribute__((noinline)) void
soil_stack(void)
{
	volatile uint8_t soil[8192];

	for (size_t i = 0; i < sizeof(soil); i++)
		soil[i] = 0x11;
}

/* A snapshot of a leader of before is refused in the new leader's term: perhaps it
 * is the same host. */
static bool
late_snapshot(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft_message msg = {.type = COMPAT_INSTALL_SNAPSHOT};
	struct raft_install_snapshot *args = &msg.install_snapshot;
	unsigned i;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	acknowledged = 0;
	c->filter = note_acknowledged;
	args->term = raft_of(c, 1)->current_term - 1;
	args->last_index = 100;
	args->last_term = args->term;
	args->conf_index = 1;
	args->data = (struct raft_buffer){raft_calloc(1, 8), 8};
	raft_configuration_init(&args->conf);
	for (i = 0; i < 3; i++)
		need(raft_configuration_add(&args->conf, i + 1,
		    c->hosts[i].address, RAFT_VOTER) == 0);
	soil_stack();
	cluster_inject(c, 0, 1, &msg);
	cluster_run(c, 500);
	return finish(c, acknowledged <= raft_last_index(raft_of(c, 1)));
}

/* The leader's disk fails after its followers have got the entry; the core
 * forgets it and gives its index to another one, in the same term. */
static bool
failed_write(unsigned off)
{
	struct cluster *c = start(3, 3, off);

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[0].append_status = RAFT_NOSPACE;
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 11);
	c->hosts[0].append_status = 0;
	if (!c->hosts[0].dead)
		(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 1000);
	cluster_prefer(c, 1);
	cluster_run(c, 5000);
	if (cluster_leader(c) < 3)
		(void)cluster_propose(c, cluster_leader(c), A, NULL);
	cluster_run(c, 1000);
	return finish(c, cluster_agree(c) && everywhere(c, A));
}

/* A core that has given up says so to nobody. */
static bool
unavailable(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	bool held;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	cluster_fault(c, 1, 0, 1); /* its next set_term */
	cluster_isolate(c, 0);
	cluster_prefer(c, 1);
	cluster_run(c, 3000);
	held = c->hosts[1].dead && c->hosts[1].why != NULL;
	return finish(c, held);
}

/* A delayed message from the log's start reaches a compacted follower. */
static bool
compacted(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft_message msg = {0};
	struct raft_append_entries *args = &msg.append_entries;
	struct raft *r = raft_of(c, 1);
	raft_index last;
	uint64_t *payload;
	unsigned i;

	raft_set_snapshot_threshold(r, 10);
	raft_set_snapshot_trailing(r, 1);
	need(cluster_elect(c, 0));
	for (i = 0; i < 20; i++)
		(void)cluster_propose(c, 0, i, NULL);
	cluster_run(c, 2000);
	last = raft_last_index(r);
	need(c->hosts[1].step.guard.snap_index > 3);
	args->term = r->current_term;
	args->n_entries = 3;
	args->leader_commit = r->commit_index;
	args->entries = raft_calloc(3, sizeof(*args->entries));
	payload = raft_calloc(3, sizeof(*payload));
	for (i = 0; i < 3; i++) {
		args->entries[i].term = i == 0 ? 1 : r->current_term;
		args->entries[i].type = RAFT_COMMAND;
		args->entries[i].buf.base = &payload[i];
		args->entries[i].buf.len = 8;
		args->entries[i].batch = payload;
	}
	msg.type = COMPAT_APPEND_ENTRIES;
	cluster_inject(c, 0, 1, &msg);
	cluster_run(c, 100);
	return finish(c, r->state == RAFT_FOLLOWER &&
	    raft_last_index(r) == last);
}

/* A leader probes below the snapshot of its follower: one is one too many,
 * the next would be the core's mistake. */
static bool
newer_snapshot(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	unsigned i, n;

	for (i = 0; i < 2; i++)
		raft_set_snapshot_trailing(raft_of(c, i), 1);
	raft_set_snapshot_threshold(raft_of(c, 0), 10);
	need(cluster_elect(c, 0));
	for (i = 0; i < 12; i++)
		(void)cluster_propose(c, 0, i, NULL);
	cluster_run(c, 2000);
	raft_set_snapshot_threshold(raft_of(c, 0), 1000);
	raft_set_snapshot_threshold(raft_of(c, 1), 10);
	for (i = 0; i < 12; i++)
		(void)cluster_propose(c, 0, i, NULL);
	cluster_run(c, 2000);
	/* As a leader that has just been elected and knows nothing. */
	cluster_cut(c, 0, 1);
	cluster_run(c, 300);
	cluster_heal(c, 0, 1);
	compat_progress_probe(r, 2, 5);
	raft_set_install_snapshot_timeout(r, 500);
	n = c->hosts[0].n_sent[COMPAT_INSTALL_SNAPSHOT];
	cluster_run(c, 5000);
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 3000);
	n = c->hosts[0].n_sent[COMPAT_INSTALL_SNAPSHOT] - n;
	return finish(c, n <= 1 && cluster_applied(c, 1, X) &&
	    compat_progress_match(r, 2) == raft_last_index(r));
}

static unsigned n_rejections;

static bool
lose_answers(struct cluster *c, unsigned from, unsigned to,
    const struct raft_message *msg)
{
	if (from != 1 || msg->type != COMPAT_APPEND_ENTRIES_RESULT)
		return true;
	n_rejections += msg->append_entries_result.rejected != 0;
	return msg->append_entries_result.rejected != 0;
}

/* A heartbeat comes late, when its receiver has compacted what it names, and the
 * leader hasn't heard of that: no reason for a rejection, or a snapshot. */
static bool
late_heartbeat(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	struct raft_message msg = {.type = COMPAT_APPEND_ENTRIES};
	unsigned i, n;

	for (i = 0; i < 3; i++) {
		raft_set_snapshot_threshold(raft_of(c, i), 10);
		raft_set_snapshot_trailing(raft_of(c, i), 1);
	}
	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->filter = lose_answers;
	msg.append_entries.term = r->current_term;
	msg.append_entries.prev_log_index = raft_last_index(r) + 5;
	msg.append_entries.prev_log_term = r->current_term;
	for (i = 0; i < 30; i++)
		(void)cluster_propose(c, 0, i, NULL);
	cluster_run(c, 2000);
	need(c->hosts[1].step.guard.snap_index > 10);
	n = c->hosts[0].n_sent[COMPAT_INSTALL_SNAPSHOT];
	cluster_inject(c, 0, 1, &msg);
	cluster_run(c, 500);
	n = c->hosts[0].n_sent[COMPAT_INSTALL_SNAPSHOT] - n;
	c->filter = NULL;
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	return finish(c, n == 0 && n_rejections == 0 && everywhere(c, X));
}

static unsigned n_granted;

static bool
count_votes(struct cluster *c, unsigned from, unsigned to,
    const struct raft_message *msg)
{
	if (from == 0 && msg->type == COMPAT_REQUEST_VOTE_RESULT &&
	    msg->request_vote_result.vote_granted &&
	    msg->request_vote_result.term > 2)
		n_granted++;
	return msg->type != COMPAT_TIMEOUT_NOW;
}

/* The leader that hands over has voted already when its transferee asks. */
static bool
vote_twice(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	struct raft_transfer transfer;
	struct raft_message msg;
	raft_term term;

	n_granted = 0;
	c->filter = count_votes;
	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	term = r->current_term + 1;
	need(raft_transfer(r, &transfer, 2, NULL) == 0);
	memset(&msg, 0, sizeof(msg));
	msg.type = COMPAT_APPEND_ENTRIES_RESULT;
	msg.append_entries_result.term = term;
	cluster_inject(c, 2, 0, &msg); /* it steps down */
	memset(&msg, 0, sizeof(msg));
	msg.type = COMPAT_REQUEST_VOTE;
	msg.request_vote.term = term;
	msg.request_vote.candidate_id = 3;
	msg.request_vote.last_log_index = raft_last_index(r);
	msg.request_vote.last_log_term = term - 1;
	cluster_inject(c, 2, 0, &msg);
	msg.request_vote.candidate_id = 2;
	msg.request_vote.disrupt_leader = true;
	cluster_inject(c, 1, 0, &msg);
	cluster_run(c, 60);
	need(n_granted > 0);
	return finish(c, n_granted == 1);
}

static void
change_done(struct raft_change *req, int status)
{
	(void)req;
	(void)status;
}

/* A follower stands for election while a new configuration is on its way to
 * its disk: the core leads with the old one. */
static bool
busy_disk(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft_change change;
	bool held = true;
	raft_time end;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[1].disk_ms = 4000;
	need(raft_add(raft_of(c, 0), &change, 4, "4", change_done) == 0);
	cluster_run(c, 30);
	cluster_isolate(c, 0);
	cluster_prefer(c, 1);
	need(c->hosts[1].step.guard.n_appends > 0);
	end = c->time + 5000;
	while (c->hosts[1].step.guard.n_appends > 0 &&
	    c->time < end) {
		held = held && raft_of(c, 1)->state == RAFT_FOLLOWER;
		cluster_step(c);
	}
	c->hosts[1].disk_ms = 10;
	cluster_run(c, 6000);
	return finish(c, held && raft_of(c, 1)->state == RAFT_LEADER &&
	    raft_of(c, 1)->configuration.n == 4);
}

/* One shall lead while its disk is still busy with the last entry, as a leader of
 * 0.15 with much to do always asks: it does as soon as that is done. */
static bool
busy_transferee(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	struct raft_message msg = {.type = COMPAT_TIMEOUT_NOW};
	bool held = true;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[1].disk_ms = 200;
	need(cluster_propose(c, 0, X, NULL) == 0);
	cluster_run(c, 60);
	need(c->hosts[1].step.guard.n_appends > 0);
	msg.timeout_now.term = r->current_term;
	msg.timeout_now.last_log_index = raft_last_index(r);
	msg.timeout_now.last_log_term = r->current_term;
	cluster_inject(c, 0, 1, &msg);
	while (c->hosts[1].step.guard.n_appends > 0) {
		held = held && raft_of(c, 1)->state == RAFT_FOLLOWER;
		cluster_step(c);
	}
	c->hosts[1].disk_ms = 10;
	cluster_run(c, 200);
	return finish(c, held && raft_of(c, 1)->state == RAFT_LEADER &&
	    everywhere(c, X));
}

/* Its last entry is on the others' disks, and will not get to its own. */
static bool
leader_without_disk(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	static struct raft_transfer transfer;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[0].disk_ms = 600000;
	need(cluster_propose(c, 0, X, NULL) == 0);
	cluster_run(c, 200);
	need(guard_transfer(&c->hosts[0].step.guard, &transfer, 2, NULL) == 0);
	cluster_run(c, 500);
	return finish(c, raft_of(c, 1)->state == RAFT_LEADER && cluster_applied(c, 2, X));
}

/* While entries to a follower are lost, two rejections come from before its last answer. */
static bool
late_rejections(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	struct raft_message msg = {.type = COMPAT_APPEND_ENTRIES_RESULT};

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	need(cluster_propose(c, 0, A, NULL) == 0);
	while (compat_progress_match(r, 2) < raft_last_index(r))
		cluster_step(c);
	c->hosts[0].cut[1] = true; /* before it hears that this is committed */
	need(cluster_propose(c, 0, Y, NULL) == 0);
	msg.append_entries_result.term = r->current_term;
	msg.append_entries_result.last_log_index = 1;
	for (unsigned i = 0; i < 2; i++) {
		msg.append_entries_result.rejected = raft_last_index(r) - i;
		cluster_inject(c, 1, 0, &msg);
	}
	cluster_run(c, 100);
	cluster_heal(c, 0, 1);
	need(cluster_propose(c, 0, X, NULL) == 0);
	cluster_run(c, 1000);
	return finish(c, everywhere(c, X));
}

/* A restarted host finds a configuration in its log that never committed. */
static bool
restored_conf(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);

	cluster_preload_conf(c, 2, 2, 4);
	cluster_preload(c, 0, 3, X);
	cluster_preload(c, 1, 3, X);
	cluster_prefer(c, 0);
	cluster_start(c);
	need(cluster_elect(c, 0));
	cluster_run(c, 2000);
	need(cluster_applied(c, 2, X));
	return finish(c, raft_of(c, 2)->configuration.n == 3);
}

/* An uncommitted change has to go, and the one before it was compacted. */
static bool
compacted_conf(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft_change change;
	unsigned i;

	for (i = 0; i < 3; i++) {
		raft_set_snapshot_threshold(raft_of(c, i), 10);
		raft_set_snapshot_trailing(raft_of(c, i), 1);
	}
	need(cluster_elect(c, 0));
	for (i = 0; i < 20; i++)
		(void)cluster_propose(c, 0, i, NULL);
	cluster_run(c, 2000);
	cluster_isolate(c, 0);
	need(raft_add(raft_of(c, 0), &change, 4, "4", change_done) == 0);
	cluster_prefer(c, 1);
	cluster_run(c, 4000);
	need(cluster_propose(c, 1, X, NULL) == 0);
	cluster_run(c, 500);
	cluster_rejoin(c, 0);
	cluster_run(c, 3000);
	return finish(c, cluster_applied(c, 0, X) && cluster_agree(c) &&
	    raft_of(c, 0)->configuration.n == 3);
}

/* A snapshot taken while a change is uncommitted holds the committed one. */
static bool
snapshot_conf(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft_change change;
	unsigned i;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	for (i = 0; i < 20; i++) {
		(void)cluster_propose(c, 0, i, NULL);
		cluster_run(c, 2);
	}
	raft_set_snapshot_threshold(raft_of(c, 0), 10);
	need(raft_add(raft_of(c, 0), &change, 4, "4", change_done) == 0);
	cluster_run(c, 500);
	need(c->hosts[0].put_conf_n != 0);
	return finish(c, c->hosts[0].put_conf_n == 3);
}

/* The only voter lost an entry that its standby had: same index, same term,
 * other content. */
static bool
lone_voter(unsigned off)
{
	struct cluster *c = cluster_new(2, 1, off, NULL);

	cluster_preload(c, 1, 1, X);
	cluster_start(c);
	(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 3000);
	return finish(c, cluster_agree(c) && everywhere(c, Y));
}

/* The last voter takes over from a leader that has removed itself. */
static bool
last_voter(unsigned off)
{
	struct cluster *c = start(2, 2, off);
	struct raft_change change;
	raft_term term;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	term = raft_of(c, 0)->current_term;
	need(raft_remove(raft_of(c, 0), &change, 1, change_done) == 0);
	cluster_run(c, 500);
	cluster_prefer(c, 1);
	cluster_run(c, 3000);
	need(raft_of(c, 1)->state == RAFT_LEADER);
	return finish(c, raft_of(c, 1)->current_term > term);
}

/* The entry that makes a second voter doesn't reach it before the leader has stepped down. */
static bool
unheard_vote(unsigned off)
{
	struct cluster *c = start(2, 1, off);
	struct raft_change change;

	cluster_run(c, 500);
	need(raft_of(c, 0)->state == RAFT_LEADER);
	need(raft_of(c, 0)->configuration.servers[1].role == RAFT_STANDBY ||
	    raft_assign(raft_of(c, 0), &change, 2, RAFT_STANDBY, change_done) == 0);
	cluster_run(c, 500);
	cluster_cut(c, 0, 1);
	need(raft_assign(raft_of(c, 0), &change, 2, RAFT_VOTER, change_done) == 0);
	cluster_run(c, 5000);
	need(raft_of(c, 0)->state != RAFT_LEADER &&
	    raft_of(c, 0)->configuration.servers[1].role == RAFT_VOTER);
	cluster_heal(c, 0, 1);
	cluster_run(c, 5000);
	return finish(c, raft_of(c, 0)->state == RAFT_LEADER);
}

/* A leader's commit index never passes its own disk, so it never has to go back,
 * and after a crash no store is ahead of its log. */
static bool
slow_leader(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	raft_index commit = 0;
	bool held = true;
	unsigned i;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[0].disk_ms = 300;
	for (i = 0; i < 1000; i++) {
		if (i % 5 == 0)
			(void)cluster_propose(c, 0, i, NULL);
		cluster_run(c, 1);
		held = held && r->commit_index <= r->last_stored &&
		    r->commit_index >= commit;
		commit = r->commit_index;
	}
	cluster_prefer(c, 1);
	cluster_isolate(c, 0);
	cluster_run(c, 2000);
	cluster_rejoin(c, 0);
	for (i = 0; i < 2000; i++) {
		cluster_run(c, 1);
		held = held && r->commit_index >= commit;
		commit = r->commit_index;
	}
	return finish(c, held && commit > 100);
}

static bool
slow_follower(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 1);
	bool held = true;
	unsigned i;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[1].disk_ms = 300;
	for (i = 0; i < 1000; i++) {
		if (i % 5 == 0)
			(void)cluster_propose(c, 0, i, NULL);
		cluster_run(c, 1);
		held = held && r->last_applied <= r->last_stored;
	}
	cluster_run(c, 1000);
	return finish(c, held && everywhere(c, 995));
}

/* A leader's snapshot comes while the host is writing one of its own. */
static bool
two_snapshots(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 1);
	struct raft_message msg = {.type = COMPAT_INSTALL_SNAPSHOT};
	struct raft_install_snapshot *args = &msg.install_snapshot;
	unsigned i;

	need(cluster_elect(c, 0));
	for (i = 0; i < 20; i++)
		(void)cluster_propose(c, 0, i, NULL);
	cluster_run(c, 500);
	c->hosts[1].disk_ms = 200;
	raft_set_snapshot_threshold(r, 10);
	(void)cluster_propose(c, 0, X, NULL);
	while (!compat_snapshot_busy(r))
		cluster_step(c);
	args->term = r->current_term;
	args->last_index = raft_last_index(r) + 10;
	args->last_term = r->current_term;
	args->conf_index = 1;
	args->data = (struct raft_buffer){raft_calloc(1, 8), 8};
	raft_configuration_init(&args->conf);
	for (i = 0; i < 3; i++)
		need(raft_configuration_add(&args->conf, i + 1,
		    c->hosts[i].address, RAFT_VOTER) == 0);
	cluster_inject(c, 0, 1, &msg);
	cluster_run(c, 1000);
	(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 1000);
	return finish(c, everywhere(c, Y));
}

/* A heap that never uses memory again, and so sees each second free. */
static void *
heap_malloc(void *data, size_t size)
{
	size_t *p = calloc(1, sizeof(*p) * 2 + size);

	*p = 1;
	return p + 2;
}

static void
heap_free(void *data, void *at)
{
	size_t *p = at;

	if (p != NULL && --p[-2] != 0)
		abort();
}

static void *
heap_calloc(void *data, size_t n, size_t size)
{
	return heap_malloc(data, n * size);
}

static void *
heap_realloc(void *data, void *at, size_t size)
{
	size_t had = at == NULL ? 0 :
	    malloc_usable_size((size_t *)at - 2) - 2 * sizeof(size_t);
	void *p = heap_malloc(data, size);

	if (had > 0)
		memcpy(p, at, had < size ? had : size);
	heap_free(data, at);
	return p;
}

/* Two messages with entries that were loaded together are on their way to the
 * wire when the log is compacted. */
static bool
shared_batch(unsigned off)
{
	static struct raft_heap heap = {.malloc = heap_malloc,
	    .free = heap_free,
	    .calloc = heap_calloc,
	    .realloc = heap_realloc};
	struct cluster *c;
	unsigned i, j;

	raft_heap_set(&heap);
	c = cluster_new(5, 5, off, NULL);
	for (i = 0; i < 5; i++)
		for (j = 0; j < (i < 3 ? 20 : 5 * (i - 2)); j++)
			cluster_preload(c, i, 2, j);
	cluster_prefer(c, 0);
	cluster_start(c);
	need(cluster_elect(c, 0));
	cluster_run(c, 1); /* it has asked all where their logs end */
	c->hosts[0].wire_ms[3] = c->hosts[0].wire_ms[4] = 1000;
	cluster_run(c, 300);
	raft_set_snapshot_threshold(raft_of(c, 0), 10);
	raft_set_snapshot_trailing(raft_of(c, 0), 1);
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 300);
	need(c->hosts[0].step.guard.snap_index > 0 && c->hosts[0].n_sends > 1);
	c->hosts[0].wire_ms[3] = c->hosts[0].wire_ms[4] = 0;
	cluster_run(c, 5000);
	return finish(c, everywhere(c, X));
}

static void *page;

static void
transfer_done(struct raft_transfer *req)
{
	munmap(req, (size_t)sysconf(_SC_PAGESIZE));
}

/* The transfer is over, and freed, before its TimeoutNow is on the wire. */
static bool
early_transfer(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	struct raft_message msg = {0};

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	page = mmap(NULL, (size_t)sysconf(_SC_PAGESIZE),
	    PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	need(raft_transfer(r, page, 2, transfer_done) == 0);
	msg.type = COMPAT_APPEND_ENTRIES;
	msg.append_entries.term = r->current_term + 1;
	msg.append_entries.prev_log_index = raft_last_index(r);
	msg.append_entries.prev_log_term = r->current_term;
	cluster_inject(c, 1, 0, &msg);
	cluster_run(c, 100);
	return finish(c, r->state == RAFT_FOLLOWER);
}

/* Calls into the core from a callback of a change of state: the guard's rule
 * is role(), which runs from guard_turn(). */
static bool
nested_call(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 0);
	struct raft_buffer buf = {raft_calloc(1, 8), 8};
	struct raft_apply req = {0};
	struct raft_message msg = {0};

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	need(raft_apply(r, &req, &buf, 1, NULL) == 0);
	c->hosts[0].role_called = false;
	msg.type = COMPAT_APPEND_ENTRIES_RESULT;
	msg.append_entries_result.term = r->current_term + 1;
	cluster_inject(c, 1, 0, &msg);
	return finish(c, c->hosts[0].role_called);
}

/* A payload whose length is no multiple of 8 never gets into a log. */
static bool
unaligned(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft_message msg = {0};
	struct raft_append_entries *args = &msg.append_entries;
	struct raft *r = raft_of(c, 1);
	raft_index last;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	last = raft_last_index(r);
	args->term = r->current_term;
	args->prev_log_index = last;
	args->prev_log_term = r->current_term;
	args->n_entries = 1;
	args->entries = raft_calloc(1, sizeof(*args->entries));
	args->entries[0].term = r->current_term;
	args->entries[0].type = RAFT_COMMAND;
	args->entries[0].batch = raft_calloc(1, 16);
	args->entries[0].buf.base = args->entries[0].batch;
	args->entries[0].buf.len = 13;
	msg.type = COMPAT_APPEND_ENTRIES;
	cluster_inject(c, 0, 1, &msg);
	return finish(c, raft_last_index(r) == last);
}

/* The leader dies; one follower's timer is short, the other's is long. */
static bool
silent_leader(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	unsigned i;

	for (i = 0; i < 3; i++)
		raft_set_pre_vote(raft_of(c, i), true);
	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	cluster_prefer(c, 1);
	cluster_isolate(c, 0);
	cluster_run(c, 2500);
	return finish(c, raft_of(c, 1)->state == RAFT_LEADER);
}

/* A write ends when its leader is forgotten: the answer has no address. */
static bool
nowhere(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft_message msg = {0};

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[1].disk_ms = 200;
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 50);
	msg.type = COMPAT_REQUEST_VOTE;
	msg.request_vote.term = raft_of(c, 1)->current_term + 1;
	msg.request_vote.candidate_id = 3;
	msg.request_vote.disrupt_leader = true;
	cluster_cut(c, 0, 1);
	cluster_inject(c, 2, 1, &msg);
	/* No leader any more, as after its own timer. */
	raft_free(raft_of(c, 1)->follower_state.current_leader.address);
	raft_of(c, 1)->follower_state.current_leader.address = NULL;
	raft_of(c, 1)->follower_state.current_leader.id = 0;
	cluster_run(c, 300);
	return finish(c, c->hosts[1].step.guard.n_appends == 0);
}

/* The network refuses an answer: no reason to give up, or to free twice. */
static bool
refused_send(unsigned off)
{
	struct cluster *c = start(3, 3, off);

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	c->hosts[1].send_status = RAFT_CANCELED;
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	c->hosts[1].send_status = 0;
	(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 500);
	return finish(c, raft_of(c, 1)->state == RAFT_FOLLOWER &&
	    everywhere(c, Y));
}

static void
inject_append(struct cluster *c, unsigned from, unsigned to, raft_term term,
    raft_index prev, raft_term prev_term, unsigned n, raft_term entry_term)
{
	struct raft_message msg = {0};
	struct raft_append_entries *args = &msg.append_entries;
	uint64_t *payload = raft_calloc(n, sizeof(*payload));
	unsigned i;

	args->entries = raft_calloc(n, sizeof(*args->entries));
	for (i = 0; i < n; i++) {
		payload[i] = entry_term;
		args->entries[i].term = entry_term;
		args->entries[i].type = RAFT_COMMAND;
		args->entries[i].buf.base = &payload[i];
		args->entries[i].buf.len = sizeof(*payload);
		args->entries[i].batch = payload;
	}
	args->term = term;
	args->prev_log_index = prev;
	args->prev_log_term = prev_term;
	args->n_entries = n;
	msg.type = COMPAT_APPEND_ENTRIES;
	cluster_inject(c, from, to, &msg);
}

/* Who can't have been elected names another entry than the committed one. */
static bool
contradicted(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 1);

	need(cluster_elect(c, 0));
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	need(r->commit_index == raft_last_index(r));
	inject_append(c, 0, 1, r->current_term, r->commit_index,
	    r->current_term - 1, 1, r->current_term);
	(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 500);
	return finish(c, !c->hosts[1].dead && everywhere(c, Y));
}

/* Two leaders come and go while a write is under way: its entries are cut off
 * and come again, and the core takes the two writes for one. */
static bool
cut_write(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	struct raft *r = raft_of(c, 1);

	cluster_isolate(c, 1);
	c->hosts[1].disk_ms = 500;
	inject_append(c, 0, 1, 2, 1, 1, 3, 2);
	c->hosts[1].disk_ms = 1000;
	inject_append(c, 2, 1, 3, 1, 1, 1, 3);
	inject_append(c, 0, 1, 4, 1, 1, 3, 2);
	need(r->last_stored == 1);
	while (c->hosts[1].step.guard.n_appends > 0)
		cluster_step(c);
	inject_append(c, 0, 1, 4, 1, 1, 3, 2);
	while (c->hosts[1].step.guard.n_appends > 0)
		cluster_step(c);
	return finish(c, r->last_stored == 4);
}

/* One host has the log to be elected, the other has the newer term. */
static bool
prevotes(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);
	unsigned i;

	for (i = 0; i < 3; i++)
		cluster_preload(c, 0, 5, i);
	cluster_preload(c, 1, 5, 0);
	c->hosts[1].disk.term = 8;
	for (i = 0; i < 3; i++)
		raft_set_pre_vote(raft_of(c, i), true);
	cluster_start(c);
	cluster_isolate(c, 2);
	cluster_run(c, 20000);
	return finish(c, raft_of(c, 0)->state == RAFT_LEADER);
}

/* Of the two that have an entry one loses its disk, the other its network. */
static bool
forgotten_vote(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	int done = 0;

	need(cluster_elect(c, 0));
	cluster_isolate(c, 2);
	(void)cluster_propose(c, 0, X, &done);
	cluster_run(c, 300);
	need(done == 1);
	cluster_isolate(c, 0);
	need(cluster_wipe(c, 1));
	cluster_heal(c, 1, 2);
	cluster_prefer(c, 2);
	cluster_run(c, 5000);
	if (cluster_leader(c) == 2)
		(void)cluster_propose(c, 2, Y, NULL);
	cluster_run(c, 500);
	cluster_rejoin(c, 0);
	cluster_prefer(c, 0);
	cluster_run(c, 5000);
	return finish(c, everywhere(c, X) && cluster_agree(c) &&
	    !c->hosts[1].blank);
}

/* A leader that was cut off finds one that has forgotten its successor. */
static bool
forgotten_term(unsigned off)
{
	struct cluster *c = start(3, 3, off);
	int done = 0;

	need(cluster_elect(c, 0));
	cluster_run(c, 500);
	raft_set_election_timeout(raft_of(c, 0), 100000); /* it holds on */
	cluster_isolate(c, 0);
	need(cluster_elect(c, 2));
	cluster_run(c, 500);
	(void)cluster_propose(c, 2, X, &done);
	cluster_run(c, 300);
	need(done == 1);
	cluster_isolate(c, 2);
	need(cluster_wipe(c, 1));
	cluster_heal(c, 0, 1);
	(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 5000);
	cluster_rejoin(c, 2);
	raft_set_election_timeout(raft_of(c, 0), 1000);
	cluster_run(c, 9000);
	return finish(c, everywhere(c, X) && cluster_agree(c) &&
	    !c->hosts[1].blank);
}

/* Nobody votes before all have been there once; then everybody does. */
static bool
new_cluster(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);
	bool held;
	unsigned i;

	for (i = 0; i < 3; i++)
		cluster_blank(c, i);
	cluster_prefer(c, 1);
	cluster_isolate(c, 2);
	cluster_start(c);
	cluster_run(c, 5000);
	held = cluster_leader(c) == 3;
	cluster_rejoin(c, 2);
	cluster_run(c, 3000);
	(void)cluster_propose(c, 1, X, NULL);
	cluster_run(c, 500);
	return finish(c, held && everywhere(c, X));
}

/* With the host that it was made on a new cluster needs no more than a majority. */
static bool
founder(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);
	bool began;
	unsigned i;

	for (i = 0; i < 3; i++)
		cluster_blank(c, i);
	cluster_founder(c, 0);
	cluster_isolate(c, 2);
	cluster_start(c);
	cluster_run(c, 5000);
	need(cluster_leader(c) == 0);
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	began = cluster_applied(c, 1, X) && !c->hosts[1].blank;
	cluster_rejoin(c, 2);
	cluster_run(c, 5000);
	return finish(c, began && everywhere(c, X) && !c->hosts[2].blank);
}

static bool
has_founded(struct cluster *c, void *arg)
{
	return !c->hosts[0].founder;
}

/* Host 0 (1), host 1 (2) or both (3) crash when there is a first leader: their
 * disks may have nothing of it yet. */
static bool
founder_crash(unsigned off, unsigned who, unsigned n_kept)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);
	bool began;
	unsigned i;

	for (i = 0; i < 3; i++)
		cluster_blank(c, i);
	cluster_founder(c, 0);
	cluster_isolate(c, 2);
	cluster_start(c);
	need(cluster_until(c, has_founded, NULL, 5000));
	for (i = 0; i < 2; i++)
		if ((who & 1u << i) != 0)
			need(cluster_restart(c, i, n_kept, false));
	cluster_run(c, 9000);
	i = cluster_leader(c);
	if (i == 3)
		return finish(c, false);
	(void)cluster_propose(c, i, X, NULL);
	cluster_run(c, 500);
	began = cluster_applied(c, 0, X) && cluster_applied(c, 1, X);
	cluster_rejoin(c, 2);
	cluster_run(c, 5000);
	return finish(c, began && everywhere(c, X) && !c->hosts[2].blank);
}

static bool
founder_crashes(unsigned off)
{
	unsigned who, n_kept;

	for (who = 1; who <= 3; who++)
		for (n_kept = 0; n_kept < 3; n_kept++)
			if (!founder_crash(off, who, n_kept)) {
				diag("who %u, kept %u", who, n_kept);
				return false;
			}
	return true;
}

/* Of the two that it began with one loses its disk; the third knows nothing. */
static bool
founder_gone(unsigned off)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);
	bool held;
	unsigned i;

	for (i = 0; i < 3; i++)
		cluster_blank(c, i);
	cluster_founder(c, 0);
	cluster_isolate(c, 2);
	cluster_start(c);
	cluster_run(c, 5000);
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	need(cluster_applied(c, 1, X));
	cluster_isolate(c, 0);
	need(cluster_wipe(c, 1));
	cluster_heal(c, 1, 2);
	cluster_run(c, 9000);
	held = cluster_leader(c) == 3 || cluster_leader(c) == 0;
	cluster_rejoin(c, 0);
	cluster_rejoin(c, 2);
	cluster_run(c, 9000);
	return finish(c, held && everywhere(c, X) && cluster_agree(c));
}

/* Nobody can lead without the one that was lost: it votes for who has all. */
static bool
two_hosts(unsigned off)
{
	struct cluster *c = start(2, 2, off);

	need(cluster_elect(c, 0));
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	cluster_isolate(c, 1);
	cluster_run(c, 3000);
	need(cluster_leader(c) == 2);
	need(cluster_wipe(c, 1));
	cluster_rejoin(c, 1);
	cluster_run(c, 5000);
	(void)cluster_propose(c, 0, Y, NULL);
	cluster_run(c, 500);
	return finish(c, everywhere(c, X) && everywhere(c, Y) &&
	    !c->hosts[1].blank);
}

/* One is gone for good: another one that was lost gets its vote all the same. */
static bool
one_missing(unsigned off)
{
	struct cluster *c = start(5, 5, off);

	need(cluster_elect(c, 0));
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	cluster_isolate(c, 4);
	need(cluster_wipe(c, 3));
	cluster_run(c, 5000);
	return finish(c, cluster_applied(c, 3, X) && !c->hosts[3].blank);
}

/* Who lost its disk has heard of a newer term from a host that is gone; nobody
 * else can vote for the only one that could lead. */
static bool
term_of_absent(unsigned off, raft_term term)
{
	struct cluster *c = cluster_new(3, 3, off, NULL);
	unsigned i;

	for (i = 0; i < 3; i++) {
		cluster_preload(c, 0, 5, X + i);
		raft_set_pre_vote(raft_of(c, i), true);
	}
	cluster_preload(c, 1, 5, X);
	c->hosts[1].disk.term = term;
	cluster_blank(c, 2);
	cluster_prefer(c, 0);
	cluster_start(c);
	cluster_run(c, 200);
	need(cluster_leader(c) == 3);
	cluster_isolate(c, 1);
	cluster_run(c, 20000);
	return finish(c, cluster_leader(c) == 0 &&
	    cluster_applied(c, 2, X + 2) && !c->hosts[2].blank);
}

static bool
terms_of_absent(unsigned off)
{
	return term_of_absent(off, 6) && term_of_absent(off, 9);
}

/* Its leader's term is older than one that it was told. */
static bool
leader_behind(unsigned off)
{
	struct cluster *c = start(5, 5, off);

	need(cluster_elect(c, 0));
	(void)cluster_propose(c, 0, X, NULL);
	cluster_run(c, 500);
	cluster_isolate(c, 4);
	cluster_prefer(c, 4);
	cluster_run(c, 5000);
	need(raft_of(c, 4)->current_term > raft_of(c, 0)->current_term);
	cluster_prefer(c, 0);
	need(cluster_wipe(c, 3));
	cluster_heal(c, 3, 4);
	cluster_run(c, 200);
	cluster_isolate(c, 4);
	cluster_run(c, 9000);
	return finish(c, cluster_leader(c) == 0 && cluster_applied(c, 3, X) &&
	    !c->hosts[3].blank);
}

static const struct scenario scenarios[] = {
	{"B1", "no entry of an older term is committed by counting copies",
	    figure8, GUARD_FIG8 | GUARD_BARRIER | GUARD_PAST, OLD},
	{"B1", "nothing old commits before a leader's own first entry",
	    figure8_late, GUARD_FIG8, OLD},
	{"B1", "a new leader commits what was left to it, without clients",
	    barrier, GUARD_BARRIER, OLD},
	{"B1", "a new leader is ready, without clients", ready, GUARD_BARRIER},
	{"B2", "under constant load the commit index keeps up", starvation,
	    GUARD_COMMIT, OLD},
	{"B3", "an acknowledged entry survives a follower's old tail",
	    unverified, GUARD_ACK, OLD},
	{"B22", "who refuses an old leader's snapshot acknowledges nothing",
	    late_snapshot, GUARD_ACK, NEW},
	{"B4", "after a failed write no index is used twice", failed_write,
	    GUARD_FAILSTOP, OLD},
	{"B4", "a core that gives up ends its host", unavailable,
	    GUARD_FAILSTOP},
	{"B5", "a compacted follower appends nothing again", compacted,
	    GUARD_TRIM},
	{"B6", "a follower is not sent an older snapshot again and again",
	    newer_snapshot, GUARD_RAISE | GUARD_TRIM},
	{"B6", "a late heartbeat is not rejected, and costs no snapshot", late_heartbeat,
	    GUARD_RAISE},
	{"B7", "one vote a term, for a transferee too", vote_twice,
	    GUARD_VOTE, OLD},
	{"B8", "no candidate while entries are on their way to its disk",
	    busy_disk, GUARD_INFLIGHT, OLD},
	{"B8", "a transferee leads when its disk is done", busy_transferee,
	    GUARD_INFLIGHT},
	{"B9", "a restored configuration that never committed goes back",
	    restored_conf, GUARD_CONF, OLD},
	{"B10", "a change goes back when the one before it was compacted",
	    compacted_conf, GUARD_CONF, OLD},
	{"B10", "a snapshot holds the committed configuration", snapshot_conf,
	    GUARD_CONF, OLD},
	{"B11", "the only voter leads in a new term", lone_voter,
	    GUARD_TERMBUMP},
	{"B11", "so does the last voter left", last_voter, GUARD_TERMBUMP},
	{"B23", "a standby that hasn't heard of its vote gives it", unheard_vote,
	    GUARD_STANDBY},
	{"B12", "a leader's commit index never passes its own disk",
	    slow_leader, GUARD_DISK, NEW},
	{"B12", "no host applies what its disk lacks", slow_follower,
	    GUARD_DISK, NEW},
	{"B15", "an unaligned payload is refused", unaligned, GUARD_ALIGN},
	{"past", "a leader that can't be contradicts nothing", contradicted,
	    GUARD_PAST},
	{"B17", "a silent leader doesn't delay its successor", silent_leader,
	    GUARD_STALE},
	{"B18", "an entry that was cut off and comes again is written again",
	    cut_write, GUARD_CUT},
	{"B19", "a newer term with a shorter log is no deadlock of pre-votes",
	    prevotes, GUARD_PREVOTE},
	{"B20", "messages may share what was loaded together", shared_batch,
	    GUARD_BATCH},
	{"B21", "a leader's snapshot waits for the host's own", two_snapshots,
	    GUARD_TAKING, NEW},
	{"B24", "a late rejection keeps no entries from its sender", late_rejections,
	    GUARD_REJECT, NEW},
	{"blank", "a lost disk's vote elects nobody who lacks an entry",
	    forgotten_vote, GUARD_BLANK},
	{"blank", "and commits nothing for a leader of before",
	    forgotten_term, GUARD_BLANK, OLD},
};

/* 0: the promise held; 1: it did not; 2: the scenario failed. */
static int
run(const struct scenario *s, unsigned off, int *ret_signal)
{
	struct rlimit no_core = {0, 0}, seconds = {20, 20}; /* of CPU */
	int status;
	pid_t pid;

	fflush(stdout);
	pid = fork();
	if (pid == 0) {
		setrlimit(RLIMIT_CORE, &no_core);
		setrlimit(RLIMIT_CPU, &seconds);
		if (off != 0 && freopen("/dev/null", "w", stderr) == NULL)
			_exit(2);
		_exit(s->run(off) ? 0 : 1);
	}
	if (pid < 0 || waitpid(pid, &status, 0) != pid)
		bail_out("fork: %m");
	*ret_signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
	return *ret_signal != 0 ? 1 : WEXITSTATUS(status);
}

static int
without(unsigned off)
{
	const struct scenario *s, *end = scenarios +
	    sizeof(scenarios) / sizeof(*scenarios);
	int sig;

	if ((off & ~COMPAT_GUARDS_NEEDLESS) == 0)
		skip_all("this libraft needs no such guard");
	for (s = scenarios; s < end; s++)
		if (!ok(run(s, off, &sig) != 1, "%s: %s", s->bug, s->promise))
			break;
	return done_testing();
}

int
main(void)
{
	const struct scenario *s, *end = scenarios +
	    sizeof(scenarios) / sizeof(*scenarios);
	const char *off = getenv("SIM_OFF");
	int sig;

	if (off != NULL)
		return without((unsigned)strtoul(off, NULL, 0));
	for (s = scenarios; s < end; s++) {
		if (s->whose == OTHER)
			ok(run(s, s->off, &sig) == 0, "%s needs no guard here: "
			    "%s", s->bug, s->promise);
		else
			ok(run(s, s->off, &sig) == 1, "%s red without its "
			    "guard: %s", s->bug, s->promise);
		if (sig != 0)
			diag("(it died of signal %d)", sig);
		if (!ok(run(s, 0, &sig) == 0, "%s green: %s", s->bug, s->promise))
			diag("signal %d", sig);
	}
	sig = 0;
	ok(run(&(struct scenario){.run = leader_without_disk}, 0, &sig) == 0,
	    "B12 green: a leader hands over though its disk lacks an entry");
	ok(run(&(struct scenario){.run = early_transfer}, 0, &sig) == 0,
	    "B13 green: a transfer may end before its message is sent");
	ok(run(&(struct scenario){.run = nested_call}, 0, &sig) == 0,
	    "B14 green: calls into the core are deferred to guard_turn()");
	ok(run(&(struct scenario){.run = nowhere}, 0, &sig) == 0,
	    "send green: an answer to nobody is swallowed");
	ok(run(&(struct scenario){.run = refused_send}, 0, &sig) == 0,
	    "send green: a refused send harms nobody");
	ok(run(&(struct scenario){.run = new_cluster}, 0, &sig) == 0,
	    "blank green: a new cluster begins when all are there");
	ok(run(&(struct scenario){.run = founder}, 0, &sig) == 0,
	    "blank green: with its founder a new cluster needs a majority");
	ok(run(&(struct scenario){.run = founder_crashes}, 0, &sig) == 0,
	    "blank green: a crash in its first moment is no harm");
	ok(run(&(struct scenario){.run = founder_gone}, 0, &sig) == 0,
	    "blank green: without it nobody begins once more");
	ok(run(&(struct scenario){.run = two_hosts}, 0, &sig) == 0,
	    "blank green: one of two loses its disk, and nothing is lost");
	ok(run(&(struct scenario){.run = one_missing}, 0, &sig) == 0,
	    "blank green: a vote comes back though not all are there");
	ok(run(&(struct scenario){.run = terms_of_absent}, 0, &sig) == 0,
	    "blank green: it tells a candidate of the newer term it knows");
	ok(run(&(struct scenario){.run = leader_behind}, 0, &sig) == 0,
	    "blank green: and a leader");
	skip(1, "B16: raft_uv's disk format is not used; see the tests of wal");
	return done_testing();
}
