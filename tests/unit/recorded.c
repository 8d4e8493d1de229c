/*
 * recorded.c: released feature levels are frozen.  Each release's recorded log must give the same
 * result and the same digest after every command.  If it does not, hosts of different releases
 * would diverge: put the new behavior behind the next feature level, and never record again.
 */
#include "config.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <assert.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <zstd.h>

#include "machine/machine.h"
#include "tests/compat/recorded/format.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"

static const struct {
	const char *commit;
	unsigned n_kinds; /* in that release's command.def */
} releases[] = {{"3f806d90", 65}, {"289e0361", 67}, {"8f29be52", 70}, {"80862e6f", 70},
    {"cd94baa1", 70}, {"cb6f47e2", 71}, {"fecb7618", 73}, {"c07dab46", 73},
    {"01aa0b3b", 73}, {"f4b426ec", 74}, {"2b2e5dfd", 74}};

enum { MAX_KINDS = 256 };

struct replay {
	struct store *store;
	struct store_txn *txn;
	struct slice workload;
	unsigned n_commands;
	bool succeeded[MAX_KINDS];
};

static void
load_log(const char *commit, struct buf *ret)
{
	const char *src = getenv("GOV_SRC");
	char path[LIMIT_PATH];
	struct stat st;
	size_t len;
	void *packed;
	int fd;

	snprintf(path, sizeof(path), "%s/tests/compat/recorded/%s.zst", src != NULL ? src : ".",
	    commit);
	fd = open(path, O_RDONLY);
	assert(fd >= 0 && fstat(fd, &st) == 0);
	packed = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
	assert(packed != MAP_FAILED);
	len = ZSTD_getFrameContentSize(packed, (size_t)st.st_size);
	buf_init(ret, len);
	assert(ZSTD_decompress(buf_grow(ret, len), len, packed, (size_t)st.st_size) == len);
	munmap(packed, (size_t)st.st_size);
	close(fd);
}

static bool
replay_command(struct replay *p, struct reader *r)
{
	uint64_t time_ns = reader_u64(r);
	uint8_t digest[STORE_DIGEST_LEN];
	struct outcome out;
	struct command c;
	int expected;
	bool same;

	assert(command_decode(reader_slice32(r, SIZE_MAX), &c) == 0);
	expected = reader_u16(r);
	machine_apply(p->txn, &c, time_ns, &out);
	store_digest(p->txn, digest);
	same = -out.err == expected &&
	    slice_eq(reader_raw(r, RECORDED_DIGEST_LEN), slice_of(digest, RECORDED_DIGEST_LEN));
	if (!same)
		diag("command %u, a %s of %.*s, differs (errno %d, recorded %d)", p->n_commands,
		    command_name(c.kind), (int)p->workload.len, (const char *)p->workload.ptr,
		    -out.err, expected);
	p->succeeded[c.kind] |= out.err == 0;
	p->n_commands++;
	outcome_fini(&out);
	return same;
}

static bool
replay_record(struct replay *p, struct reader *r)
{
	struct slice key;

	switch (reader_u8(r)) {
	case RECORDED_RESET:
		store_abort(p->txn);
		store_close(p->store);
		assert(store_open_mem(&p->store) == 0);
		p->txn = store_begin(p->store, STORE_WRITE);
		p->workload = reader_slice16(r, SIZE_MAX);
		return true;
	case RECORDED_ROW:
		key = reader_slice16(r, STORE_KEY_MAX);
		store_put(p->txn, key, reader_slice32(r, SIZE_MAX));
		return true;
	case RECORDED_COMMAND:
		return replay_command(p, r);
	default:
		return false;
	}
}

static void
check_release(const char *commit, unsigned n_kinds)
{
	struct replay p = {0};
	unsigned n_succeeded = 0;
	struct reader r;
	struct buf log;
	bool same = true;

	load_log(commit, &log);
	reader_init(&r, buf_slice(&log));
	while (same && reader_left(&r) > 0)
		same = replay_record(&p, &r);
	ok(same && reader_done(&r), "%u commands of %s give the recorded digests", p.n_commands,
	    commit);
	for (unsigned kind = 0; kind < MAX_KINDS; kind++)
		n_succeeded += p.succeeded[kind];
	if (!ok(n_succeeded == n_kinds, "every kind of command succeeds in that log")) {
		for (unsigned kind = 0; same && kind < MAX_KINDS; kind++) {
			if (!p.succeeded[kind] && command_name(kind) != NULL)
				diag("missing: %s", command_name(kind));
		}
	}
	store_abort(p.txn);
	store_close(p.store);
	buf_fini(&log);
}

int
main(void)
{
	for (size_t i = 0; i < sizeof(releases) / sizeof(releases[0]); i++)
		check_release(releases[i].commit, releases[i].n_kinds);
	return done_testing();
}
