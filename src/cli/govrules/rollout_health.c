/*
 * rollout_health.c: decides whether a ring is healthy, from alarms and the user's health check.
 */
#include "config.h"

#include <sys/param.h>

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "govcommon/subprocess.h"
#include "govrules/rollout.h"

enum {
	ALARM_S = 10, /* a shorter alarm was a restart or an election */
	CHECKS_PER_RING = 10,
};

/* The check has its own process group, so that a timeout also ends its children. */
static volatile sig_atomic_t check_group;

static void
on_fatal_signal(int sig)
{
	if (check_group != 0)
		(void)kill(-check_group, SIGKILL);
	(void)signal(sig, SIG_DFL);
	(void)raise(sig);
}

/* A rollout itself can raise the first two.  The cluster knows which reloaders and which lost hosts
 * concern this rollout.  If not-listening cuts off a host, another alarm says so. */
static bool
is_ignored_alarm(const char *code)
{
	static const char *const codes[] = {"break-glass", "rollout-stalled", "reload-failed",
	    "fleet-lost", "not-listening"};

	for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++) {
		if (strcmp(code, codes[i]) == 0)
			return true;
	}
	return false;
}

/* Their texts, by code and host. */
static json_t *
active_alarms(const struct gov_place *place)
{
	json_t *reply = gov_try_optional(place, json_pack("{s:s}", "request", "health"));
	json_t *all = json_object(), *alarm;
	char name[160];
	size_t i;

	json_array_foreach(json_object_get(reply, "findings"), i, alarm) {
		const char *code = gov_str(alarm, "code");

		snprintf(name, sizeof(name), "%s %s", code, gov_str(alarm, "host"));
		if (!is_ignored_alarm(code))
			json_set_text(all, name, gov_str(alarm, "text"));
	}
	json_decref(reply);
	return all;
}

void
rollout_health_init(struct rollout_health *h, const struct rollout_client *client)
{
	static const int signals[] = {SIGHUP, SIGINT, SIGTERM};
	const char *name;
	json_t *text;

	*h = (struct rollout_health){.client = client, .known = active_alarms(&client->place),
	    .timeout_s = client->timeout_s != 0 ? client->timeout_s : LIMIT_ROLLOUT_CHECK_S};
	json_object_foreach(h->known, name, text)
		gov_note("this alarm is already active and will not stop the rollout: %s",
		    json_string_value(text));
	for (size_t i = 0; i < sizeof(signals) / sizeof(*signals); i++) {
		if (signal(signals[i], on_fatal_signal) == SIG_IGN)
			(void)signal(signals[i], SIG_IGN);
	}
}

void
rollout_health_fini(struct rollout_health *h)
{
	/* No waitpid(): a check that is stuck in the kernel must not hold us up. */
	if (h->pid != 0)
		subprocess_kill(h->pid);
	check_group = h->pid = 0;
	json_decref(h->known);
}

void
rollout_health_check(struct rollout_health *h)
{
	const pid_t pid = subprocess_fork(gov_json_enabled() ? STDERR_FILENO : STDOUT_FILENO,
	    STDERR_FILENO);

	if (pid == 0)
		subprocess_exec((const char *const[]){"/bin/sh", "-c", h->client->check, NULL});
	if (pid == -1) {
		h->cause = "check_failed";
		snprintf(h->why, sizeof(h->why), "cannot run the health check: %s",
		    strerror(errno));
		return;
	}
	check_group = h->pid = pid;
	h->deadline_ns = clock_now_ns() + h->timeout_s * NS_PER_S;
}

static void
look_for_new_alarm(struct rollout_health *h, uint64_t now)
{
	json_t *alarms = active_alarms(&h->client->place), *text;
	const char *name, *found = NULL;

	json_object_foreach(alarms, name, text) {
		if (found == NULL && json_object_get(h->known, name) == NULL)
			found = json_string_value(text);
	}
	if (found == NULL) {
		h->alarm_ns = 0;
	} else if (h->alarm_ns == 0) {
		h->alarm_ns = now;
	} else if (now - h->alarm_ns >= ALARM_S * NS_PER_S) {
		h->cause = "alarm";
		snprintf(h->why, sizeof(h->why), "a new alarm was raised: %.300s", found);
	}
	h->looked_ns = now;
	json_decref(alarms);
}

static enum health_news
reap_check(struct rollout_health *h, uint64_t now)
{
	int status;

	if (subprocess_has_ended(h->pid, &status)) {
		check_group = 0;
		subprocess_reap(h->pid);
		h->pid = 0;
		if (status == 0)
			return h->alarm_ns == 0 ? HEALTH_PASSED : HEALTH_NO_NEWS;
		snprintf(h->why, sizeof(h->why), "health check '%.300s' exited with status %d",
		    h->client->check, status);
	} else if (now >= h->deadline_ns) {
		snprintf(h->why, sizeof(h->why), "health check '%.300s' timed out after %llu s",
		    h->client->check, (unsigned long long)h->timeout_s);
	} else {
		return HEALTH_NO_NEWS;
	}
	h->cause = "check_failed";
	return HEALTH_FAILED;
}

enum health_news
rollout_health_poll(struct rollout_health *h)
{
	uint64_t now;

	(void)poll(NULL, 0, LIMIT_ROLLOUT_LOOK_MS);
	now = clock_now_ns();
	if (now - h->looked_ns >= NS_PER_S)
		look_for_new_alarm(h, now);
	if (h->cause != NULL)
		return HEALTH_FAILED;
	return h->pid == 0 ? HEALTH_NO_NEWS : reap_check(h, now);
}

uint64_t
rollout_check_interval_ns(uint64_t wait_s)
{
	return MAX(NS_PER_S, wait_s * NS_PER_S / CHECKS_PER_RING);
}
