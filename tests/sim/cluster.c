/*
 * cluster.c: hosts in one process; see cluster.h.
 */
#include "config.h"

#include "tests/sim/cluster.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft/compat.h"
#include "tests/sim/io.h"

#define HEARTBEAT_MS 100
#define ELECTION_MS 1000

struct propose {
	struct raft_apply req;
	int *done;
};

static void preload(struct disk *, const struct raft_entry *);
static void core_init(struct host *, raft_index commit);
static void configuration(const struct cluster *, struct raft_configuration *);
static void one_leader_a_term(const struct cluster *);
static void on_fatal(void *, const char *);
static void on_role(void *);
static void on_whole(void *);
static void blank_step(struct host *);
static int on_founded(void *);
static int on_met(void *, raft_id);
static void blank_barrier(struct host *);
static bool crash_close(struct host *);
static bool revive(struct host *, bool commit);
static int fsm_apply(struct raft_fsm *, const struct raft_buffer *, void **);
static int fsm_snapshot(struct raft_fsm *, struct raft_buffer **, unsigned *);
static int fsm_restore(struct raft_fsm *, struct raft_buffer *);
static void propose_done(struct raft_apply *, int, void *);

/* The core leaks what it was doing when it is closed in the middle. */
const char *__lsan_default_suppressions(void);

const char *
__lsan_default_suppressions(void)
{
	return "leak:libraft.so\n";
}

struct cluster *
cluster_new(unsigned n, unsigned n_voters, unsigned off,
    void (*made)(struct host *))
{
	struct cluster *c = calloc(1, sizeof(*c));
	struct raft_configuration conf;
	unsigned i;

	assert(c != NULL && n <= CLUSTER_MAX);
	c->made = made;
	c->n_voters = n_voters;
	while (c->n < n)
		cluster_grow(c, off);
	configuration(c, &conf);
	for (i = 0; i < n; i++)
		disk_bootstrap(&c->hosts[i].disk, &conf);
	raft_configuration_close(&conf);
	return c;
}

struct host *
cluster_grow(struct cluster *c, unsigned off)
{
	struct host *h = &c->hosts[c->n];

	h->cluster = c;
	h->off = off;
	disk_init(&h->disk);
	h->i = c->n;
	h->fsm = (struct raft_fsm){
	    .version = 1,
	    .data = h,
	    .apply = fsm_apply,
	    .snapshot = fsm_snapshot,
	    .restore = fsm_restore,
	};
	if (c->made != NULL)
		c->made(h);
	c->n++;
	io_init(h);
	core_init(h, 0);
	return h;
}

static void
core_init(struct host *h, raft_index commit)
{
	struct guard_conf conf = {.ctx = h,
	    .fatal = on_fatal,
	    .role = on_role,
	    .whole = on_whole,
	    .founded = on_founded,
	    .met = on_met,
	    .founder_id = h->met,
	    .commit = commit,
	    .blank = h->blank,
	    .founder = h->founder,
	    .off = h->off};

	h->raft = &h->step.raft;
	if (step_init(&h->step, h->i + 1, h->address, &h->fsm, &conf) != 0)
		abort();
	raft_set_election_timeout(h->raft, ELECTION_MS);
	raft_set_heartbeat_timeout(h->raft, HEARTBEAT_MS);
	raft_set_install_snapshot_timeout(h->raft, 30000);
}

/* All hosts; the first n_voters have a vote. */
static void
configuration(const struct cluster *c, struct raft_configuration *ret)
{
	unsigned i;

	raft_configuration_init(ret);
	for (i = 0; i < c->n; i++)
		if (raft_configuration_add(ret, i + 1, c->hosts[i].address,
		    i < c->n_voters ? RAFT_VOTER : RAFT_STANDBY) != 0)
			abort();
}

void
cluster_free(struct cluster *c)
{
	unsigned i;

	for (i = 0; i < c->n; i++)
		io_flush(&c->hosts[i]);
	for (i = 0; i < c->n; i++) {
		io_close(&c->hosts[i]);
		disk_fini(&c->hosts[i].disk);
		free(c->hosts[i].log);
	}
	free(c);
}

void
cluster_start(struct cluster *c)
{
	unsigned i;

	for (i = 0; i < c->n; i++)
		if (io_start(&c->hosts[i]) != 0)
			abort();
}

void
cluster_preload(struct cluster *c, unsigned i, raft_term term, uint64_t value)
{
	struct raft_entry e = {.term = term, .type = RAFT_COMMAND};

	e.buf = (struct raft_buffer){&value, sizeof(value)};
	preload(&c->hosts[i].disk, &e);
}

void
cluster_preload_conf(struct cluster *c, unsigned i, raft_term term,
    unsigned n_servers)
{
	struct raft_entry e = {.term = term, .type = RAFT_CHANGE};
	struct raft_configuration conf;
	char address[2] = "1";
	unsigned j;

	raft_configuration_init(&conf);
	for (j = 0; j < n_servers; j++, address[0]++)
		if (raft_configuration_add(&conf, j + 1, address,
		    j < c->n ? RAFT_VOTER : RAFT_SPARE) != 0)
			abort();
	if (raft_configuration_encode(&conf, &e.buf) != 0)
		abort();
	raft_configuration_close(&conf);
	preload(&c->hosts[i].disk, &e);
	raft_free(e.buf.base);
}

static void
preload(struct disk *d, const struct raft_entry *e)
{
	disk_done(d, disk_append(d, e, 1, 0));
	d->term = e->term;
}

void
cluster_step(struct cluster *c)
{
	struct host *h;
	unsigned i;

	io_step(c);
	one_leader_a_term(c);
	for (i = 0; i < c->n; i++) {
		h = &c->hosts[i];
		if (h->blank)
			blank_step(h);
		guard_turn(&h->step.guard);
		if (h->dead)
			h->alive = false;
	}
}

static void
one_leader_a_term(const struct cluster *c)
{
	const struct raft *r, *o;
	unsigned i, j;

	for (i = 0; i < c->n; i++) {
		r = c->hosts[i].raft;
		if (!c->hosts[i].alive || r->state != RAFT_LEADER)
			continue;
		for (j = 0; j < c->n; j++) {
			o = c->hosts[j].raft;
			if (j == i || o->state != RAFT_LEADER ||
			    o->current_term != r->current_term)
				continue;
			fprintf(stderr, "%u and %u both lead in term %llu\n",
			    i, j, r->current_term);
			abort();
		}
	}
}

void
cluster_run(struct cluster *c, unsigned ms)
{
	(void)cluster_until(c, NULL, NULL, ms);
}

bool
cluster_until(struct cluster *c, bool (*holds)(struct cluster *, void *),
    void *arg, unsigned ms)
{
	raft_time end = c->time + ms;

	while (c->time < end) {
		if (holds != NULL && holds(c, arg))
			return true;
		cluster_step(c);
	}
	return holds != NULL && holds(c, arg);
}

void
cluster_prefer(struct cluster *c, unsigned i)
{
	struct raft *r;
	unsigned j, ms;

	for (j = 0; j < c->n; j++) {
		r = c->hosts[j].raft;
		ms = j == i ? 1000 : 1000000;
		c->hosts[j].step.election_ms = ms;
		if (r->state == RAFT_FOLLOWER)
			r->follower_state.randomized_election_timeout = ms;
		else if (r->state == RAFT_CANDIDATE)
			r->candidate_state.randomized_election_timeout = ms;
	}
}

static bool
is_leader(struct cluster *c, void *arg)
{
	return cluster_leader(c) == *(unsigned *)arg;
}

bool
cluster_elect(struct cluster *c, unsigned i)
{
	cluster_prefer(c, i);
	return cluster_until(c, is_leader, &i, 5000);
}

unsigned
cluster_leader(struct cluster *c)
{
	unsigned i, found = c->n;
	struct raft *r;

	for (i = 0; i < c->n; i++) {
		r = c->hosts[i].raft;
		if (!c->hosts[i].alive ||
		    r->state != RAFT_LEADER)
			continue;
		if (found == c->n || r->current_term >
		    c->hosts[found].raft->current_term)
			found = i;
	}
	return found;
}

void
cluster_cut(struct cluster *c, unsigned i, unsigned j)
{
	c->hosts[i].cut[j] = c->hosts[j].cut[i] = true;
}

void
cluster_heal(struct cluster *c, unsigned i, unsigned j)
{
	c->hosts[i].cut[j] = c->hosts[j].cut[i] = false;
}

void
cluster_isolate(struct cluster *c, unsigned i)
{
	unsigned j;

	for (j = 0; j < c->n; j++)
		if (j != i)
			cluster_cut(c, i, j);
}

void
cluster_rejoin(struct cluster *c, unsigned i)
{
	unsigned j;

	for (j = 0; j < c->n; j++)
		if (j != i)
			cluster_heal(c, i, j);
}

void
cluster_fault(struct cluster *c, unsigned i, int in, int n)
{
	c->hosts[i].fault_in = in;
	c->hosts[i].n_faults = n;
}

int
cluster_propose(struct cluster *c, unsigned i, uint64_t value, int *ret_done)
{
	struct propose *p = calloc(1, sizeof(*p));
	struct raft_buffer buf = {raft_malloc(sizeof(value)), sizeof(value)};
	int rv;

	memcpy(buf.base, &value, sizeof(value));
	p->req.data = p;
	p->done = ret_done;
	if (ret_done != NULL)
		*ret_done = 0;
	rv = raft_apply(c->hosts[i].raft, &p->req, &buf, 1, propose_done);
	if (rv != 0) {
		raft_free(buf.base);
		free(p);
	}
	return rv;
}

static void
propose_done(struct raft_apply *req, int status, void *result)
{
	struct propose *p = req->data;

	(void)result;
	if (p->done != NULL)
		*p->done = status == 0 ? 1 : -status;
	free(p);
}

void
cluster_inject(struct cluster *c, unsigned from, unsigned to,
    struct raft_message *msg)
{
	msg->server_id = from + 1;
	msg->server_address = c->hosts[from].address;
	step_receive(&c->hosts[to].step, msg);
	guard_turn(&c->hosts[to].step.guard);
}

bool
cluster_agree(const struct cluster *c)
{
	const struct host *a, *b;
	unsigned i, j, x, y;

	for (i = 0; i < c->n; i++) {
		for (j = i + 1; j < c->n; j++) {
			a = &c->hosts[i];
			b = &c->hosts[j];
			for (x = y = 0; x < a->n_log && y < b->n_log;) {
				if (a->log[x].index < b->log[y].index) {
					x++;
					continue;
				}
				if (a->log[x].index > b->log[y].index) {
					y++;
					continue;
				}
				if (a->log[x++].value != b->log[y++].value)
					return false;
			}
		}
	}
	return true;
}

bool
cluster_applied(const struct cluster *c, unsigned i, uint64_t value)
{
	const struct host *h = &c->hosts[i];
	unsigned x;

	for (x = 0; x < h->n_log; x++)
		if (h->log[x].value == value)
			return true;
	return false;
}

/* ---- the guard's callbacks ---- */

static void
on_fatal(void *ctx, const char *why)
{
	struct host *h = ctx;

	h->dead = true;
	h->why = why;
}

static void
on_role(void *ctx)
{
	struct host *h = ctx;

	h->role_called = true;
}

static void
on_whole(void *ctx)
{
	struct host *h = ctx;

	h->blank = h->lost = false;
}

static int
on_founded(void *ctx)
{
	struct host *h = ctx;

	h->founder = false;
	return 0;
}

static int
on_met(void *ctx, raft_id founder)
{
	struct host *h = ctx;

	h->met = founder;
	return 0;
}

/* ---- what a blank host asks of the others ---- */

static bool
hears(const struct host *a, const struct host *b)
{
	return !a->dead && !b->dead && a->alive && b->alive &&
	    !a->cut[b->i] && !b->cut[a->i];
}

static struct guard_told
word_of(const struct host *h)
{
	const struct raft *r = h->raft;

	return (struct guard_told){.id = r->id,
	    .blank = h->step.guard.blank,
	    .founder = h->step.guard.founder,
	    .log = true,
	    .term = r->current_term,
	    .last_index = h->step.guard.last_index,
	    .last_term = guard_term_of(&h->step.guard, h->step.guard.last_index)};
}

void
cluster_founder_tells(const struct host *h, struct host *to)
{
	struct guard_told word = word_of(h);

	if (hears(h, to))
		guard_told(&to->step.guard, &word);
}

/* Every 50 ms. */
static void
blank_step(struct host *h)
{
	struct cluster *c = h->cluster;
	struct guard_told word;
	unsigned i;

	if (!h->step.guard.blank) /* that guard is off */
		h->blank = false;
	if (!h->blank || c->time - h->asked_ms < 50)
		return;
	h->asked_ms = c->time;
	for (i = 0; i < c->n; i++) {
		if (i == h->i || !hears(h, &c->hosts[i]))
			continue;
		word = word_of(h);
		guard_told(&c->hosts[i].step.guard, &word);
		word = word_of(&c->hosts[i]);
		guard_told(&h->step.guard, &word);
	}
	blank_barrier(h);
}

/* The leader's commit index, when a majority without h says that it leads. */
static void
blank_barrier(struct host *h)
{
	struct cluster *c = h->cluster;
	const struct raft *r = h->raft;
	const struct host *leader, *o;
	unsigned i, n = 0;

	if (h->wanted != 0 && r->last_applied >= h->wanted) {
		guard_caught_up(&h->step.guard);
		return;
	}
	if (h->wanted != 0 || r->state != RAFT_FOLLOWER ||
	    r->follower_state.current_leader.id == 0)
		return;
	leader = &c->hosts[r->follower_state.current_leader.id - 1];
	if (!hears(h, leader) || !guard_leader_ready(&leader->step.guard))
		return;
	for (i = 0; i < c->n; i++) {
		o = &c->hosts[i];
		n += o == leader || (!o->step.guard.blank && hears(o, leader) &&
		    o->raft->current_term == leader->raft->current_term);
	}
	if (n > c->n_voters / 2)
		h->wanted = leader->raft->commit_index;
}

/* ---- crash and restart ---- */

bool
cluster_restart(struct cluster *c, unsigned i, unsigned n_kept, bool commit)
{
	struct host *h = &c->hosts[i];

	if (!crash_close(h))
		return false;
	disk_crash(&h->disk, n_kept);
	return revive(h, commit);
}

void
cluster_blank(struct cluster *c, unsigned i)
{
	c->hosts[i].step.guard.conf.blank = c->hosts[i].blank = true;
}

void
cluster_founder(struct cluster *c, unsigned i)
{
	struct host *h = &c->hosts[i];

	h->step.guard.conf.blank = h->blank = false;
	h->step.guard.conf.founder = h->founder = true;
}

bool
cluster_wipe(struct cluster *c, unsigned i)
{
	struct host *h = &c->hosts[i];
	struct raft_configuration conf;

	if (!crash_close(h))
		return false;
	disk_fini(&h->disk);
	disk_init(&h->disk);
	configuration(c, &conf);
	disk_bootstrap(&h->disk, &conf);
	raft_configuration_close(&conf);
	h->blank = h->lost = true;
	h->founder = false;
	h->met = 0;
	return revive(h, false);
}

unsigned
cluster_pending(struct cluster *c, unsigned i)
{
	io_carry_out(&c->hosts[i]);
	return disk_pending(&c->hosts[i].disk);
}

static bool
crash_close(struct host *h)
{
	unsigned n;

	io_carry_out(h);
	/* The network still needs the entries of what it is sending. */
	for (n = 0; h->n_sends > 0; n++) {
		if (n == 1000)
			return false;
		cluster_step(h->cluster);
	}
	return true;
}

static bool
revive(struct host *h, bool commit)
{
	struct cluster *c = h->cluster;

	io_close(h);
	h->dead = false;
	h->why = NULL;
	h->append_status = 0;
	h->n_log = 0;
	h->wanted = 0;
	h->alive = true;
	core_init(h, commit ? h->disk.commit : 0);
	if (c->restarted != NULL)
		c->restarted(h);
	return io_start(h) == 0;
}

/* ---- the default state machine ---- */

static int
fsm_apply(struct raft_fsm *fsm, const struct raft_buffer *buf, void **result)
{
	struct host *h = fsm->data;

	if (h->n_log == h->cap_log) {
		h->cap_log = h->cap_log == 0 ? 64 : 2 * h->cap_log;
		h->log = realloc(h->log, h->cap_log * sizeof(*h->log));
		assert(h->log != NULL);
	}
	h->log[h->n_log].index = h->raft->last_applied + 1;
	memcpy(&h->log[h->n_log].value, buf->base, sizeof(uint64_t));
	h->n_log++;
	*result = NULL;
	return 0;
}

static int
fsm_snapshot(struct raft_fsm *fsm, struct raft_buffer **bufs, unsigned *n)
{
	struct host *h = fsm->data;
	size_t len = h->n_log * sizeof(*h->log);

	*n = 1;
	*bufs = raft_malloc(sizeof(**bufs));
	(*bufs)[0].len = len + 8;
	(*bufs)[0].base = raft_calloc(1, len + 8);
	if (len > 0)
		memcpy((*bufs)[0].base, h->log, len);
	return 0;
}

static int
fsm_restore(struct raft_fsm *fsm, struct raft_buffer *buf)
{
	struct host *h = fsm->data;
	size_t len = buf->len - 8;

	h->n_log = h->cap_log = (unsigned)(len / sizeof(*h->log));
	h->log = realloc(h->log, len == 0 ? 1 : len);
	if (len > 0)
		memcpy(h->log, buf->base, len);
	raft_free(buf->base);
	return 0;
}
