/*
 * trials.c: see trials.h.
 */
#include "config.h"

#include "engine/trials.h"

#include "base/clock.h"
#include "tree/tree.h"
#include "tree/trials.h"

enum { TOKEN_PARTS = 100 };

/* The one whose time is over first; false: none is open. */
static bool
next_trial(struct store_txn *txn, struct tree_trial *ret)
{
	struct tree_trial t = {0};

	*ret = t;
	while (tree_trial_next(txn, t.rev, &t)) {
		if (t.state == TRIAL_OPEN && (ret->rev == 0 || t.until_ns < ret->until_ns))
			*ret = t;
	}
	return ret->rev != 0;
}

/* Would forgetting this pause prolong a join token by much?  A long-lived one costs few entries. */
static bool
prolongs_token(struct store_txn *txn, uint64_t lived_ns, uint64_t pause_ns)
{
	struct tree_invite token;

	for (uint64_t id = 0; tree_invite_next(txn, id, &id, &token);) {
		if (token.n > 0 && token.until_ns >= lived_ns &&
		    pause_ns >= (token.until_ns - lived_ns) / TOKEN_PARTS)
			return true;
	}
	return false;
}

void
trials_tick(struct trials *all)
{
	/* One that comes too early adds the pause to what the tree has lived, which the next
	 * leader, or this one after a restart, would not know of. */
	const uint64_t most_ns = LIMIT_LIVED_STEP_S * NS_PER_S / 2;
	uint64_t now = clock_now_ns(), pause_ns = now - all->propose->entry_ns;
	struct command c = {.kind = COMMAND_withdraw};
	struct store_txn *txn;
	struct tree_meta meta;
	struct tree_trial t;
	bool due;

	if (now - all->looked_ns < LIMIT_TRIAL_LOOK_MS * NS_PER_MS ||
	    !group_leads(all->propose->group))
		return;
	all->looked_ns = now;
	txn = store_begin(all->store, STORE_READ);
	due = next_trial(txn, &t) && tree_meta_get(txn, &meta) &&
	    (meta.lived_ns + pause_ns >= t.until_ns || pause_ns >= most_ns);
	c.expect = t.rev;
	if (!due && pause_ns >= most_ns && tree_meta_get(txn, &meta)) {
		c = (struct command){.kind = COMMAND_live};
		due = prolongs_token(txn, meta.lived_ns, pause_ns);
	}
	store_abort(txn);
	if (due)
		(void)propose_now(all->propose, &c, 1); /* or at the next look */
}
