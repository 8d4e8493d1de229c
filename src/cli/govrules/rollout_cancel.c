/*
 * rollout_cancel.c: pauses a rollout when gov rollout gets SIGINT or SIGTERM.
 *
 * From the moment that a rollout can exist, a thread receives the signals, so that they interrupt
 * no request.  The process still dies of the signal afterwards, so a script that runs it stops too.
 */
#include "config.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/json.h"
#include "command/rollout_plan.h"
#include "govrules/rollout.h"

enum { PAUSE_TIMEOUT_S = 15 };

static sigset_t deferred; /* constant once the thread runs */
static bool is_deferring;
static atomic_int received; /* the first signal; 0: none */

static void
die_of(int sig)
{
	(void)pthread_sigmask(SIG_UNBLOCK, &deferred, NULL);
	(void)raise(sig);
}

/* A govfsd that hangs must not keep the process alive.  The main thread may hold stdio's locks. */
static void *
await_signals(void *unused)
{
	static const char text[] = "gov: the rollout could not be paused in time and may continue; "
	    "see 'gov rollout --status PATH'\n";
	int sig;

	if (sigwait(&deferred, &sig) != 0)
		return NULL;
	received = sig;
	/* Further signals do not shorten the wait: timeout(1) and CI runners send several. */
	for (unsigned left = PAUSE_TIMEOUT_S; left != 0;)
		left = sleep(left);
	(void)full_write(STDERR_FILENO, text, sizeof(text) - 1);
	die_of(sig);
	return NULL;
}

/* An ignored signal is left alone, because Linux would keep it pending while it is blocked. */
void
rollout_defer_signals(void)
{
	static const int signals[] = {SIGINT, SIGTERM};
	struct sigaction action;
	pthread_t thread;

	if (is_deferring)
		return;
	(void)sigemptyset(&deferred);
	for (size_t i = 0; i < sizeof(signals) / sizeof(*signals); i++) {
		if (sigaction(signals[i], NULL, &action) == 0 && action.sa_handler != SIG_IGN)
			(void)sigaddset(&deferred, signals[i]);
	}
	is_deferring = true;
	(void)pthread_sigmask(SIG_BLOCK, &deferred, NULL);
	if (pthread_create(&thread, NULL, await_signals, NULL) == 0) {
		(void)pthread_detach(thread);
	} else {
		gov_note("cannot start a thread, so a signal will not pause the rollout");
		(void)pthread_sigmask(SIG_UNBLOCK, &deferred, NULL);
	}
}

bool
rollout_is_cancelled(void)
{
	return received != 0;
}

void
rollout_deliver_signal(void)
{
	if (rollout_is_cancelled())
		die_of(received);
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
