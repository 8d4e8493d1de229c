/*
 * draft_phase.c: the state of a draft's content, and the check of draft.h's transitions.
 */
#include "config.h"

#include "base/log.h"
#include "files/open/draft.h"

/* configure sets this with --enable-werror or --enable-sanitizers. */
#ifndef IS_TEST_BUILD
#define IS_TEST_BUILD 0
#endif

enum draft_phase
draft_phase(const struct draft *d)
{
	if (!d->dirty && d->whole)
		return DRAFT_KEPT;
	if (!d->dirty)
		return d->cutter != NULL ? DRAFT_EARLY : DRAFT_CLEAN;
	if (d->whole && d->parts.all)
		return d->bytes.len == 0 ? DRAFT_CUT : DRAFT_REPLACE;
	if (d->whole)
		return DRAFT_PATCH;
	if (d->parts.added)
		return DRAFT_APPEND;
	return draft_is_committing(d) ? DRAFT_SENT : DRAFT_ATTRS;
}

static bool
is_listed(enum draft_event event, enum draft_phase from, enum draft_phase to)
{
	for (size_t i = 0; i < sizeof(draft_transitions) / sizeof(*draft_transitions); i++) {
		const struct draft_transition *t = &draft_transitions[i];
		const unsigned results = t->to != 0 ? t->to : from;

		if (t->event == event && (t->from & from) != 0 && (results & to) != 0)
			return true;
	}
	return false;
}

/* Users can install a test build, so this does not abort.  tests/lib.sh looks for the message. */
void
draft_check(const struct draft *d, enum draft_event event, enum draft_phase from)
{
	if (IS_TEST_BUILD && !is_listed(event, from, draft_phase(d)))
		log_warn("mount: draft.h lacks a transition: event %d, from state %#x to %#x",
		    event, from, draft_phase(d));
}
