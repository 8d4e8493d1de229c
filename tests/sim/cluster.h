/*
 * cluster.h: hosts in one process: cores behind guards, with a simulated time,
 * disk and network (io.c) that drop messages, break writes, and forget what a
 * crash would.
 *
 * libraft has the like, its fixture, but another one in each version, and none
 * that crashes.
 *
 * The default state machine notes (index, value) of every command.
 */
#ifndef TESTS_SIM_CLUSTER_H
#define TESTS_SIM_CLUSTER_H

#include <raft.h>
#include <stdbool.h>
#include <stdint.h>

#include "raft/step.h"
#include "tests/sim/disk.h"

#define CLUSTER_MAX 7
#define RAFT_MESSAGES 7 /* types, from 1 */

struct cluster;
struct request;

struct applied {
	raft_index index;
	uint64_t value;
};

struct host {
	struct cluster *cluster;
	unsigned i;
	struct step step;
	struct raft *raft; /* in it */
	char address[4];
	struct raft_fsm fsm;
	bool dead;	  /* its guard called fatal() */
	const char *why;  /* it said */
	bool role_called; /* since the test cleared it */
	bool blank;	  /* its disk knows that it was made anew */
	bool founder;	  /* or that nobody has led yet */
	raft_id met;	  /* a founder, as its disk knows; or 0 */
	bool lost;	  /* a disk with more on it, and is blank since */
	raft_time asked_ms; /* while it is: when it asked the others last */
	raft_index wanted; /* of its barrier: committed when it asked; or 0 */

	/* io.c: what happens to it, and when. */
	bool alive;		/* it ticks */
	bool cut[CLUSTER_MAX];	/* nothing gets from it to those */
	unsigned network_ms, disk_ms;
	unsigned wire_ms[CLUSTER_MAX]; /* until a send is done */
	unsigned random;	/* of the core, as seen last */
	int fault_in;		/* calls until one fails; -1: none does */
	int n_faults;
	unsigned tick_ms;
	raft_time next_tick;
	struct request *requests; /* under way, in order */
	unsigned n_sent[RAFT_MESSAGES]; /* by type */
	unsigned off; /* its guard's */
	struct disk disk;
	struct request *writes;	/* of them, those that the disk answers in order */
	unsigned n_sends;      /* not on the wire yet */
	int append_status;  /* what appends end with, if not 0 */
	int send_status;    /* what sends end with, if not 0 */
	unsigned put_conf_n; /* servers in the snapshot put last */

	struct applied *log; /* of the default state machine */
	unsigned n_log, cap_log;
	void *data; /* the test's */
};

struct cluster {
	raft_time time; /* ms */
	uint64_t updates; /* a hash of all that the cores asked for */
	unsigned n, n_voters;
	struct host hosts[CLUSTER_MAX];
	/* False: the message is lost.  Runs at its delivery. */
	bool (*filter)(struct cluster *, unsigned from, unsigned to,
	    const struct raft_message *);
	void *arg; /* the filter's */
	void (*made)(struct host *); /* may replace the fsm */
	/* Between raft_init() and raft_start() of a host that comes back. */
	void (*restarted)(struct host *);
};

/* n hosts, the first n_voters of them voters, bootstrapped, not started. */
struct cluster *cluster_new(unsigned n, unsigned n_voters, unsigned off,
    void (*made)(struct host *));
void cluster_free(struct cluster *);
void cluster_start(struct cluster *);
/* Changes that its disk has not finished. */
unsigned cluster_pending(struct cluster *, unsigned i);
/* One more empty host. */
struct host *cluster_grow(struct cluster *, unsigned off);

/* A crash, of which the disk keeps the first n changes under way, and the next
 * start, with the commit index that the disk knows or without. */
bool cluster_restart(struct cluster *, unsigned i, unsigned n_kept,
    bool commit);

/* Before the start: the host doesn't know that the cluster is new. */
void cluster_blank(struct cluster *, unsigned i);
void cluster_founder(struct cluster *, unsigned i); /* instead */
/* A crash that the disk does not survive: a host of the same name starts, with
 * nothing but the first configuration. */
bool cluster_wipe(struct cluster *, unsigned i);

/* Before the start: one more entry in the log on disk, a command of value. */
void cluster_preload(struct cluster *, unsigned i, raft_term, uint64_t value);
void cluster_preload_conf(struct cluster *, unsigned i, raft_term,
    unsigned n_servers);

void cluster_step(struct cluster *);
void cluster_run(struct cluster *, unsigned ms);
/* Steps until the condition holds: true, or ms have passed: false. */
bool cluster_until(struct cluster *, bool (*)(struct cluster *, void *),
    void *, unsigned ms);
/* Only host i will stand for election. */
void cluster_prefer(struct cluster *, unsigned i);
bool cluster_elect(struct cluster *, unsigned i);
unsigned cluster_leader(struct cluster *); /* of the newest term; n: none */
void cluster_cut(struct cluster *, unsigned i, unsigned j); /* both ways */
void cluster_heal(struct cluster *, unsigned i, unsigned j);
void cluster_isolate(struct cluster *, unsigned i);
void cluster_rejoin(struct cluster *, unsigned i);
/* What its core asks for fails n times, after `in` times; -1: never. */
void cluster_fault(struct cluster *, unsigned i, int in, int n);
/* 0, or what raft_apply() said.  *ret_done becomes 1 once applied, < 0 when
 * the callback said otherwise; may be NULL. */
int cluster_propose(struct cluster *, unsigned i, uint64_t value,
    int *ret_done);
/* As if that host had sent it.  Takes the message's memory. */
void cluster_inject(struct cluster *, unsigned from, unsigned to,
    struct raft_message *);

/* The first thing that a founder says on each connection. */
void cluster_founder_tells(const struct host *, struct host *to);

/* The hosts' state machines never applied different things at one index. */
bool cluster_agree(const struct cluster *);
bool cluster_applied(const struct cluster *, unsigned i, uint64_t value);

#endif
