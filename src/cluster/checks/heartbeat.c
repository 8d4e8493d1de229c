/*
 * heartbeat.c: see heartbeat.h.
 */
#include "config.h"

#include "checks/heartbeat.h"

#include <errno.h>

#include "base/clock.h"
#include "machine/precheck.h"
#include "session/session.h"
#include "tree/rules.h"

static bool
has_ttl(struct store_txn *txn, uint64_t node)
{
	struct tree_life life;

	return node != 0 && tree_life_get(txn, node, &life) && life.kind == LIFE_TTL;
}

/* Returns the file's index, or else n_rejected.  Files that are gone make room. */
static unsigned
find_rejected(struct heartbeats *hb, struct store_txn *txn, uint64_t node)
{
	unsigned i = 0;

	if (hb->n_rejected == HEARTBEATS_REJECTED_MAX) {
		for (unsigned n = hb->n_rejected; n-- > 0;) {
			if (!has_ttl(txn, hb->rejected[n]))
				hb->rejected[n] = hb->rejected[--hb->n_rejected];
		}
	}
	while (i < hb->n_rejected && hb->rejected[i] != node)
		i++;
	return i;
}

static bool
expects_rejection(struct heartbeats *hb, struct store_txn *txn, const struct command *c,
    uint64_t node)
{
	unsigned i;

	if (!tree_checks_concern(txn, c))
		return false;
	i = find_rejected(hb, txn, node);
	return i < hb->n_rejected || i == HEARTBEATS_REJECTED_MAX;
}

static bool
is_acceptable(struct heartbeats *hb, struct store_txn *txn, const struct command *waiting)
{
	struct command c = *waiting;

	c.stamp.host = engine_self(hb->engine);
	c.stamp.session = session_id(hb->session);
	return machine_would_overwrite(txn, &c, engine_tree_time_ns(hb->engine));
}

bool
heartbeat_is_late(struct heartbeats *hb, const struct command *c, uint64_t began_ns)
{
	struct store_txn *txn;
	bool ret;

	if (clock_now_ns() - began_ns < LIMIT_SLOW_MS * NS_PER_MS)
		return false;
	txn = store_begin(engine_store(hb->engine), STORE_READ);
	ret = has_ttl(txn, machine_overwritten_file(txn, c));
	store_abort(txn);
	return ret;
}

void
heartbeat_keep_alive(struct heartbeats *hb, const struct command *c)
{
	struct store_txn *txn = store_begin(engine_store(hb->engine), STORE_READ);
	const uint64_t node = machine_overwritten_file(txn, c);
	const bool refreshes = has_ttl(txn, node) && !expects_rejection(hb, txn, c, node) &&
	    is_acceptable(hb, txn, c);

	store_abort(txn);
	if (!refreshes)
		return;
	(void)session_refresh(hb->session, node);
	/* The leader may have committed the rename already.  Then its source is the file. */
	if (c->kind == COMMAND_rename && c->node != 0)
		(void)session_refresh(hb->session, c->node);
}

void
heartbeat_refused(struct heartbeats *hb, const struct command *c, const struct outcome *outcome)
{
	const enum refusal refusal = outcome_refusal(outcome);
	struct store_txn *txn;
	uint64_t node;
	bool refreshes;

	if (refusal != REFUSAL_frozen && refusal != REFUSAL_freeze_window)
		return;
	txn = store_begin(engine_store(hb->engine), STORE_READ);
	node = machine_overwritten_file(txn, c);
	refreshes = has_ttl(txn, node) && machine_permits_overwrite(txn, c);
	store_abort(txn);
	if (refreshes)
		(void)session_refresh(hb->session, node);
}

void
heartbeat_ended(struct heartbeats *hb, const struct command *c, int err)
{
	/* The errors of a validator, and of a change that cannot be validated (unchecked.c). */
	const bool is_rejected = err == -EINVAL || err == -EACCES || err == -E2BIG || err == -EBUSY;
	struct store_txn *txn;
	uint64_t node;
	unsigned i;

	if (!is_rejected && (err != 0 || hb->n_rejected == 0))
		return;
	txn = store_begin(engine_store(hb->engine), STORE_READ);
	node = machine_overwritten_file(txn, c);
	/* A user who may not write the file has no influence on it. */
	if (has_ttl(txn, node) && (err != -EACCES || is_acceptable(hb, txn, c))) {
		i = find_rejected(hb, txn, node);
		if (!is_rejected && i < hb->n_rejected)
			hb->rejected[i] = hb->rejected[--hb->n_rejected];
		else if (is_rejected && i == hb->n_rejected && i < HEARTBEATS_REJECTED_MAX)
			hb->rejected[hb->n_rejected++] = node;
	}
	store_abort(txn);
}
