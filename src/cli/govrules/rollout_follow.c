/*
 * rollout_follow.c: accompanies a rollout until it ends.
 */
#include "config.h"

#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "actions/loaded.h"
#include "base/clock.h"
#include "base/json.h"
#include "command/refusal.h"
#include "govrules/rollout.h"

enum {
	PATIENCE_S = 60, /* with a daemon that is down or has no quorum */
	CANCELLED_PATIENCE_S = 5,
	ORPHAN_S = 2, /* for govfsd to notice that the previous checker has exited */
	RENEW_S = LIMIT_ROLLOUT_LEASE_S / 4,
};

struct follower {
	const struct rollout_client *client;
	struct rollout_health *health;
	long long id;
	json_t *rollout;      /* owned; as last read */
	unsigned n_announced; /* rings */
	long long verdict_on; /* the ring whose last check is running; -1: another check, or none */
	uint64_t check_ns;    /* when the next periodic check is due */
	uint64_t checked_ns;  /* when the previous check began, or the ring was announced */
	uint64_t renew_ns;    /* when the checker's lease is to be renewed */
};

static enum refusal
refusal_in(const json_t *reply)
{
	return reply == NULL ? REFUSAL_restarting : gov_refusal(reply);
}

static uint64_t
patience_s(const struct rollout_client *client, enum refusal refusal)
{
	switch (refusal) {
	case REFUSAL_restarting:
	case REFUSAL_no_quorum:
	case REFUSAL_try_again:
	case REFUSAL_outcome_unknown:
		return rollout_is_cancelled() ? CANCELLED_PATIENCE_S : PATIENCE_S;
	case REFUSAL_checker_running:
		/* Only its lease shows that a job on another machine was killed. */
		return ORPHAN_S +
		    (client->is_repeated && !rollout_is_cancelled() ? LIMIT_ROLLOUT_LEASE_S : 0);
	default:
		return 0;
	}
}

/* Only for requests that are safe to repeat. */
json_t *
rollout_ask(const struct rollout_client *client, json_t *request /* takes */)
{
	const uint64_t began_ns = clock_now_ns();

	for (;;) {
		json_t *reply = NULL;
		int fd = gov_open(&client->place, json_deep_copy(request), &reply);

		if (fd >= 0)
			close(fd);
		if (clock_now_ns() - began_ns >= patience_s(client, refusal_in(reply)) * NS_PER_S) {
			json_decref(request);
			return reply;
		}
		json_decref(reply);
		(void)poll(NULL, 0, LIMIT_ROLLOUT_LOOK_MS);
	}
}

static int
fail_following(const struct rollout_client *client, const json_t *reply)
{
	if (reply != NULL)
		return gov_fail_reply(client->path, reply);
	return gov_complain(EXIT_UNKNOWN, "%s: this host's govfsd is not responding; run 'gov "
	    "rollout --status PATH' on another host", client->path);
}

/* If the rollout has ended meanwhile, the next look shows its outcome. */
static int
send_report(const struct follower *f, json_t *request /* takes */)
{
	json_t *reply;
	int code = EXIT_OK;

	json_set_number(request, "id", (uint64_t)f->id);
	reply = rollout_ask(f->client, request);
	if (refusal_in(reply) != REFUSAL_NONE && refusal_in(reply) != REFUSAL_no_rollout)
		code = fail_following(f->client, reply);
	json_decref(reply);
	return code;
}

json_t *
rollout_fetch(const struct rollout_client *client, long long id, bool with_hosts)
{
	json_t *reply = rollout_ask(client, json_pack("{s:s, s:I, s:b, s:b}", "request",
	    "rollout", "id", (json_int_t)id, "hosts", with_hosts, "diff", false));

	if (refusal_in(reply) == REFUSAL_NONE)
		return reply;
	(void)fail_following(client, reply);
	json_decref(reply);
	return NULL;
}

static bool
is_in_state(const json_t *rollout, const char *state)
{
	return strcmp(gov_str(rollout, "state"), state) == 0;
}

static bool
is_open(const json_t *rollout)
{
	return json_is_true(json_object_get(rollout, "open"));
}

static void
schedule_check(struct follower *f)
{
	const json_t *plan = json_object_get(f->rollout, "plan");

	f->checked_ns = clock_now_ns();
	f->check_ns = f->checked_ns + rollout_check_interval_ns((uint64_t)gov_int(plan, "wait_s"));
}

static unsigned
rings_deployed(const json_t *rollout)
{
	return (unsigned)gov_int(rollout, "ring_index") +
	    !(is_in_state(rollout, "deploying") || is_in_state(rollout, "no_host"));
}

/* A rollout that was cancelled is still paused for a moment after it is continued. */
static bool
needs_attention(const json_t *rollout)
{
	if (is_in_state(rollout, "paused"))
		return json_is_true(json_object_get(json_object_get(rollout, "plan"), "manual"));
	if (is_in_state(rollout, "deploying"))
		return json_is_true(json_object_get(rollout, "stalled"));
	return is_in_state(rollout, "no_host") || is_in_state(rollout, "blocked");
}

static int
look_at_rollout(struct follower *f)
{
	json_t *before = f->rollout, *now = rollout_fetch(f->client, f->id, false);

	if (now != NULL && rings_deployed(now) > f->n_announced) {
		json_decref(now);
		now = rollout_fetch(f->client, f->id, true);
	}
	if (now == NULL)
		return EXIT_UNKNOWN;
	f->rollout = now;
	while (f->n_announced < rings_deployed(now)) {
		rollout_print_ring_of(f->client, now, f->n_announced++);
		schedule_check(f);
	}
	if (needs_attention(now) &&
	    (!is_in_state(now, gov_str(before, "state")) || !needs_attention(before)))
		gov_note("%s: ring %s: %s", f->client->path, gov_str(now, "ring"),
		    gov_str(now, "text"));
	json_decref(before);
	return EXIT_OK;
}

static int
report_check(struct follower *f, long long passed_ring)
{
	json_t *request = json_pack("{s:s}", "request", "rollout-check");

	json_set_text(request, "check", f->client->check);
	if (passed_ring >= 0)
		json_set_number(request, "passed", (uint64_t)passed_ring);
	f->renew_ns = clock_now_ns() + RENEW_S * NS_PER_S;
	return send_report(f, request);
}

/* Only a check that begins after the soak time can pass a ring. */
static void
start_due_check(struct follower *f)
{
	const bool is_last = is_in_state(f->rollout, "checking");
	const json_t *plan = json_object_get(f->rollout, "plan");

	if (f->health->pid != 0 || f->checked_ns == 0 ||
	    clock_now_ns() < (is_last ? f->checked_ns + NS_PER_S : f->check_ns))
		return;
	if (f->client->timeout_s == 0)
		f->health->timeout_s = (uint64_t)gov_int(plan, "check_timeout_s");
	f->verdict_on = is_last ? gov_int(f->rollout, "ring_index") : -1;
	rollout_health_check(f->health);
	schedule_check(f);
}

static int
watch_health(struct follower *f)
{
	enum health_news news;

	if (f->client->check != NULL)
		start_due_check(f);
	news = rollout_health_poll(f->health);
	if (news == HEALTH_FAILED)
		return send_report(f, json_pack("{s:s, s:s, s:o}", "request", "rollout-abort",
		    "cause", f->health->cause, "detail", json_of_text(slice_str(f->health->why))));
	if (rollout_is_cancelled())
		return EXIT_OK;
	if (news == HEALTH_PASSED && f->verdict_on >= 0)
		return report_check(f, f->verdict_on);
	if (f->client->check != NULL && clock_now_ns() >= f->renew_ns)
		return report_check(f, -1);
	return EXIT_OK;
}

static int
report_outcome(const struct follower *f)
{
	const bool finished = is_in_state(f->rollout, "finished");
	const json_t *failure = json_object_get(f->rollout, "failure");

	if (!finished)
		gov_note("%s: rolling back at ring %s: %s", f->client->path,
		    gov_str(f->rollout, "ring"), gov_str(f->rollout, "text"));
	if (failure != NULL)
		gov_note("%s", reloader_phrase(failure));
	rollout_print_outcome(f->client, finished, f->rollout);
	return finished && f->health->cause == NULL ? EXIT_OK : EXIT_FAILED;
}

int
rollout_follow(struct rollout_health *health, long long id, unsigned first_ring)
{
	struct follower f = {.client = health->client, .health = health, .id = id,
	    .n_announced = first_ring, .verdict_on = -1};
	int code = f.client->check != NULL ? report_check(&f, -1) : EXIT_OK;

	while (code == EXIT_OK && (code = look_at_rollout(&f)) == EXIT_OK &&
	    is_open(f.rollout) && !rollout_is_cancelled())
		code = watch_health(&f);
	if (rollout_is_cancelled() && (f.rollout == NULL || is_open(f.rollout)))
		rollout_pause(f.client, id);
	else if (code == EXIT_OK)
		code = report_outcome(&f);
	if (health->cause != NULL && !is_in_state(f.rollout, "rolled_back"))
		gov_note("%s: %s, but the change was not rolled back; run 'gov %s PATH'",
		    f.client->path, health->why,
		    is_in_state(f.rollout, "finished") ? "restore" : "rollout --abort");
	json_decref(f.rollout);
	return code;
}

int
rollout_require_check(const struct rollout_client *client, const char *by, const char *stored)
{
	if (client->check != NULL || *stored == '\0')
		return EXIT_OK;
	return gov_usage("%s: %s started this rollout with --until '%s'; give that or another "
	    "health check to resume it", client->path, by, stored);
}
