/* Beside a log that is written, cut back and recycled, a reader gets what is committed. */
#include "config.h"

#include "wal/wal_reader.h"

#include <errno.h>
#include <unistd.h>

#include "tests/tap.h"

enum { STEPS = 400, SEEDS = 4, MOST = 4000, PAYLOAD_MAX = 200000 };

static uv_loop_t loop;
static struct wal *wal;
static uint64_t terms[MOST], last, commit, term;
static char dir[256];
static int pending;

static struct slice
payload_of(uint64_t index, uint64_t its_term)
{
	static uint8_t bytes[PAYLOAD_MAX];
	size_t len = index % 97 == 0 ? PAYLOAD_MAX : (index * 7919 + its_term) % 3000;

	memset(bytes, (int)(index + 31 * its_term), len);
	return slice_of(bytes, len);
}

static void
on_done(struct wal_req *req, int status)
{
	if (status != 0)
		bail_out("the log: %s", strerror(-status));
	pending--;
}

/* An entry more; or a new leader, who lacks some of those that aren't committed. */
static void
change_log(void)
{
	struct wal_req req = {.done = on_done};
	struct wal_entry e = {.term = term, .type = 1, .payload = payload_of(last + 1, term)};

	pending++;
	if (last > commit && random() % 6 == 0) {
		last = commit + (uint64_t)random() % (last - commit);
		term++;
		wal_truncate(wal, &req, last + 1);
	} else {
		terms[++last] = term;
		wal_append(wal, &req, &e, 1);
	}
	while (pending > 0)
		uv_run(&loop, UV_RUN_ONCE);
}

/* Some of what is committed; false: it is something else. */
static bool
reads_on(struct wal_reader *r, uint64_t *have)
{
	struct wal_entry e;
	uint64_t index;

	if (wal_reader_reach(r, last + 1, term) != -EAGAIN ||
	    (commit > 0 && wal_reader_reach(r, commit, terms[commit]) != 0))
		return false;
	while (*have < commit && random() % 20 != 0) {
		if (wal_reader_next(r, &index, &e) != 1 || index != ++*have ||
		    e.term != terms[index] || !slice_eq(e.payload, payload_of(index, e.term)))
			return false;
	}
	return *have < commit || wal_reader_next(r, &index, &e) == 0;
}

static bool
run_steps(void)
{
	struct wal_reader *r = NULL;
	uint64_t have = 0;
	bool good = true;

	for (unsigned step = 0; good && step < STEPS; step++) {
		for (long n = 1 + random() % 4; n > 0; n--)
			change_log();
		if (random() % 3 == 0)
			commit += (uint64_t)random() % (last - commit + 1);
		if (random() % 25 == 0) { /* another host's turn, from anywhere */
			wal_reader_close(r);
			r = NULL;
			have -= (uint64_t)random() % (have - wal_first_index(wal) + 2);
		}
		if (random() % 50 == 0 && have > 100)
			(void)wal_release(wal, have - 100, SLICE_EMPTY);
		good = (r != NULL || wal_reader_open(dir, have, &r) == 0) && reads_on(r, &have);
	}
	wal_reader_close(r);
	return good;
}

int
main(void)
{
	struct wal_conf conf = {.dir = dir, .member = 1, .segment_bytes = 32768};
	struct wal_recovery found;
	struct wal_reader *r = NULL;
	char command[300];

	uv_loop_init(&loop);
	for (unsigned seed = 1; seed <= SEEDS; seed++) {
		snprintf(dir, sizeof(dir), "%s/reader.XXXXXX",
		    getenv("TMPDIR") ? getenv("TMPDIR") : "/tmp");
		if (mkdtemp(dir) == NULL || wal_open(&loop, &conf, &wal, &found) != 0)
			bail_out("no log");
		srandom(seed);
		last = commit = 0;
		term = 1;
		ok(run_steps(), "seed %u: each committed entry, once, in order, and no other",
		    seed);
		(void)wal_release(wal, commit, SLICE_EMPTY);
		wal_stop(wal, NULL, NULL);
		uv_run(&loop, UV_RUN_DEFAULT);
		is_int(wal_reader_open(dir, 0, &r), -ENOENT, "what is gone is said to be");
		snprintf(command, sizeof(command), "rm -r '%s'", dir);
		if (system(command) != 0)
			bail_out("%s", command);
	}
	return done_testing();
}
