/*
 * failure.c: the transitions of failure.h.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <stdint.h>

#include "base/carry.h"
#include "files/open/open.h"

enum {
	NONE = FAILURE_NONE,
	REFUSED = FAILURE_REFUSED,
	LOST = FAILURE_LOST,
	INCOMPL = FAILURE_INCOMPLETE,
	FINAL = FAILURE_FINAL,
	UNDECID = FAILURE_UNDECIDED,
	RESUME = FAILURE_RESUMABLE,
	STAYS, /* the state and its error stay */
	NEVER, /* the event cannot occur */
};

static const uint8_t transitions[FAILURE_N_EVENTS][FAILURE_N_STATES] = {
	/* From:                       NONE     REFUSED  LOST     INCOMPL  FINAL   UNDECID RESUME */
	[FAILURE_ON_WRITE] =          {STAYS,   NONE,    NONE,    NONE,    STAYS,   STAYS,   STAYS},
	[FAILURE_ON_COMMIT] =         {STAYS,   NONE,    STAYS,   STAYS,   STAYS,   STAYS,   STAYS},
	[FAILURE_ON_LATE_COMMIT] =    {NEVER,   NEVER,   NEVER,   NEVER,   NEVER,   REFUSED, NEVER},
	[FAILURE_ON_REFUSED_COMMIT] = {REFUSED, STAYS,   STAYS,   STAYS,   STAYS,   STAYS,   STAYS},
	[FAILURE_ON_FAILED_SYNC] =    {LOST,    LOST,    LOST,    STAYS,   STAYS,   STAYS,   STAYS},
	[FAILURE_ON_REFUSED_WRITE] =  {INCOMPL, INCOMPL, INCOMPL, INCOMPL, STAYS,   STAYS,   STAYS},
	[FAILURE_ON_DISCARD] =        {FINAL,   FINAL,   FINAL,   FINAL,   FINAL,   FINAL,   FINAL},
	[FAILURE_ON_NEW_START] =      {NEVER,   NEVER,   NEVER,   NEVER,   RESUME,  NEVER,   NEVER},
	[FAILURE_ON_TIMEOUT] =        {NEVER,   NEVER,   NEVER,   NEVER,   UNDECID, NEVER,   NEVER},
	[FAILURE_ON_LATE_CONFLICT] =  {NEVER,   NEVER,   NEVER,   NEVER,   NEVER,   FINAL,   NEVER},
	[FAILURE_ON_LATE_REFUSAL] =   {NEVER,   NEVER,   NEVER,   NEVER,   NEVER,   RESUME,  NEVER},
};

static void
step(struct failure *f, enum failure_event event, int err)
{
	const unsigned to = transitions[event][f->state];

	assert(to != NEVER);
	if (to == STAYS)
		return;
	assert(to < LOST || err < 0);
	*f = (struct failure){.state = to, .err = to < LOST ? 0 : err};
}

void
draft_fail(struct draft *d, enum failure_event event, int err)
{
	assert(event >= FAILURE_ON_REFUSED_COMMIT);
	if (event == FAILURE_ON_REFUSED_WRITE || event == FAILURE_ON_DISCARD)
		page_cache_lose(d, err);
	step(&d->failure, event, err);
}

void
draft_recover(struct draft *d, enum failure_event event)
{
	assert(event < FAILURE_ON_REFUSED_COMMIT);
	step(&d->failure, event, 0);
}

/* The reader has seen earlier fields of the format, which can only understate the failure. */
void
failure_carry(struct carry *c, struct draft *d)
{
	struct failure *f = &d->failure;
	uint32_t state = MIN(f->state, FAILURE_FINAL);

	carry_u32(c, &state);
	carry_int(c, &f->err);
	if (state > FAILURE_FINAL || (state >= FAILURE_LOST && f->err >= 0))
		carry_damaged();
	f->state = MAX(f->state, state);
	if (f->state < FAILURE_LOST)
		f->err = 0;
}

void
failure_carry_timeout(struct carry *c, struct draft *d)
{
	bool is_resumable = d->failure.state == FAILURE_RESUMABLE;

	if (draft_error(d) == 0)
		carry_damaged();
	carry_bool(c, &is_resumable);
	d->failure.state = is_resumable ? FAILURE_RESUMABLE : FAILURE_UNDECIDED;
}
