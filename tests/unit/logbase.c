/*
 * logbase.c: logs that have lost their beginning to checkpoints.
 */
#include "config.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "group_host.h"
#include "tests/pace.h"
#include "tests/tap.h"

static struct hosts hs;

static void
start(unsigned i, const char *what)
{
	host_start(&hs, i);
	is_str(host_answer(&hs, i, 30000), "open", "host %u %s", i, what);
}

static void
ready(unsigned i)
{
	is_str(host_answer(&hs, i, 30000), "ready", "host %u has a session", i);
}

static void
commit(unsigned i, unsigned n, const char *prefix)
{
	unsigned good = 0;

	host_ask(&hs, i, "commit %u 8 %s 4000", n, prefix);
	sscanf(hs.line, "commit %u", &good);
	is_int(good, n, "%u files by host %u", n, i);
}

static unsigned long long
first(unsigned i)
{
	unsigned long long index = 0;

	sscanf(host_ask(&hs, i, "log"), "log %llu", &index);
	return index;
}

/* With the next entry, or soon after. */
static bool
cut(unsigned i)
{
	uint64_t until = pace_ns() + PATIENCE * 5 * NS_PER_S;

	host_ask(&hs, i, "release");
	host_ask(&hs, i, "one cut%u.%llu", i, first(i));
	while (first(i) == 1 && pace_ns() < until)
		usleep(1000);
	return first(i) > 1;
}

static bool
cut_behind(unsigned i)
{
	uint64_t until = pace_ns() + PATIENCE * 5 * NS_PER_S;
	unsigned long long before = first(i);

	host_ask(&hs, i, "release");
	host_ask(&hs, i, "one again%u.%llu", i, before);
	while (first(i) == before && pace_ns() < until)
		usleep(1000);
	return first(i) > before;
}

/* Others have to have a checkpoint that is newer. */
static bool
heals(unsigned i)
{
	uint64_t until = pace_ns() + PATIENCE * 5 * NS_PER_S;
	unsigned other = (i + 1) % 3;

	is_str(host_ask(&hs, i, "spoil"), "spoil 0", "a file changes on host %u", i);
	if (hosts_equal(&hs, 10))
		return false;
	for (unsigned round = 0; pace_ns() < until; round++) {
		host_ask(&hs, other, "one spoilt%llu",
		    (unsigned long long)pace_ns());
		/* A cut in every round would outdate each checkpoint before it has arrived. */
		if (round == 0) {
			host_ask(&hs, other, "release");
			host_ask(&hs, (other + 1) % 3, "release");
		}
		if (hosts_equal(&hs, 100))
			return true;
	}
	return false;
}

/* Who has lost its disk gets it a moment after it has the tree. */
static bool
gets_its_vote(unsigned i)
{
	uint64_t until = pace_ns() + PATIENCE * 5 * NS_PER_S;
	char path[256];

	snprintf(path, sizeof(path), "%s/%u/no-vote", hs.dir, i);
	while (access(path, F_OK) == 0 && pace_ns() < until)
		usleep(1000);
	return access(path, F_OK) != 0;
}

/* Who led when the last entry was written that goes is known to nobody's memory. */
static void
older_term(void)
{
	unsigned gone = (unsigned)hosts_leader(&hs, 5000);

	for (unsigned i = 0; i < 3; i++)
		host_ask(&hs, i, "note");
	host_kill(&hs, gone);
	commit((gone + 1) % 3, 10, "next");
	start(gone, "led, and returns");
	ready(gone);
	for (unsigned n = 0; n < 4; n++) {
		for (unsigned i = 0; i < 3; i++)
			host_ask(&hs, i, n < 3 ? "forget" : "older");
		host_ask(&hs, 0, "one forgotten%u", n);
		hosts_equal(&hs, 5000);
	}
	for (unsigned i = 0; i < 3; i++)
		host_kill(&hs, i);
	for (unsigned i = 0; i < 3; i++)
		start(i, "starts with what it knows of that");
	for (unsigned i = 0; i < 3; i++)
		ready(i);
	ok(hosts_equal(&hs, 5000), "and all have the same");
}

int
main(void)
{
	char command[256];
	unsigned follower;
	unsigned long long begins;

	pace_start();
	hosts_init(&hs, 3);
	hs.conf.segment_bytes = 1 << 18; /* several of them */
	for (unsigned i = 0; i < 3; i++)
		start(i, "starts");
	for (unsigned i = 0; i < 3; i++)
		ready(i);
	commit(0, 500, "a");
	for (unsigned i = 0; i < 3; i++)
		ok(cut(i), "host %u forgets what is in checkpoints", i);
	begins = first(0);
	commit(1, 500, "b");
	ok(hosts_equal(&hs, 5000), "the logs go on");

	follower = (unsigned)(hosts_leader(&hs, 5000) + 1) % 3;
	host_kill(&hs, follower);
	commit((follower + 1) % 3, 100, "gone");
	start(follower, "returns");
	ready(follower);
	ok(hosts_equal(&hs, 5000), "and gets what it lacks");
	is_int(first(follower), begins, "out of the others' logs");
	follower = (unsigned)hosts_leader(&hs, 5000);
	host_kill(&hs, follower);
	commit((follower + 1) % 3, 100, "lead");
	start(follower, "returns");
	ready(follower);
	ok(hosts_equal(&hs, 5000), "and gets what it lacks");
	is_int(first(follower), begins, "out of the others' logs");
	for (unsigned i = 0; i < 3; i++)
		host_kill(&hs, i);
	for (unsigned i = 0; i < 3; i++)
		start(i, "starts with the rest of its log");
	for (unsigned i = 0; i < 3; i++)
		ready(i);
	is_str(host_ask(&hs, 2, "count"), "count 1203 0", "nothing is missing");
	commit(2, 500, "c");
	for (unsigned i = 0; i < 3; i++)
		ok(cut(i), "host %u forgets once more", i);
	ok(hosts_equal(&hs, 5000), "and all have the same");

	host_kill(&hs, 1);
	commit(0, 500, "d");
	ok(cut_behind(0) && cut_behind(2), "two forget what the third lacks");
	start(1, "returns");
	ready(1);
	ok(hosts_equal(&hs, 5000), "and has all by a checkpoint");
	commit(1, 100, "e");
	ok(hosts_equal(&hs, 5000), "it takes part");
	host_kill(&hs, 1);
	start(1, "starts again");
	ready(1);
	ok(hosts_equal(&hs, 5000), "and has the same");

	older_term();
	for (unsigned i = 0; i < 3; i++)
		host_ask(&hs, i, "fault digest_ms 100");
	for (unsigned i = 0; i < 3; i++)
		ok(heals(i), "host %u finds that its tree is wrong, and mends it", i);

	host_kill(&hs, 1);
	snprintf(command, sizeof(command), "rm -rf '%s/1'", hs.dir);
	is_int(system(command), 0, "it loses its disk");
	start(1, "begins with nothing");
	ready(1);
	ok(hosts_equal(&hs, 5000), "and has all by a checkpoint");
	ok(gets_its_vote(1), "it may vote again");
	host_kill(&hs, 0);
	commit(1, 100, "f");
	ok(hosts_leader(&hs, 5000) > 0, "it has a vote");
	hosts_fini(&hs);
	return done_testing();
}
