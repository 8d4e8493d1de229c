/*
 * io.c: the time, disk and network of simulated hosts; see io.h.
 */
#include "config.h"

#include "tests/sim/io.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "raft/compat.h"

enum { WRITE, SEND, DELIVER };

struct request {
	struct request *next;	   /* later asked for, of this host */
	struct request *next_write;
	int kind;
	raft_time at;
	struct host *host;

	/* WRITE: to the disk, or a look at its snapshot */
	struct disk_op *op; /* NULL: changes nothing */
	bool done, lost;
	int status;

	struct step_update *update; /* of WRITE and SEND */
	struct raft_message msg;    /* DELIVER owns its memory */
};

static void vote_keep(struct host *, struct step_update *);
static void write_add(struct host *, struct step_update *, struct disk_op *);
static void send_add(struct host *, struct step_update *);
static struct request *request_add(struct host *, int kind, unsigned ms);
static void request_run(struct host *, struct request **);
static void write_done(struct host *, struct request *);
static void write_answer(struct host *, struct request *);
static void send_done(struct host *, struct request *);
static void deliver(struct host *, struct request *);
static void message_copy(struct raft_message *);
static void message_free(struct raft_message *);

void
io_init(struct host *h)
{
	snprintf(h->address, sizeof(h->address), "%u", h->i + 1);
	h->alive = true;
	h->network_ms = 15;
	h->disk_ms = 10;
	h->step.election_ms = 1000 + 100 * h->i;
	h->fault_in = -1;
	h->next_tick = (raft_time)-1; /* until it is started */
}

int
io_start(struct host *h)
{
	struct step_log log = {.term = h->disk.term, .vote = h->disk.voted_for};
	int rv;

	disk_load(&h->disk, &log.snapshot, &log.first, &log.entries, &log.n);
	h->step.now = h->cluster->time;
	rv = step_start(&h->step, &log);
	h->tick_ms = h->raft->heartbeat_timeout;
	h->next_tick = h->cluster->time + h->tick_ms;
	return rv;
}

/* FNV-1a, by words */
static void
note(struct host *h, const struct step_update *u)
{
	uint64_t words[] = {h->i, h->cluster->time, u->kind, u->term, u->vote,
	    u->index, u->commit, u->n, u->message.type, u->message.server_id};

	for (unsigned i = 0; i < sizeof(words) / sizeof(*words); i++)
		h->cluster->updates = (h->cluster->updates ^ words[i]) *
		    UINT64_C(0x100000001b3);
}

void
io_carry_out(struct host *h)
{
	struct step_update *u;

	while ((u = step_next(&h->step)) != NULL) {
		note(h, u);
		switch (u->kind) {
		case STEP_TERM:
		case STEP_VOTE:
			vote_keep(h, u);
			break;
		case STEP_TRUNCATE:
			disk_truncate(&h->disk, u->index);
			step_done(&h->step, u, 0, NULL);
			break;
		case STEP_APPEND:
			write_add(h, u, disk_append(&h->disk, u->entries, u->n,
			    u->commit));
			break;
		case STEP_PUT:
			h->put_conf_n = u->snapshot->configuration.n;
			write_add(h, u, disk_put(&h->disk, u->snapshot,
			    u->trailing));
			break;
		case STEP_GET:
			write_add(h, u, NULL);
			break;
		case STEP_SEND:
			send_add(h, u);
			break;
		}
	}
}

/* ---- what happens next ---- */

static void
time_set(struct cluster *c, raft_time now)
{
	unsigned i;

	c->time = now;
	for (i = 0; i < c->n; i++)
		c->hosts[i].step.now = now;
}

void
io_step(struct cluster *c)
{
	raft_time tick = (raft_time)-1, due = (raft_time)-1;
	struct request **at, **first = NULL;
	struct host *h, *ticks = NULL, *does = NULL;

	for (h = c->hosts; h < c->hosts + c->n; h++) {
		compat_election_ms(h->raft, h->step.election_ms, &h->random);
		io_carry_out(h);
		if (h->next_tick < tick) {
			tick = h->next_tick;
			ticks = h;
		}
		for (at = &h->requests; *at != NULL; at = &(*at)->next) {
			if ((*at)->at >= due)
				continue;
			due = (*at)->at;
			does = h;
			first = at;
		}
	}
	if (ticks != NULL && (tick < due || (tick == due && ticks <= does))) {
		time_set(c, tick);
		ticks->next_tick += ticks->tick_ms;
		if (ticks->alive)
			step_tick(&ticks->step);
		return;
	}
	assert(does != NULL);
	time_set(c, due);
	request_run(does, first);
}

void
io_flush(struct host *h)
{
	for (io_carry_out(h); h->requests != NULL; io_carry_out(h)) {
		if (h->requests->kind == DELIVER)
			h->requests->host = NULL; /* nobody is there */
		request_run(h, &h->requests);
	}
}

static struct request *
request_add(struct host *h, int kind, unsigned ms)
{
	struct request *w = calloc(1, sizeof(*w)), **end;

	assert(w != NULL);
	w->kind = kind;
	w->host = h;
	w->at = h->cluster->time + ms;
	for (end = &h->requests; *end != NULL; end = &(*end)->next)
		;
	*end = w;
	return w;
}

static void
request_run(struct host *h, struct request **at)
{
	struct request *w = *at;

	*at = w->next;
	switch (w->kind) {
	case WRITE:
		write_done(h, w);
		break;
	case SEND:
		send_done(h, w);
		break;
	case DELIVER:
		deliver(h, w);
		break;
	}
}

/* cluster_fault() */
static bool
fails(struct host *h)
{
	if (h->fault_in < 0 || (h->fault_in > 0 && h->fault_in-- > 0))
		return false;
	if (h->n_faults > 0) {
		h->n_faults--;
		return true;
	}
	h->fault_in = -1;
	return false;
}

/* ---- the disk ---- */

static void
write_add(struct host *h, struct step_update *u, struct disk_op *op)
{
	struct request *w, **end;

	if (fails(h)) {
		if (op != NULL)
			disk_cancel(&h->disk, op);
		step_done(&h->step, u, RAFT_IOERR, NULL);
		return;
	}
	w = request_add(h, WRITE, h->disk_ms);
	w->op = op;
	w->update = u;
	for (end = &h->writes; *end != NULL; end = &(*end)->next_write)
		;
	*end = w;
}

/* In order: a disk that has become faster doesn't overtake itself. */
static void
write_done(struct host *h, struct request *w)
{
	if (w->lost) { /* by a crash */
		free(w);
		return;
	}
	w->done = true;
	if (w->update->kind == STEP_APPEND)
		w->status = h->append_status;
	while ((w = h->writes) != NULL && w->done) {
		h->writes = w->next_write;
		if (w->op != NULL && w->status == 0)
			disk_done(&h->disk, w->op);
		write_answer(h, w);
		free(w);
	}
}

static void
write_answer(struct host *h, struct request *w)
{
	struct raft_snapshot *s = NULL;

	if (w->update->kind == STEP_GET && w->status == 0) {
		if (h->disk.snapshot != NULL)
			s = disk_snapshot_copy(h->disk.snapshot);
		else
			w->status = RAFT_NOTFOUND;
	}
	step_done(&h->step, w->update, w->status, s);
}

static void
vote_keep(struct host *h, struct step_update *u)
{
	if (fails(h)) {
		step_done(&h->step, u, RAFT_IOERR, NULL);
		return;
	}
	if (u->kind == STEP_TERM)
		h->disk.term = u->term;
	h->disk.voted_for = u->kind == STEP_TERM ? 0 : u->vote;
	step_done(&h->step, u, 0, NULL);
}

/* ---- the network ---- */

static void
send_add(struct host *h, struct step_update *u)
{
	struct request *w;

	if (h->step.guard.founder)
		cluster_founder_tells(h,
		    &h->cluster->hosts[u->message.server_id - 1]);
	if (h->send_status != 0 || fails(h)) {
		step_done(&h->step, u, RAFT_NOCONNECTION, NULL);
		return;
	}
	w = request_add(h, SEND, h->wire_ms[u->message.server_id - 1]);
	w->update = u;
	h->n_sends++;
}

/* It is on the wire: only now are the core's entries copied. */
static void
send_done(struct host *h, struct request *w)
{
	struct request *d;

	h->n_sends--;
	if (w->update->message.server_id <= h->cluster->n) {
		d = request_add(h, DELIVER, h->network_ms);
		d->msg = w->update->message;
		message_copy(&d->msg);
		h->n_sent[d->msg.type]++;
	}
	step_done(&h->step, w->update, 0, NULL);
	free(w);
}

static void
deliver(struct host *h, struct request *w)
{
	struct cluster *c = h->cluster;
	struct host *to = &c->hosts[w->msg.server_id - 1];

	w->msg.server_id = h->i + 1;
	w->msg.server_address = h->address;
	if (w->host != NULL && !h->cut[to->i] && to->tick_ms != 0 &&
	    (c->filter == NULL || c->filter(c, h->i, to->i, &w->msg)))
		step_receive(&to->step, &w->msg);
	else
		message_free(&w->msg);
	free(w);
}

/* What a receiver takes: one batch for all payloads. */
static void
message_copy(struct raft_message *msg)
{
	struct raft_append_entries *args = &msg->append_entries;
	struct raft_configuration conf = msg->install_snapshot.conf;
	struct raft_buffer data = msg->install_snapshot.data;
	struct raft_entry *entries;
	unsigned i;

	if (msg->type == COMPAT_INSTALL_SNAPSHOT) {
		raft_configuration_init(&msg->install_snapshot.conf);
		for (i = 0; i < conf.n; i++)
			if (raft_configuration_add(&msg->install_snapshot.conf,
			    conf.servers[i].id, conf.servers[i].address,
			    conf.servers[i].role) != 0)
				abort();
		msg->install_snapshot.data.base = raft_malloc(data.len);
		memcpy(msg->install_snapshot.data.base, data.base, data.len);
	} else if (msg->type == COMPAT_APPEND_ENTRIES) {
		entries = args->entries;
		args->entries = NULL;
		if (args->n_entries > 0)
			args->entries = disk_batch(entries, args->n_entries);
	}
}

static void
message_free(struct raft_message *msg)
{
	if (msg->type == COMPAT_APPEND_ENTRIES) {
		if (msg->append_entries.n_entries > 0)
			raft_free(msg->append_entries.entries[0].batch);
		raft_free(msg->append_entries.entries);
	} else if (msg->type == COMPAT_INSTALL_SNAPSHOT) {
		raft_configuration_close(&msg->install_snapshot.conf);
		raft_free(msg->install_snapshot.data.base);
	}
}

/* ---- the end ---- */

void
io_close(struct host *h)
{
	struct request *w;

	raft_close(h->raft, NULL);
	while ((w = h->writes) != NULL) {
		h->writes = w->next_write;
		w->status = RAFT_CANCELED;
		write_answer(h, w);
		w->lost = true; /* its time may still come */
		if (w->done)
			free(w);
	}
	step_closed(&h->step);
	step_fini(&h->step);
}
