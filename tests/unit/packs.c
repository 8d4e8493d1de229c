/*
 * packs.c: packed history answers exactly as unpacked history does.
 *
 * Two stores get the same random commands.  The reference never packs, and so stores history as
 * feature level 9 does.  Everything except the form of records and their index must be equal,
 * including each decision of eviction.  A third store repeats the packed one with crashes.
 *
 * `packs.t [commands]`.
 */
#include "config.h"

#include <sys/param.h>

#include <errno.h>
#include <unistd.h>

#include "archive/archive.h"
#include "base/hex.h"
#include "machine/machine.h"
#include "past/lz.h"
#include "past/pack.h"
#include "past/retention.h"
#include "store/digest.h"
#include "tests/fake/store_mem.h"
#include "tests/random.h"
#include "tests/tap.h"
#include "tree/quotas.h"

#define SECOND UINT64_C(1000000000)
#define DAY (86400 * SECOND)

enum { REFERENCE, PACKED, CRASHING, N_HOSTS };
enum { SESSION = 7, CONFIG = TREE_ROOT + 1, N_DIRS = 3, N_NAMES = 12, BUDGET = 1 << 20 };

static struct store *stores[N_HOSTS];
static struct store_txn *txns[N_HOSTS]; /* open, except for CRASHING */
static uint64_t dirs[N_DIRS], seq, next_ino, now_ns;
static unsigned n_different_outcomes;
static char lmdb_dir[LIMIT_PATH];
static struct random rnd;

static unsigned
some(unsigned n)
{
	return random_below(&rnd, n);
}

static struct tree_meta
meta(void)
{
	struct tree_meta m = {0};

	(void)tree_meta_get(txns[PACKED], &m);
	return m;
}

/* ---- commands ---- */

static struct outcome
apply_to(struct store_txn *txn, const struct command *c)
{
	struct outcome out, ret;

	machine_apply(txn, c, now_ns, &out);
	ret = (struct outcome){.err = out.err, .rev = out.rev, .value = out.value};
	outcome_fini(&out);
	return ret;
}

/* A crash loses the transaction, and the next process applies the log entry again. */
static void
apply_with_crash(const struct command *c)
{
	struct store_txn *txn = store_begin(stores[CRASHING], STORE_WRITE);

	(void)apply_to(txn, c);
	store_abort(txn);
	txn = store_begin(stores[CRASHING], STORE_WRITE);
	(void)apply_to(txn, c);
	if (store_commit(txn) != 0)
		bail_out("cannot commit");
}

static struct outcome
apply(struct command c)
{
	struct outcome want, got;

	c.stamp = (struct stamp){.host = 1, .seen = UINT64_MAX, .privileged = true,
	    .author.program = slice_str("app")};
	if (command_sender(c.kind) == BY_SESSION && c.kind != COMMAND_session_open) {
		c.stamp.session = SESSION;
		c.stamp.seq = c.stamp.done_below = ++seq;
	}
	c.ino = next_ino += LIMIT_BATCHED;
	now_ns += SECOND;
	want = apply_to(txns[REFERENCE], &c);
	got = apply_to(txns[PACKED], &c);
	n_different_outcomes += got.err != want.err || got.rev != want.rev;
	if (stores[CRASHING] != NULL)
		apply_with_crash(&c);
	return got;
}

static void
set_budget(uint64_t budget)
{
	uint8_t bytes[QUOTA_FIELDS * sizeof(budget)];
	struct buf b = schema_value(bytes, sizeof(bytes));

	for (unsigned i = 0; i < QUOTA_FIELDS; i++)
		buf_u64(&b, i == QUOTA_HISTORY ? budget : QUOTA_UNCHANGED);
	if (apply((struct command){.kind = COMMAND_quota, .node = TREE_ROOT,
	    .data = buf_slice(&b)}).err != 0)
		bail_out("cannot set the budget");
}

/* The reference is told that it has packed, and that groups begin, in the far future. */
static void
raise_level(void)
{
	const uint64_t never[2] = {UINT64_C(1) << 56, UINT64_C(1) << 56};
	struct key k;

	store_put(txns[REFERENCE], schema_prefix(&k, FAMILY_PACKING, 0, 0, 0),
	    slice_of(never, sizeof(never)));
	(void)apply((struct command){.kind = COMMAND_level, .size = LEVEL_PACKED_HISTORY});
}

static void
begin(bool with_crashes)
{
	static const char *const names[N_DIRS] = {"d0", "d1", "d2"};

	seq = next_ino = 0;
	now_ns = 1000 * DAY;
	stores[CRASHING] = NULL;
	if (store_open_mem(&stores[REFERENCE]) != 0 || store_open_mem(&stores[PACKED]) != 0 ||
	    (with_crashes && store_open_lmdb(lmdb_dir, 1 << 30, &stores[CRASHING]) != 0))
		bail_out("cannot open the stores");
	for (unsigned i = 0; i < CRASHING; i++)
		txns[i] = store_begin(stores[i], STORE_WRITE);
	next_ino = apply((struct command){.kind = COMMAND_session_open, .node = SESSION,
	    .name = slice_str("alpha")}).value;
	(void)apply((struct command){.kind = COMMAND_level, .size = LEVEL_PACKED_HISTORY - 1});
	for (unsigned i = 0; i < N_DIRS; i++) {
		(void)apply((struct command){.kind = COMMAND_mkdir, .dir = CONFIG, .mode = 0755,
		    .name = slice_str(names[i])});
		dirs[i] = next_ino;
	}
}

static void
end(void)
{
	for (unsigned i = 0; i < CRASHING; i++)
		store_abort(txns[i]);
	for (unsigned i = 0; i < N_HOSTS; i++)
		store_close(stores[i]);
	(void)store_remove_lmdb(lmdb_dir);
}

static struct command
command_on(enum command_kind kind, uint64_t dir, unsigned file)
{
	static const char names[N_NAMES + 1] = "abcdefghijkl";
	struct command c = {.kind = kind, .dir = dir, .name = slice_of(&names[file], 1),
	    .mode = 0644};

	c.node = tree_name_ino(txns[PACKED], c.dir, c.name);
	return c;
}

static void
put(uint64_t dir, unsigned file, const char *word, size_t len)
{
	static char content[3 * LIMIT_EVICT_BULK];
	struct command c = command_on(COMMAND_birth, dir, file);
	size_t at = 0;

	while (at < len)
		at += (size_t)snprintf(content + at, 64, "%s = %u\n", word, some(100000));
	c.data = slice_of(content, len);
	(void)apply(c);
}

static void
restore(uint64_t rev)
{
	uint8_t bytes[RESTORE_ITEM + 16];
	struct buf b = schema_value(bytes, sizeof(bytes));

	restore_add(&b, rev, slice_str("config/d1"));
	(void)apply((struct command){.kind = COMMAND_restore, .data = buf_slice(&b)});
}

static void
change_rarely(void)
{
	static const char *const keeps[] = {"30 versions", "10m", "1d", "off", "30d"};
	struct command c = command_on(COMMAND_unlink, dirs[some(N_DIRS)], some(N_NAMES));
	struct command to = command_on(COMMAND_unlink, dirs[some(N_DIRS)], some(N_NAMES));
	const uint64_t old = meta().rev - MIN(some(1500), meta().rev - 1);

	switch (some(8)) {
	case 0:
		(void)apply(c);
		break;
	case 1:
		(void)apply((struct command){.kind = COMMAND_rename, .dir = c.dir, .name = c.name,
		    .node = c.node, .dir2 = to.dir, .name2 = to.name, .node2 = to.node});
		break;
	case 2:
		(void)apply((struct command){.kind = COMMAND_forget, .node = c.node});
		break;
	case 3:
		(void)apply((struct command){.kind = COMMAND_note, .expect = old,
		    .data = slice_str("because of an incident")});
		break;
	case 4:
		(void)apply((struct command){.kind = COMMAND_tag, .expect = old,
		    .name = slice_str(some(2) ? "one" : "two")});
		break;
	case 5:
		(void)apply((struct command){.kind = COMMAND_setxattr, .node = dirs[2],
		    .name = slice_str("gov.keep"), .data = slice_str(keeps[some(5)])});
		break;
	case 6:
		restore(old);
		break;
	default:
		put(c.dir, some(N_NAMES), "large", LIMIT_EVICT_BULK - 400 + some(800));
	}
}

/* One directory is busy, so that eviction leaves a few records in most packs. */
static void
change_something(void)
{
	if (some(25) == 0)
		change_rarely();
	else
		put(dirs[some(8) != 0 ? 0 : some(N_DIRS)], some(N_NAMES), "port", some(900));
}

/* ---- comparisons ---- */

static bool
is_representation(struct slice key)
{
	const uint8_t family = *(const uint8_t *)key.ptr;

	return family == FAMILY_RECORD_NODE || family >= FAMILY_PACKING;
}

static bool
next_other_row(struct store_txn *txn, struct slice *key, struct slice *value)
{
	while (store_seek(txn, *key, true, key, value)) {
		if (!is_representation(*key))
			return true;
	}
	return false;
}

/* The tree, the ledger, the notes of losses and the counted bytes. */
static bool
other_rows_agree(void)
{
	struct slice keys[2] = {SLICE_EMPTY, SLICE_EMPTY}, values[2];

	while (next_other_row(txns[REFERENCE], &keys[0], &values[0])) {
		if (!next_other_row(txns[PACKED], &keys[1], &values[1]) ||
		    !slice_eq(keys[0], keys[1]) || !slice_eq(values[0], values[1]))
			return false;
	}
	return !next_other_row(txns[PACKED], &keys[1], &values[1]);
}

/* The packed records are all compared at the end, so each must stay valid while it is lent. */
static bool
records_agree(struct store_txn *packed)
{
	struct slice *got = calloc(meta().rev + 1, sizeof(*got)), want;
	uint64_t rev = 0, last = 0;
	struct slice record;
	bool same = got != NULL;

	while (same && record_load_next(packed, rev, &rev, &record)) {
		got[rev] = record;
		same = record_last(packed, rev) == last && record_after(packed, last) == rev;
		last = rev;
	}
	for (rev = 1; same && rev <= meta().rev; rev++) {
		if (!record_load(txns[REFERENCE], rev, &want))
			want = SLICE_EMPTY;
		same = slice_eq(got[rev], want) &&
		    record_load(packed, rev, &record) == (want.len != 0);
	}
	free(got);
	record_release(packed);
	return same && record_last(packed, UINT64_MAX) == last;
}

static bool
lookup_agrees(struct store_txn *packed, uint64_t ino, uint64_t rev)
{
	struct store_txn *const both[2] = {txns[REFERENCE], packed};
	struct slice values[2] = {SLICE_EMPTY, SLICE_EMPTY};
	const bool with_content = some(2) == 0;
	uint64_t revs[2];

	for (unsigned i = 0; i < 2; i++) {
		if (!index_node_after(both[i], ino, rev, with_content, &values[i], &revs[i])) {
			values[i] = SLICE_EMPTY;
			revs[i] = 0;
		}
	}
	return revs[0] == revs[1] && slice_eq(values[0], values[1]) &&
	    record_before(both[0], ino, rev) == record_before(both[1], ino, rev);
}

static bool
histories_agree(struct store_txn *packed)
{
	bool same = records_agree(packed);

	for (unsigned i = 0; same && i < 200; i++) {
		uint64_t dir = dirs[some(N_DIRS)];
		uint64_t ino = some(5) == 0 ? dir : command_on(0, dir, some(N_NAMES)).node;

		same = ino == 0 || lookup_agrees(packed, ino, some((unsigned)meta().rev + 2));
	}
	return same;
}

/* Counts the family's bytes. */
static uint64_t
family_bytes(struct store_txn *txn, uint8_t family)
{
	struct slice key = slice_of(&family, 1), value;
	uint64_t bytes = 0;

	while (store_seek(txn, key, true, &key, &value) && *(const uint8_t *)key.ptr == family)
		bytes += key.len + value.len;
	return bytes;
}

/* Is the word in any row, or anywhere in an expanded pack? */
static bool
is_stored(const char *word)
{
	struct store_txn *txn = txns[PACKED];
	struct slice key = SLICE_EMPTY, value, record;
	const struct record_cache *cache;
	uint64_t block, piece, first;

	while (store_seek(txn, key, true, &key, &value)) {
		if (schema_parse(key, FAMILY_PACK, &block, &piece, NULL) && piece == 0) {
			store_release(txn);
			first = pack_after(txn, MAX(block * PAST_BLOCK, 1) - 1);
			if (!pack_peek(txn, first, &record))
				bail_out("a pack cannot be read");
			cache = store_memo(txn);
			value = buf_slice(&cache->packs[0].plain);
		}
		if (value.len != 0 && memmem(value.ptr, value.len, word, strlen(word)) != NULL)
			return true;
	}
	return false;
}

static bool
digests_agree(struct store *other)
{
	struct store_txn *txn = store_begin(other, STORE_READ);
	uint8_t digests[3][STORE_DIGEST_LEN];

	store_digest(txns[PACKED], digests[0]);
	store_digest(txn, digests[1]);
	store_digest_scan(txn, digests[2]);
	store_abort(txn);
	return memcmp(digests[0], digests[1], STORE_DIGEST_LEN) == 0 &&
	    memcmp(digests[0], digests[2], STORE_DIGEST_LEN) == 0;
}

/* ---- tests ---- */

/* Returns how many comparisons have failed. */
static unsigned
run_commands(unsigned n, unsigned compare_each)
{
	unsigned n_wrong = 0;

	for (unsigned i = 1; i <= n; i++) {
		change_something();
		if (i % compare_each == 0)
			n_wrong += !other_rows_agree() || !histories_agree(txns[PACKED]);
	}
	return n_wrong + n_different_outcomes;
}

static void
test_checkpoint(void)
{
	struct store_txn *txn = store_snapshot(stores[CRASHING], NULL);
	struct archive_progress progress = {0};
	struct archive_header header = {0};
	struct archive *archive = NULL;
	FILE *file = tmpfile();
	struct store *loaded;
	char path[LIMIT_PATH + 8];

	(void)snprintf(path, sizeof(path), "%s.loaded", lmdb_dir);
	if (file == NULL || store_open_lmdb(path, 1 << 30, &loaded) != 0 ||
	    archive_write(txn, &header, fileno(file), &progress) != 0 ||
	    lseek(fileno(file), 0, SEEK_SET) != 0 ||
	    archive_open(fileno(file), "checkpoint", &archive) != 0 ||
	    archive_load(archive, loaded, &progress) != 0)
		bail_out("cannot write and load a checkpoint");
	store_abort(txn);
	txn = store_begin(loaded, STORE_READ);
	ok(digests_agree(loaded) && histories_agree(txn), "a checkpoint has all of packed history");
	store_abort(txn);
	archive_close(archive);
	(void)fclose(file);
	store_close(loaded);
	(void)store_remove_lmdb(path);
}

static void
test_upgrade(unsigned n)
{
	struct retention state;
	uint64_t unpacked;
	char why[128] = "";

	begin(true);
	set_budget(BUDGET);
	(void)run_commands(1500, 1500);
	ok(family_bytes(txns[PACKED], FAMILY_PACK) + family_bytes(txns[PACKED], FAMILY_PACKING) +
	    family_bytes(txns[PACKED], FAMILY_RECORD_GROUP) == 0, "level 9 packs nothing");
	unpacked = family_bytes(txns[PACKED], FAMILY_RECORD);
	raise_level();
	is_int(run_commands(60, 6), 0, "history reads the same while it is converted");
	ok(family_bytes(txns[PACKED], FAMILY_RECORD) < unpacked / 2,
	    "each command converts one block of older history");
	is_int(run_commands(n, 250), 0, "eviction, tags, notes, gov.keep, gov forget and "
	    "restores do the same with packs as without");
	retention_get(txns[PACKED], &state);
	ok(state.evicted > meta().rev / 2 && state.pinned_bytes != 0,
	    "(revision %lu of %lu was evicted, and tags pin %lu bytes)", state.evicted, meta().rev,
	    state.pinned_bytes);
	ok(tree_check(txns[PACKED], why, sizeof(why)) == 0, "the tree is consistent %s", why);
	ok(digests_agree(stores[CRASHING]), "the digest is the same after a crash in every "
	    "command, and with one transaction for each");
	test_checkpoint();
	(void)apply((struct command){.kind = COMMAND_live, .size = 400 * DAY});
	is_int(run_commands(1500, 250), 0, "old packs expire as old rows do");
	ok(meta().past.oldest > 2000 && digests_agree(stores[CRASHING]),
	    "(history begins at revision %lu of %lu)", meta().past.oldest, meta().rev);
	end();
}

/* Index groups have 16,384 revisions, and a leap crosses many. */
static void
test_groups(void)
{
	unsigned n_wrong = 0;

	begin(false);
	raise_level();
	for (unsigned i = 1; i <= 4; i++) {
		if (apply((struct command){.kind = COMMAND_leap, .size = i * 32768 - 200}).err != 0)
			bail_out("cannot leap");
		for (unsigned n = 0; n < 400; n++)
			put(dirs[0], some(N_NAMES), "port", 100);
	}
	for (uint64_t rev = 0; rev <= meta().rev; rev += rev % 32768 - 100 < 32500 ? 4000 : 7) {
		n_wrong += !lookup_agrees(txns[PACKED], dirs[0], rev) ||
		    !lookup_agrees(txns[PACKED], command_on(0, dirs[0], 1).node, rev);
	}
	ok(n_wrong == 0 && other_rows_agree(), "the index is searched across groups and leaps");
	end();
}

/* A walk remembers where it found no rows, and a changed record then becomes a row there. */
static void
test_rows_among_packs(void)
{
	unsigned n_wrong = 0;

	begin(false);
	raise_level();
	for (unsigned i = 0; i < 600; i++)
		put(dirs[0], some(N_NAMES), "port", 100);
	for (uint64_t rev = 5 * PAST_BLOCK; rev > 2 * PAST_BLOCK; rev -= 1 + some(3)) {
		const uint64_t ino = command_on(0, dirs[0], some(N_NAMES)).node;

		store_release(txns[PACKED]);
		(void)record_before(txns[PACKED], dirs[0], rev);
		(void)record_after(txns[PACKED], PAST_BLOCK);
		n_wrong += apply((struct command){.kind = COMMAND_note, .expect = rev,
		    .data = slice_str("why")}).err != 0;
		n_wrong += record_after(txns[PACKED], rev - 1) != rev ||
		    record_before(txns[PACKED], dirs[0], rev + 1) != rev ||
		    !lookup_agrees(txns[PACKED], ino, rev - 1);
	}
	ok(n_wrong == 0 && histories_agree(txns[PACKED]),
	    "a record that leaves its pack is found by the transaction that has read the pack");
	end();
}

static void
test_erasure(void)
{
	uint64_t rows, packs;

	begin(false);
	raise_level();
	for (unsigned i = 0; i < 1000; i++)
		put(dirs[0], i % 10, i % 10 == 0 && i < 600 ? "password" : "port", 256);
	rows = family_bytes(txns[REFERENCE], FAMILY_RECORD) -
	    family_bytes(txns[PACKED], FAMILY_RECORD);
	packs = family_bytes(txns[PACKED], FAMILY_PACK);
	ok(packs < rows / 2, "%lu bytes of records take %lu in packs", rows, packs);
	ok(is_stored("password"), "(the old contents are stored)");
	(void)apply((struct command){.kind = COMMAND_forget,
	    .node = command_on(0, dirs[0], 0).node});
	ok(!is_stored("password") && histories_agree(txns[PACKED]),
	    "gov forget erases them from the packs, and leaves the other records");

	for (unsigned i = 0; i < 600; i++)
		put(dirs[i % 8 == 0], 0, i % 8 == 0 ? "quiet" : "busy", 256);
	set_budget(BUDGET);
	for (unsigned i = 0; i < 1500; i++)
		put(dirs[0], 0, "later", 900);
	ok(!is_stored("busy") && is_stored("quiet"),
	    "evicted contents leave a pack at once, even if other records stay in it");
	end();
}

static void
test_compression(void)
{
	static uint8_t plain[100000], expanded[sizeof(plain)];
	char hex[2 * DIGEST_LEN + 1];
	struct random fixed = {1};
	uint8_t hash[DIGEST_LEN];
	unsigned n_wrong = 0;
	struct buf packed;

	buf_init(&packed, SIZE_MAX);
	for (size_t at = 0, len; at < sizeof(plain); at += len) {
		size_t back = random_below(&fixed, 2) * random_below(&fixed, (unsigned)at + 1);

		len = 1 + random_below(&fixed, random_below(&fixed, 9) == 0 ? 700 : 20);
		for (size_t i = at; i < at + len && i < sizeof(plain); i++)
			plain[i] = back != 0 ? plain[i - back] : (uint8_t)random_u64(&fixed);
	}
	lz_compress(slice_of(plain, sizeof(plain)), &packed);
	digest_hash(slice_str("lz"), buf_slice(&packed), hash);
	hex_print(hash, sizeof(hash), hex);
	is_str(hex, "a349efb5c1c572743412440d74d84bd7f7fa1402725fadd26280d85eac5ed4f7",
	    "the compressed bytes are those of the release that introduced packs");
	for (unsigned i = 0; i < 2000; i++) {
		size_t len = 1 + (i < 40 ? i : some(i % 100 == 0 ? sizeof(plain) : 2000));
		const uint8_t *from = plain + some((unsigned)(sizeof(plain) - len + 1));

		buf_reset(&packed);
		lz_compress(slice_of(from, len), &packed);
		n_wrong += !lz_expand(buf_slice(&packed), expanded, len) ||
		    memcmp(from, expanded, len) != 0 ||
		    lz_expand(buf_slice(&packed), expanded, len - 1) ||
		    lz_expand(slice_of(packed.ptr, some((unsigned)packed.len)), expanded, len);
		/* At the end of the array, where the sanitizers see an overrun. */
		packed.ptr[some((unsigned)packed.len)] = (uint8_t)some(256);
		(void)lz_expand(buf_slice(&packed), expanded + sizeof(expanded) - len, len);
	}
	is_int(n_wrong, 0, "compressed data expands to the original, and truncated data does not");
	buf_fini(&packed);
}

int
main(int argc, char **argv)
{
	const char *tmp = getenv("TMPDIR");

	(void)snprintf(lmdb_dir, sizeof(lmdb_dir), "%s/govfs-packs-XXXXXX",
	    tmp != NULL ? tmp : "/tmp");
	if (mkdtemp(lmdb_dir) == NULL || digest_setup() != 0)
		bail_out("cannot begin: %s", strerror(errno));
	random_init(&rnd, default_seed());
	diag("GOV_SEED=%lu", default_seed());
	test_compression();
	test_upgrade(argc > 1 ? (unsigned)strtoul(argv[1], NULL, 0) : 3000);
	test_groups();
	test_rows_among_packs();
	test_erasure();
	return done_testing();
}
