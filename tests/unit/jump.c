/*
 * jump.c: a tree that can't be taken is tried again, but not at once.
 *
 * The clock is this test's.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/limits.h"
#include "catchup/jump.h"
#include "tests/fake/clock.h"
#include "tests/tap.h"

static char top[] = "/tmp/jump.XXXXXX";
static const uint8_t cluster[16] = "this one";
static unsigned n_ready, n_ended, n_closed;

static void
on_ready(void *ctx, const struct archive_header *header,
    struct replica_next *next)
{
	n_ready++;
}

static void
on_ended(void *ctx)
{
	n_ended++;
}

static void
on_closed(void *arg)
{
	n_closed++;
}

static void
on_applied(void *ctx, const struct replica_applied *a)
{
}

static void
on_published(void *ctx)
{
}

static struct replica *
start(const char *name)
{
	static const struct replica_ops ops = {.applied = on_applied,
	    .published = on_published};
	struct replica *r;
	char dir[64];

	snprintf(dir, sizeof(dir), "%s/%s", top, name);
	if (mkdir(dir, 0700) != 0 || replica_open(dir, cluster, &ops, NULL, &r) != 0)
		bail_out("%s: no store", dir);
	return r;
}

/* Sessions, which are all that is in this one. */
static void
fill(struct replica *r)
{
	for (uint64_t i = 1; i <= 20; i++) {
		const struct entry_header header = {.time_ns = i};
		struct command c = {.kind = COMMAND_session_open, .node = i,
		    .name = slice_str("a"), .stamp.host = 1};
		struct buf entry, one;

		buf_init(&entry, LIMIT_ENTRY);
		buf_init(&one, LIMIT_COMMAND);
		entry_begin(&entry, &header);
		command_encode(&one, &c);
		entry_add(&entry, buf_slice(&one));
		entry_end(&entry);
		replica_apply(r, i, 1, buf_slice(&entry));
		replica_publish(r);
		buf_fini(&entry);
		buf_fini(&one);
	}
}

static int
checkpoint(struct replica *r)
{
	struct store_txn *txn = store_begin(replica_store(r), STORE_READ);
	struct archive_progress progress = {0};
	struct archive_header h = {0};
	char path[64];
	int fd, err;

	memcpy(h.cluster, cluster, sizeof(cluster));
	snprintf(path, sizeof(path), "%s/checkpoint", top);
	fd = open(path, O_RDWR | O_CREAT, 0600);
	err = fd < 0 ? -errno : archive_write(txn, &h, fd, &progress);
	store_abort(txn);
	if (err != 0)
		bail_out("%s: %s", path, strerror(-err));
	return fd;
}

static void
begin(struct jump *j, int fd)
{
	struct archive *a;

	(void)lseek(fd, 0, SEEK_SET);
	if (archive_open(fd, "checkpoint", &a) != 0)
		bail_out("%s", archive_why(a));
	jump_begin(j, a);
	ok(!jump_may_begin(j), "one at a time");
	(void)uv_run(j->loop, UV_RUN_DEFAULT);
}

int
main(void)
{
	struct replica *full, *empty;
	struct jump j = {.dir = top, .ready = on_ready, .ended = on_ended};
	uv_loop_t loop;
	char clean[64];
	uint8_t byte;
	off_t end;
	int fd;

	if (mkdtemp(top) == NULL || uv_loop_init(&loop) != 0)
		bail_out("%s: %s", top, strerror(errno));
	full = start("full");
	fill(full);
	fd = checkpoint(full);
	j.loop = &loop;
	j.replica = empty = start("empty");

	end = lseek(fd, 0, SEEK_END) - 20;
	if (pread(fd, &byte, 1, end) != 1 ||
	    pwrite(fd, &(uint8_t){byte ^ 1}, 1, end) != 1)
		bail_out("%s", strerror(errno));
	begin(&j, fd);
	ok(n_ready == 0 && n_ended == 1, "a damaged tree isn't taken");
	now_ns += (LIMIT_CHECKPOINT_RETRY_S - 1) * NS_PER_S;
	ok(!jump_may_begin(&j), "nor is the next one tried at once");
	now_ns += NS_PER_S;
	ok(jump_may_begin(&j), "but after a minute");

	if (pwrite(fd, &byte, 1, end) != 1)
		bail_out("%s", strerror(errno));
	begin(&j, fd);
	ok(n_ready == 1 && n_ended == 2, "a whole one is");
	ok(jump_may_begin(&j), "and nobody has to wait then");

	jump_close(&j, on_closed, NULL);
	is_int(n_closed, 1, "it ends at once where no thread is busy");
	replica_close(full);
	replica_close(empty);
	(void)close(fd);
	(void)uv_loop_close(&loop);
	snprintf(clean, sizeof(clean), "rm -r %s", top);
	is_int(system(clean), 0, "nothing is left");
	return done_testing();
}
