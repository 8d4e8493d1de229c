/*
 * request.h: a client request that waits for the cluster.
 *
 * A protocol evaluates a request against the copy in its `run' function.  To wait, that function
 * calls gate_sync() or gate_deal() and returns.  It is called again later, and `phase' says why:
 *
 *	if (rq->phase == GATE_FAILED || rq->phase == GATE_DEALT)
 *		reply(rq->err);
 *	else if (evaluate(&items) == WRITES) {
 *		if (gate_deal(rq))
 *			copy_deal(copy, &rq->ask, ...);
 *	} else if (rq->phase == GATE_FRESH)
 *		gate_sync(rq);
 *	else
 *		reply(0);
 *
 * Conflicts (with a growing delay), elections and restarts of govfsd all lead to another
 * evaluation.  The copy is readable whenever `run' is called in GATE_FRESH or GATE_SYNCED.
 */
#ifndef GATE_REQUEST_H
#define GATE_REQUEST_H

#include "gate/gate.h"

enum gate_phase {
	GATE_FRESH,  /* the copy may lag behind the cluster */
	GATE_SYNCED, /* the copy has everything that was committed before the request arrived */
	GATE_DEALT,  /* the deal was committed (err is 0) or refused; the copy includes it */
	/* err is -EAGAIN (no leader or no govfsd) or -ESTALE (too many conflicts), and nothing was
	 * changed; or -ETIMEDOUT: the outcome is unknown, so the deal must not be resubmitted. */
	GATE_FAILED,
};

/* Zero the structure, then set `gate', `run' and optionally `patient' and `ask.changed'. */
struct gate_request {
	struct gate *gate;
	void (*run)(struct gate_request *); /* may free the request */
	bool patient; /* wait for a leader indefinitely, instead of for write_timeout_ms */
	struct copy_ask ask;

	enum gate_phase phase;
	int err;	  /* see enum gate_phase */
	struct slice why; /* govfsd's explanation of err; valid only during `run' */

	/* Private to request.c. */
	bool needs_barrier;
	unsigned n_conflicts;
	uint64_t first_conflict_ms, retry_ms;
	uint64_t deadline_ms;
	struct gate_request **queue, *prev, *next;
};

/* Calls `run' as soon as the copy is readable, which is usually before this function returns. */
void gate_begin(struct gate_request *);
/* Waits for a barrier that starts after this call.  Concurrent requests share one barrier. */
void gate_sync(struct gate_request *);
/* If true, the caller must pass `ask' to copy_deal() now.  If false, the request is waiting. */
bool gate_deal(struct gate_request *);
/* Both steps: submits a deal as that user or, if the user is NULL, with `author' (for example a
 * certificate's subject; may be NULL) in the history. */
void gate_submit(struct gate_request *, const struct copy_user *, const char *author,
    struct slice items);
/* For copy_login() and copy_identify(), which need no leader.  Their result is GATE_DEALT. */
struct copy_ask *gate_ask(struct gate_request *);
/* Takes over a deal that was submitted earlier with another copy_ask. */
void gate_adopt(struct gate_request *, struct copy_ask *);
bool gate_is_waiting(const struct gate_request *);
/* Stops any waiting and returns to GATE_FRESH.  A submitted deal may still be committed. */
void gate_cancel(struct gate_request *);

#endif
