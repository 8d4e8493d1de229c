/*
 * hooks.c: wrappers around functions of the product.  They count the paths that a run reaches,
 * report the moments that scenarios wait for, and make a large write take time.
 */
#include "config.h"

#include "world.h"

#include <assert.h>
#include <string.h>

#include "check.h"
#include "client.h"
#include "engine/checkpoint.h"
#include "faults.h"
#include "group/group.h"
#include "machine/machine.h"
#include "raft/guard.h"
#include "replica/coroutine.h"
#include "ttl_files.h"
#include "session/session.h"
#include "store/store_internal.h"
#include "wal/wal.h"

/* The replica lets a command make 32 reports of progress before it first suspends it. */
enum { N_SHORT_STEPS = 32 };
#define SHORT_STEP_NS (100 * US)
#define STEP_NS (5 * MS)
/* The database commit is not sliced, and takes this fraction of a large command's time. */
enum { COMMIT_DIVISOR = 9 };

WRAP(machine_apply);
WRAP(coroutine_suspend);
WRAP(guard_transfer);
WRAP(wal_release);
WRAP(wal_truncate);
WRAP(wal_reopen);
WRAP(wal_save_vote);
WRAP(checkpoint_adopt);
WRAP(group_begin_at);
WRAP(engine_renew);

/* The session's own renewals, by their address. */
enum { N_RENEWALS = 16 };
static struct own_renewal {
	const struct process *process;
	struct engine_renewal *renewal;
	void (*done)(struct engine_renewal *, int err);
	uint64_t began_ns;
} own_renewals[HOSTS_MAX][N_RENEWALS];

/* Reports progress as a command with thousands of keys does, but uses no real CPU time. */
void
wrap_machine_apply(struct store_txn *txn, const struct command *c, uint64_t time_ns,
    struct outcome *ret)
{
	struct process *p = process_self();
	struct value value;

	real_machine_apply(txn, c, time_ns, ret);
	if (c->kind != COMMAND_write || ret->n_changes == 0)
		return;
	memcpy(&value, c->data.ptr, sizeof(value));
	if (value.cost_ns == 0)
		return;
	p->is_applying = true;
	for (uint64_t i = 0; i <= N_SHORT_STEPS + value.cost_ns / STEP_NS; i++) {
		fiber_compute(i < N_SHORT_STEPS ? SHORT_STEP_NS : STEP_NS);
		txn->progress(txn->progress_arg);
	}
	p->commit_ns += value.cost_ns / COMMIT_DIVISOR;
	note(p->host, "has applied a large write");
}

void
wrap_coroutine_suspend(struct coroutine *c)
{
	reached(PATH_SUSPENSION);
	real_coroutine_suspend(c);
}

int
wrap_guard_transfer(struct guard *g, struct raft_transfer *req, raft_id id, raft_transfer_cb cb)
{
	const int rv = real_guard_transfer(g, req, id, cb);

	if (rv == 0)
		reached(process_self()->host->fault == HOST_DISK_HUNG ? PATH_DISK_HANDOVER :
		    PATH_HANDOVER);
	return rv;
}

int
wrap_wal_release(struct wal *w, uint64_t upto, struct slice logbase)
{
	reached(PATH_COMPACTION);
	return real_wal_release(w, upto, logbase);
}

void
wrap_wal_truncate(struct wal *w, struct wal_req *req, uint64_t from)
{
	if (from > 1)
		reached(PATH_TRUNCATION);
	check_truncation(process_self()->host, from);
	real_wal_truncate(w, req, from);
}

int
wrap_wal_reopen(struct wal *w, uint64_t keep, struct wal_recovery *ret)
{
	const int err = real_wal_reopen(w, keep, ret);

	if (err == 0)
		reached(PATH_DISK_RECOVERY);
	return err;
}

void
wrap_wal_save_vote(struct wal *w, struct wal_req *req, uint64_t term, uint64_t vote)
{
	moment_reached(MOMENT_VOTE);
	real_wal_save_vote(w, req, term, vote);
}

int
wrap_checkpoint_adopt(struct checkpointer *c, uint64_t index)
{
	moment_reached(MOMENT_INSTALLATION);
	return real_checkpoint_adopt(c, index);
}

int
wrap_group_begin_at(struct group *g, uint64_t index, uint64_t term, struct slice members)
{
	moment_reached(MOMENT_INSTALLATION);
	return real_group_begin_at(g, index, term, members);
}

static struct own_renewal *
own_renewal_of(const struct engine_renewal *renewal)
{
	const struct process *p = process_self();
	struct own_renewal *own = own_renewals[p->host->idx];

	/* Each process fills the slots from the first one on. */
	while (own->process == p && own->renewal != renewal) {
		own++;
		assert(own < own_renewals[p->host->idx] + N_RENEWALS);
	}
	return own;
}

static void
on_renewed(struct engine_renewal *renewal, int err)
{
	const struct own_renewal own = *own_renewal_of(renewal);
	const uint64_t before_ns = lease_start_ns(own.process->host);
	const bool was_lost = session_lost(own.process->session);

	for (unsigned i = 0; err == 0 && renewal->found_all && i < renewal->n_nodes; i++)
		services_confirmed(renewal->nodes[i], own.began_ns);
	own.done(renewal, err);
	if (was_lost && !session_lost(own.process->session))
		violation("lease: a late reply revives the session of %s", own.process->host->name);
	if (err == 0)
		check_renewed(own.process->host, own.began_ns, before_ns);
}

int
wrap_engine_renew(struct engine *e, struct engine_renewal *renewal)
{
	const struct process *p = process_self();

	if (p->session != NULL && renewal->session == session_id(p->session)) {
		*own_renewal_of(renewal) = (struct own_renewal){p, renewal, renewal->done, now_ns};
		renewal->done = on_renewed;
	}
	return real_engine_renew(e, renewal);
}
