/*
 * replica.c: entries become state, whoever brings them.
 *
 * There is no group here: the test hands the entries over, as a log that is
 * read, a stream or an archive would.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "archive/checkpoints.h"
#include "replica/replica.h"
#include "tests/tap.h"
#include "tree/tree.h"

enum { N_ENTRIES = 300, N_COMMANDS = 5, SESSION = 77 };

static char top[] = "/tmp/replica.XXXXXX";
static const uint8_t cluster[16] = "this one";

struct host {
	struct replica *replica;
	char dir[64];
	unsigned n_applied, n_early, n_refused, n_published;
	uint64_t range; /* of inode numbers, as the session was given it */
	uint64_t rev, index;
	bool in_order;
	int failed; /* why the store can't be written */
};

/* Who is told of a change finds it in the store. */
static void
on_applied(void *ctx, const struct replica_applied *a)
{
	struct host *h = ctx;
	struct store_txn *txn = store_begin(replica_store(h->replica),
	    STORE_READ);
	struct attr attr;

	if (a->command->kind == COMMAND_session_open)
		h->range = a->outcome->value;
	else if (!tree_node_get(txn, a->command->ino, &attr))
		h->n_early++;
	store_abort(txn);
	h->n_refused += a->outcome->err != 0;
	h->in_order = h->in_order && a->rev >= h->rev && a->index >= h->index;
	h->rev = a->rev;
	h->index = a->index;
	h->n_applied++;
}

static void
on_published(void *ctx)
{
	((struct host *)ctx)->n_published++;
}

static void
on_failed(void *ctx, int err)
{
	((struct host *)ctx)->failed = err;
}

static const struct replica_ops ops = {.applied = on_applied,
    .published = on_published,
    .failed = on_failed};

static void
start(struct host *h, const char *name)
{
	*h = (struct host){.in_order = true};
	snprintf(h->dir, sizeof(h->dir), "%s/%s", top, name);
	if (mkdir(h->dir, 0700) != 0 && errno != EEXIST)
		bail_out("%s: %s", h->dir, strerror(errno));
	if (replica_open(h->dir, cluster, &ops, h, &h->replica) != 0)
		bail_out("%s: no store", h->dir);
}

/* ---- what a source brings ---- */

static struct buf entries[N_ENTRIES + 1]; /* from 1; the first has a session */

static void
entry_of(struct buf *b, uint64_t index, struct command *commands, unsigned n)
{
	const struct entry_header header = {.time_ns = index * 1000};
	struct buf one;

	buf_init(b, LIMIT_ENTRY);
	buf_init(&one, LIMIT_COMMAND);
	entry_begin(b, &header);
	for (unsigned i = 0; i < n; i++) {
		buf_reset(&one);
		command_encode(&one, &commands[i]);
		entry_add(b, buf_slice(&one));
	}
	entry_end(b);
	assert(buf_error(b) == 0);
	buf_fini(&one);
}

static void
make_session(void)
{
	struct command c = {.kind = COMMAND_session_open,
	    .node = SESSION,
	    .name = slice_str("a"),
	    .stamp.host = 1};

	entry_of(&entries[1], 1, &c, 1);
}

static void
make_files(uint64_t range)
{
	char names[N_COMMANDS][16];
	uint64_t seq = 0;

	for (uint64_t index = 2; index <= N_ENTRIES; index++) {
		struct command c[N_COMMANDS];

		for (unsigned i = 0; i < N_COMMANDS; i++) {
			seq++;
			snprintf(names[i], sizeof(names[i]), "f%u",
			    (unsigned)seq);
			c[i] = (struct command){.kind = COMMAND_create,
			    .dir = TREE_ROOT,
			    .name = slice_str(names[i]),
			    .ino = range + seq,
			    .mode = S_IFREG | 0644,
			    .stamp = {.session = SESSION,
				.seq = seq,
				.done_below = seq,
				.host = 1,
				.seen = UINT64_MAX,
				.privileged = true}};
		}
		entry_of(&entries[index], index, c, N_COMMANDS);
	}
}

static void
apply(struct host *h, uint64_t from, uint64_t to, unsigned at_once)
{
	for (uint64_t i = from; i <= to; i++) {
		replica_apply(h->replica, i, 1, buf_slice(&entries[i]));
		if (i % at_once == 0)
			replica_publish(h->replica);
	}
	replica_publish(h->replica);
}

static bool
same(struct host *a, struct host *b)
{
	uint8_t digests[2][STORE_DIGEST_LEN];
	struct host *hosts[] = {a, b};

	for (unsigned i = 0; i < 2; i++) {
		struct store_txn *txn = store_begin(
		    replica_store(hosts[i]->replica), STORE_READ);

		store_digest(txn, digests[i]);
		store_abort(txn);
	}
	return memcmp(digests[0], digests[1], STORE_DIGEST_LEN) == 0;
}

/* ---- checkpoints ---- */

static void
keep(struct host *h)
{
	struct archive_header header = {0};
	struct archive_progress progress = {0};
	struct store_txn *txn = store_begin(replica_store(h->replica),
	    STORE_READ);

	memcpy(header.cluster, cluster, sizeof(cluster));
	is_int(checkpoints_make(h->dir, txn, &header, &progress), 0,
	    "a checkpoint is made of entry %u", (unsigned)header.index);
}

/* As after the power was lost: nothing vouches for it. */
static void
lose_store(struct host *h)
{
	char path[96];

	replica_close(h->replica);
	snprintf(path, sizeof(path), "%s/store/stamp", h->dir);
	if (unlink(path) != 0)
		bail_out("%s: %s", path, strerror(errno));
}

static void
damage(const struct host *h, uint64_t index)
{
	char path[LIMIT_PATH];
	int fd;

	checkpoints_path(h->dir, index, path);
	fd = open(path, O_WRONLY);
	if (pwrite(fd, "x", 1, 3000) != 1)
		bail_out("%s: %s", path, strerror(errno));
	close(fd);
}

static void
test_checkpoints(struct host *whole)
{
	struct checkpoint kept[CHECKPOINTS_KEPT];
	struct host h;

	start(&h, "c");
	apply(&h, 1, 100, 1);
	keep(&h);
	apply(&h, 101, 200, 1);
	keep(&h);
	apply(&h, 201, 250, 1);
	keep(&h);
	is_int(checkpoints_list(h.dir, kept), 2, "two are kept");
	ok(kept[0].index == 250 && kept[1].index == 200, "the newest ones");

	lose_store(&h);
	start(&h, "c");
	is_int((int)replica_index(h.replica), 250,
	    "a host without its store begins with the newest checkpoint");
	apply(&h, 1, N_ENTRIES, 7);
	is_int((int)h.n_applied, (N_ENTRIES - 250) * N_COMMANDS,
	    "only what came later is applied");
	ok(same(&h, whole), "the tree is the others'");

	lose_store(&h);
	damage(&h, 250);
	start(&h, "c");
	is_int((int)replica_index(h.replica), 200,
	    "instead of a damaged one it takes the one before");
	apply(&h, 201, N_ENTRIES, 1);
	ok(same(&h, whole), "which comes to the same");

	lose_store(&h);
	damage(&h, 200);
	start(&h, "c");
	is_int((int)replica_index(h.replica), 0,
	    "without any it waits for the log");
	apply(&h, 1, N_ENTRIES, 50);
	ok(same(&h, whole), "and has all of it then");
	replica_close(h.replica);
}

/* No file may grow: as on a disk that takes no writes. */
static void
test_broken_disk(struct host *whole)
{
	struct rlimit was, none = {0};
	struct host h;

	start(&h, "d");
	apply(&h, 1, 100, 1);
	(void)getrlimit(RLIMIT_FSIZE, &was);
	none.rlim_max = was.rlim_max;
	(void)signal(SIGXFSZ, SIG_IGN);
	(void)setrlimit(RLIMIT_FSIZE, &none);
	apply(&h, 101, 150, 10);
	(void)setrlimit(RLIMIT_FSIZE, &was);
	ok(h.failed < 0, "a store that can't be written is told of");
	is_int((int)h.n_applied, 1 + 99 * N_COMMANDS,
	    "and nobody hears of what it hasn't kept");
	apply(&h, 151, 160, 1);
	is_int((int)replica_index(h.replica), 100, "entries are skipped then");
	is_int((int)replica_again(h.replica), 100, "it says where to go on");
	apply(&h, 101, N_ENTRIES, 7);
	ok(same(&h, whole), "and has all when they come again");
	replica_close(h.replica);
}

static void
test_newer_level(void)
{
	struct store_txn *txn;
	struct host h;

	start(&h, "newer");
	txn = store_begin(replica_store(h.replica), STORE_WRITE);
	tree_meta_put(txn, &(const struct tree_meta){.level = LEVEL_NEWEST + 1});
	is_int(store_commit(txn), 0, "a later release has raised the feature level");
	replica_close(h.replica);
	is_int(replica_open(h.dir, cluster, &ops, &h, &h.replica), -EPROTONOSUPPORT,
	    "this release refuses its database");
	is_int(replica_open(h.dir, cluster, &ops, &h, &h.replica), -EPROTONOSUPPORT,
	    "and has not erased it");
}

int
main(void)
{
	const unsigned n_all = 1 + (N_ENTRIES - 1) * N_COMMANDS;
	struct host a, b;
	char clean[64];

	if (mkdtemp(top) == NULL)
		bail_out("mkdtemp: %s", strerror(errno));
	start(&a, "a");
	start(&b, "b");
	make_session();
	apply(&a, 1, 1, 1);
	is_int((int)a.n_applied, 1, "an entry is applied");
	make_files(a.range);

	replica_apply(a.replica, 2, 1, buf_slice(&entries[2]));
	is_int((int)a.n_applied, 1, "nobody hears of it before it is kept");
	replica_publish(a.replica);
	is_int((int)a.n_applied, 1 + N_COMMANDS, "and then of each command");
	apply(&a, 3, N_ENTRIES, 1);
	apply(&b, 1, N_ENTRIES, N_ENTRIES);
	is_int((int)a.n_applied, (int)n_all, "all are applied one by one");
	is_int((int)b.n_applied, (int)n_all, "or many at once");
	ok(a.n_published > 10 * b.n_published, "in fewer transactions");
	is_int((int)(a.n_refused + b.n_refused), 0, "none is refused");
	is_int((int)(a.n_early + b.n_early), 0, "who hears of one finds it");
	ok(a.in_order && b.in_order, "they are told in their order");
	ok(same(&a, &b), "both hosts have the same tree");

	replica_close(a.replica);
	start(&a, "a");
	is_int((int)replica_index(a.replica), N_ENTRIES,
	    "a store knows how far it has come");
	is_int((int)(replica_rev(a.replica) - replica_rev(b.replica)), 0,
	    "and its revision");
	apply(&a, 1, N_ENTRIES, 1);
	is_int((int)a.n_applied, 0, "a log that is read again changes nothing");
	ok(same(&a, &b), "the tree is what it was");

	test_newer_level();
	test_checkpoints(&b);
	test_broken_disk(&b);
	replica_close(a.replica);
	replica_close(b.replica);
	for (unsigned i = 1; i <= N_ENTRIES; i++)
		buf_fini(&entries[i]);
	snprintf(clean, sizeof(clean), "rm -rf %s", top);
	if (system(clean) != 0)
		diag("%s is left", top);
	return done_testing();
}
