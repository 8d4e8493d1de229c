/*
 * daemon.c: one request to govfsd says how the archive is, and asks how far its host has come.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <sys/prctl.h>

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "base/marks.h"

/* Those who write go first; not by so much that a busy host's archive falls behind. */
#define NICE 5

void
daemon_begin(struct daemon *h, const struct call *call)
{
	*h = (struct daemon){.call = call};
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (call->parent != NULL && strtol(call->parent, NULL, 10) != getppid())
		_exit(EXIT_FAILED); /* it has died before that */
	(void)!nice(NICE);
	snprintf(h->control, sizeof(h->control), "%s/control", call->state);
	if (identity_load(call->state, &h->id) != 0)
		log_fatal("archive: cannot read the host identity in %s", call->state);
}

/* The state machine's age advances only with log entries, so idle time is added here. */
static void
take_retention(struct daemon *h, const json_t *answer)
{
	uint64_t own_s = h->call->conf.archive_keep;

	h->lived_s = (uint64_t)gov_int(answer, "lived_s") +
	    (clock_now_ns() - h->applied_ns) / NS_PER_S;
	h->keep_s = (uint64_t)gov_int(answer, "keep_s");
	if (h->keep_s < own_s)
		h->keep_s = own_s;
	if (h->is_fenced || json_is_true(json_object_get(answer, "keep_unknown")))
		h->keep_s = 0;
}

bool
daemon_ask(struct daemon *h)
{
	const struct gov_place place = {.control = h->control};
	json_t *o = json_pack("{s:s}", "request", "archive");
	char damage[VAULT_WHY_BYTES];

	(void)mark_get(h->call->state, MARK_DAMAGED, damage, sizeof(damage));
	json_set_number(o, "rev", h->archive_rev);
	json_set_number(o, "silent_s", h->silent_s);
	json_set_text(o, "by", h->by);
	json_set_text(o, "trouble", h->trouble);
	json_set_text(o, "damage", damage);
	json_set_text(o, "fence", h->fence);
	json_set_text(o, "promoted", h->found.name);
	json_set_number(o, "fence_time_s", h->found.time_s);
	json_set_text(o, "key", h->key);
	json_set_number(o, "gaps", h->n_gaps);
	o = gov_try(&place, o);
	if (o == NULL)
		return false;
	if (h->applied_ns == 0 || h->index != (uint64_t)gov_int(o, "index"))
		h->applied_ns = clock_now_ns();
	h->index = (uint64_t)gov_int(o, "index");
	h->term = (uint64_t)gov_int(o, "term");
	h->rev = (uint64_t)gov_int(o, "rev");
	h->time_ms = (uint64_t)gov_int(o, "time_ms");
	h->level = (uint32_t)gov_int(o, "level");
	h->leads = strcmp(gov_str(o, "role"), "leader") == 0;
	h->is_fenced = strcmp(gov_str(o, "role"), "fenced") == 0;
	h->has_quorum = !json_is_false(json_object_get(o, "has_quorum"));
	h->fence_committed = json_is_true(json_object_get(o, "fence_committed"));
	h->leader_watches = json_is_true(json_object_get(o, "leader_watches"));
	take_retention(h, o);
	json_decref(o);
	return true;
}

/* The first of a row is logged: names and times differ in each. */
void
daemon_trouble(struct daemon *h, const char *why)
{
	if (*why != '\0' && h->trouble[0] == '\0')
		log_warn("archive: %s", why);
	else if (*why == '\0' && h->trouble[0] != '\0')
		log_info("archive: the error has cleared");
	snprintf(h->trouble, sizeof(h->trouble), "%s", why);
}
