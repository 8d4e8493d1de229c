/*
 * wording.c: see wording.h.
 */
#include "config.h"

#include "base/wording.h"

#include <stdio.h>
#include <string.h>

struct wording {
	const char *stored; /* as released; NULL ends a table */
	const char *shown;
};

/* Whole sentences, from hosts/hosts.c. */
static const struct wording sentences[] = {
	{"is no host any more", "was removed"},
	{"is to leave", "was marked for removal"},
	{"has another key", "has a new key"},
	{"has moved", "has a new address"},
	{"may vote", "is eligible to vote"},
	{"observes", "was demoted to observer"},
	{"is to lead", "was asked to become the leader"},
	{"has joined, and observes", "has joined as an observer"},
	{"may change all", "may change all paths"},
	{"may change some places only", "may change its allowed paths only"},
	{"as many hosts vote as the cluster's size asks for", "the number of voters is automatic"},
	{NULL, NULL},
};

/*
 * Phrases that follow a user name or a number.  Only the first phrase in a sentence is ours: a
 * later one is part of a path or a reason.  So phrases that need no change are listed too.
 */
static const struct wording phrases[] = {
	{" hosts are to vote", " voter(s) configured"},
	{" has broken the glass at /", " used --break-glass to bypass the rules on /"},
	{" has taken back revision ", " has rolled back revision "},
	{" is taken back: its time is over", " was rolled back: its --for period ended"},
	{" is taken back: nobody has confirmed it", " was rolled back: not confirmed in time"},
	{" has frozen /", " has frozen /"},
	{" has thawed /", " has thawed /"},
	{" has broken the lock on /", " has broken the lock on /"},
	{NULL, NULL},
};

const char *
wording_display(const char *stored, char *ret, size_t size)
{
	struct wording found = {"", ""};
	const char *first = stored + strlen(stored);

	for (const struct wording *w = sentences; w->stored != NULL; w++) {
		if (strcmp(stored, w->stored) == 0) {
			found = *w;
			first = stored;
		}
	}
	for (const struct wording *w = phrases; w->stored != NULL; w++) {
		const char *at = strstr(stored, w->stored);

		if (at != NULL && at < first) {
			found = *w;
			first = at;
		}
	}
	(void)snprintf(ret, size, "%.*s%s%s", (int)(first - stored), stored, found.shown,
	    first + strlen(found.stored));
	return ret;
}
