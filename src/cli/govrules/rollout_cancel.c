/*
 * rollout_cancel.c: pauses a rollout when gov rollout gets SIGINT or SIGTERM.
 *
 * The signals are blocked from the moment that a rollout can exist.  The process still dies of the
 * signal afterwards, so a shell script that runs it stops too.
 */
#include "config.h"

#include <signal.h>

#include "base/json.h"
#include "command/rollout_plan.h"
#include "govrules/rollout.h"

static const int cancel_signals[] = {SIGINT, SIGTERM};
enum { N_CANCEL_SIGNALS = sizeof(cancel_signals) / sizeof(*cancel_signals) };

/* An ignored signal is left alone, because Linux would keep it pending while it is blocked. */
static void
mask_cancel_signals(int how)
{
	struct sigaction action;
	sigset_t set;

	(void)sigemptyset(&set);
	for (size_t i = 0; i < N_CANCEL_SIGNALS; i++) {
		if (sigaction(cancel_signals[i], NULL, &action) == 0 &&
		    action.sa_handler != SIG_IGN)
			(void)sigaddset(&set, cancel_signals[i]);
	}
	(void)sigprocmask(how, &set, NULL);
}

void
rollout_defer_signals(void)
{
	mask_cancel_signals(SIG_BLOCK);
}

void
rollout_deliver_signals(void)
{
	mask_cancel_signals(SIG_UNBLOCK);
}

bool
rollout_is_cancelled(void)
{
	sigset_t pending;

	if (sigpending(&pending) != 0)
		return false;
	for (size_t i = 0; i < N_CANCEL_SIGNALS; i++) {
		if (sigismember(&pending, cancel_signals[i]) == 1)
			return true;
	}
	return false;
}

/* The ring "all" of a manual rollout finishes without a promotion, unless it is the first ring. */
static bool
awaits_promotion(const json_t *rollout)
{
	return json_is_true(json_object_get(json_object_get(rollout, "plan"), "manual")) &&
	    (gov_int(rollout, "ring_index") == 0 || strcmp(gov_str(rollout, "ring"), "all") != 0);
}

static void
print_pause(const struct rollout_client *client, const json_t *rollout)
{
	const char *check = gov_str(json_object_get(rollout, "plan"), "check");
	const char *option = *check == '\0' ? "--promote " :
	    strcmp(check, ROLLOUT_PAUSE_CHECK) != 0 ? "--health-check CMD " : "";

	gov_note("%s: the rollout is paused at ring %s; continue it with 'gov rollout %s%s', or "
	    "roll it back with 'gov rollout --abort %s'", client->path, gov_str(rollout, "ring"),
	    option, client->path, client->path);
}

static void
print_not_paused(const struct rollout_client *client, const json_t *reply)
{
	if (gov_refusal(reply) == REFUSAL_no_rollout || (gov_refusal(reply) == REFUSAL_NONE &&
	    json_is_false(json_object_get(reply, "open"))))
		gov_note("%s: the rollout ended before it could be paused; see 'gov rollout "
		    "--status %s'", client->path, client->path);
	else
		gov_note("%s: the rollout could not be paused and may continue (%s); to roll it "
		    "back, run 'gov rollout --abort %s'", client->path,
		    reply != NULL ? gov_str(reply, "text") : "govfsd is not responding",
		    client->path);
}

static bool
is_open_rollout(const json_t *reply)
{
	return json_is_true(json_object_get(reply, "open"));
}

/* A rollout with a health check stops by itself when its checker exits. */
void
rollout_pause(const struct rollout_client *client, long long id)
{
	json_t *r = rollout_ask(client, json_pack("{s:s, s:I, s:b, s:b}", "request", "rollout",
	    "id", (json_int_t)id, "hosts", false, "diff", false));

	if (is_open_rollout(r) && *gov_str(json_object_get(r, "plan"), "check") == '\0' &&
	    !awaits_promotion(r)) {
		json_decref(r);
		r = rollout_ask(client, json_pack("{s:s, s:I, s:s}", "request", "rollout-check",
		    "id", (json_int_t)id, "check", ROLLOUT_PAUSE_CHECK));
	}
	if (is_open_rollout(r))
		print_pause(client, r);
	else
		print_not_paused(client, r);
	json_decref(r);
}
