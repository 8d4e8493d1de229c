/*
 * subjects.c: see subjects.h.
 */
#include "config.h"

#include "events/subjects.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/line.h"
#include "status/rollouts.h"
#include "tree/notices.h"
#include "tree/proposals.h"

#define SUBJECT_PROPOSAL "proposal."
#define SUBJECT_ROLLOUT "rollout."

static void
alarm_subject(const struct alarm *a, struct subject *ret)
{
	*ret = (struct subject){.state = 1 + a->critical, .event = "alarm-raised",
	    .level = a->critical ? "critical" : "warning", .alarm = a};
	snprintf(ret->name, sizeof(ret->name), SUBJECT_ALARM "%.89s", a->name);
	snprintf(ret->text, sizeof(ret->text), "%s: %s\n    %s\n", ret->level, a->text, a->remedy);
}

/* A newly configured command must not be flooded with what ended long ago. */
static void
skip_if_old(struct store_txn *txn, uint64_t ended_ns, uint64_t time_ns, struct subject *s)
{
	struct tree_notice n;

	if (ended_ns + LIMIT_NOTICE_AGE_S * NS_PER_S < time_ns &&
	    !tree_notice_get(txn, s->name, &n))
		s->event = NULL;
}

static void
proposal_subject(struct store_txn *txn, const struct tree_proposal *p, uint64_t time_ns,
    struct subject *ret)
{
	static const struct {
		const char *event, *phrase;
	} states[] = {
		[PROPOSAL_OPEN] = {"proposal-opened", "needs approval"},
		[PROPOSAL_APPLIED] = {"proposal-approved", "was approved by "},
		[PROPOSAL_REJECTED] = {"proposal-rejected", "was rejected by "},
		[PROPOSAL_REPLACED] = {"proposal-replaced", "was replaced by a newer one"},
	};
	/* The rollback is an event of the rollout. */
	enum proposal_state state = p->state == PROPOSAL_ROLLED_BACK ? PROPOSAL_APPLIED : p->state;
	struct proposal_note last = {.at_ns = p->since_ns, .by = slice_str("")};
	char bytes[LIMIT_PATH], dir[256] = "", message[512] = "";
	struct slice path;
	struct reader r;

	*ret = (struct subject){.state = state, .event = states[state].event, .level = "ok"};
	reader_init(&r, p->notes);
	while ((state == PROPOSAL_APPLIED || state == PROPOSAL_REJECTED) &&
	    proposal_note_next(&r, &last))
		continue;
	if (tree_node_path(txn, p->dir, bytes, sizeof(bytes), &path))
		dir[line_clean(path, dir, sizeof(dir) - 1)] = '\0';
	message[line_clean(p->message, message, sizeof(message) - 1)] = '\0';
	snprintf(ret->name, sizeof(ret->name), SUBJECT_PROPOSAL "%" PRIu64, p->id);
	snprintf(ret->text, sizeof(ret->text), "proposal %" PRIu64 " by %.*s for /%s %s%.*s%s%s\n",
	    p->id, (int)p->by.len, (const char *)p->by.ptr, dir, states[state].phrase,
	    (int)last.by.len, (const char *)last.by.ptr, *message != '\0' ? ": " : "", message);
	if (p->state != PROPOSAL_OPEN)
		skip_if_old(txn, last.at_ns, time_ns, ret);
}

/* A stalled rollout raises an alarm.  A pause in each ring is a state of its own. */
static void
rollout_subject(struct store_txn *txn, const struct tree_rollout *r, uint64_t time_ns,
    struct subject *ret)
{
	*ret = (struct subject){.state = (uint64_t)r->ring << 8 | r->state,
	    .level = r->state == ROLLOUT_ROLLED_BACK ? "warning" : "ok",
	    .event = rollout_is_paused(r) ? "rollout-paused" :
		r->state == ROLLOUT_FINISHED ? "rollout-finished" :
		r->state == ROLLOUT_ROLLED_BACK ? "rollout-rolled-back" : NULL};
	snprintf(ret->name, sizeof(ret->name), SUBJECT_ROLLOUT "%" PRIu64, r->id);
	rollout_describe(txn, r, ret->text, sizeof(ret->text) - 1);
	memcpy(ret->text + strlen(ret->text), "\n", 2);
	if (!rollout_is_open(r))
		skip_if_old(txn, r->changed_ns, time_ns, ret);
}

void
subjects_each(struct store_txn *txn, const struct alarms *alarms, uint64_t time_ns,
    void (*each)(void *, const struct subject *), void *arg)
{
	struct subject s;

	for (unsigned i = 0; i < alarms->n; i++) {
		alarm_subject(&alarms->list[i], &s);
		each(arg, &s);
	}
	for (struct tree_proposal p = {0}; tree_proposal_next(txn, p.id, &p);) {
		proposal_subject(txn, &p, time_ns, &s);
		each(arg, &s);
	}
	for (struct tree_rollout r = {0}; tree_rollout_next(txn, r.id, &r);) {
		rollout_subject(txn, &r, time_ns, &s);
		each(arg, &s);
	}
}

bool
subject_exists(struct store_txn *txn, const struct alarms *alarms, const char *name,
    struct subject *ret)
{
	const char *dot = strchr(name, '.'), *id = dot != NULL ? dot + 1 : "";
	struct tree_proposal p;
	struct tree_rollout r;

	*ret = (struct subject){.level = "ok"};
	snprintf(ret->name, sizeof(ret->name), "%s", name);
	if (slice_begins(slice_str(name), SUBJECT_PROPOSAL))
		return tree_proposal_get(txn, strtoull(id, NULL, 10), &p);
	if (slice_begins(slice_str(name), SUBJECT_ROLLOUT))
		return tree_rollout_get(txn, strtoull(id, NULL, 10), &r);
	if (!slice_begins(slice_str(name), SUBJECT_ALARM))
		return true; /* of a newer release */
	ret->event = "alarm-cleared";
	snprintf(ret->text, sizeof(ret->text), "alarm %s has cleared\n", id);
	return alarms_get(alarms, id) != NULL;
}
