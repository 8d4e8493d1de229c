/*
 * keys.c: keys follow their files, under commands and deals at random: keys.t [SEED]
 *
 * A mirror is told nothing but the events.  After each command it has to be what the store
 * has, and that has to be what the files are.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <time.h>

#include "machine/machine.h"
#include "tests/fake/store_mem.h"
#include "tests/random.h"
#include "tests/tap.h"
#include "tree/keys.h"
#include "tree/tree.h"

enum { ROUNDS = 30, STEPS = 500, KEYS = 4096, PATH = 256, SESSION = 7 };

static const char *const names[] = {"a", "b", "c", "a", "b", "a~", ".t", KEY_VALUE};

static struct seen {
	char path[PATH], value[32], acl[8];
	struct key_facts facts;
	struct key_children children;
} mirror[KEYS];
static unsigned n_seen;

static struct store_txn *txn;
static struct random chance;
static uint64_t range, seq, n_inos, clock_ns, n_unanswered;
static unsigned n_events[KEY_UNFINISHED + 1], n_deals, n_refused, n_aside, n_leased;
static char wrong[512];
static bool keeps_counters, may_skip; /* from LEVEL_ZNODE on, a restore may skip versions */

#define WRONG(...) (wrong[0] == '\0' ? (void)snprintf(wrong, sizeof(wrong), __VA_ARGS__) : (void)0)

static void
text_of(struct slice s, char *ret, size_t size)
{
	snprintf(ret, size, "%.*s", (int)s.len, s.len > 0 ? (const char *)s.ptr : "");
}

static struct seen *
find_seen(const char *path)
{
	for (unsigned i = 0; i < n_seen; i++)
		if (strcmp(mirror[i].path, path) == 0)
			return &mirror[i];
	return NULL;
}

static void
take_event(const struct key_event *e, uint64_t rev)
{
	char path[PATH], *slash;
	struct seen *k, *parent;

	text_of(e->path, path, sizeof(path));
	k = find_seen(path);
	n_events[e->kind]++;
	if ((k == NULL) != (e->kind == KEY_CREATED)) {
		WRONG("event %d of %s, which is%s there", e->kind, path, k == NULL ? " not" : "");
		return;
	}
	if (k == NULL) {
		assert(n_seen < KEYS);
		k = memset(&mirror[n_seen++], 0, sizeof(*k));
		strcpy(k->path, path);
	} else if (e->kind != KEY_DELETED && (e->facts.created != k->facts.created ||
	    e->facts.version < k->facts.version + (e->kind == KEY_MODIFIED) ||
	    (e->facts.version > k->facts.version + (e->kind == KEY_MODIFIED) && !may_skip))) {
		WRONG("%s is not the next version of itself", path);
	}
	if (e->kind <= KEY_MODIFIED && e->facts.modified != rev)
		WRONG("%s is not of the command's revision", path);
	if (e->kind <= KEY_MODIFIED)
		text_of(e->value, k->value, sizeof(k->value));
	text_of(e->labels[LABEL_ACL], k->acl, sizeof(k->acl));
	k->facts = e->facts;
	k->children = e->children;
	if (e->kind == KEY_DELETED)
		*k = mirror[--n_seen];
	if ((slash = strrchr(path, '/')) == NULL)
		return;
	*slash = '\0';
	if ((parent = find_seen(path)) == NULL)
		WRONG("something happens below %s, which is not there", path);
	else
		parent->children = e->siblings;
}

/* How many keys there are from that one on. */
static unsigned
compare_key(uint64_t dir, const struct tree_key *key, const char *path)
{
	const struct seen *k = find_seen(path);
	struct slice name = SLICE_EMPTY;
	struct tree_key child;
	struct key_event e;
	struct tree_name n;
	struct attr a;
	char below[PATH];
	unsigned count = 1;

	tree_key_event(txn, dir, key, &e);
	if (k == NULL || !slice_eq(e.value, slice_str(k->value)) ||
	    !slice_eq(e.labels[LABEL_ACL], slice_str(k->acl)) ||
	    e.facts.version != k->facts.version || e.facts.lease != k->facts.lease ||
	    e.children.n_made != k->children.n_made || e.children.rev != k->children.rev)
		WRONG("%s is not what the events say: \"%.*s\", version %u, %u children made", path,
		    (int)e.value.len, (const char *)e.value.ptr, (unsigned)e.facts.version,
		    (unsigned)e.children.n_made);
	n_leased += e.facts.lease != 0;
	n_aside += key->dir == 0 && tree_lookup_path(txn, slice_str(path)) == 0;
	while (key->dir != 0 && tree_key_next(txn, key->dir, name, &name, &child)) {
		snprintf(below, sizeof(below), "%s/%.*s", path, (int)name.len, (const char *)name.ptr);
		count += compare_key(key->dir, &child, below);
	}
	for (name = SLICE_EMPTY; key->dir != 0 && tree_name_next(txn, key->dir, name, &name, &n);)
		if (key_name_valid(name) && tree_node_get(txn, n.ino, &a) && !S_ISLNK(a.mode) &&
		    !tree_key_get(txn, key->dir, name, &child))
			WRONG("a file in %s is no key", path);
	return count;
}

static int
apply(struct command *c)
{
	struct key_event e;
	struct tree_key space;
	struct outcome out;
	struct reader r;
	char why[256];

	seq++;
	c->stamp = (struct stamp){.session = SESSION, .seq = seq,
	    .done_below = seq > n_unanswered ? seq - n_unanswered : 1, .host = 1,
	    .seen = UINT64_MAX, .privileged = true};
	c->ino = range + n_inos + 1;
	n_inos += LIMIT_BATCHED;
	if (!command_valid(c))
		return -EINVAL;
	may_skip = keeps_counters && c->kind == COMMAND_restore;
	machine_apply(txn, c, clock_ns += 10, &out);
	for (reader_init(&r, buf_slice(&out.keys)); key_event_next(&r, &e) > 0;)
		take_event(&e, out.rev);
	if (out.err != 0 && out.keys.len + out.n_changes + out.rev > 0)
		WRONG("what was refused has changed something");
	if (tree_check(txn, why, sizeof(why)) != 0)
		WRONG("%s", why);
	if ((tree_key_get(txn, TREE_ROOT, slice_str("zk"), &space) ?
	    compare_key(TREE_ROOT, &space, "zk") : 0) != n_seen)
		WRONG("the events have left keys that are gone");
	outcome_fini(&out);
	return out.err;
}

static struct slice
random_name(void)
{
	return slice_str(names[random_below(&chance, sizeof(names) / sizeof(*names))]);
}

/* Mostly in the space. */
static uint64_t
random_dir(void)
{
	uint64_t dir = tree_lookup_path(txn, slice_str(random_below(&chance, 6) ? "zk" : "config"));
	struct attr a;

	for (int depth = 0; depth < 3 && tree_lookup(txn, dir, random_name(), &a) &&
	    S_ISDIR(a.mode); depth++)
		dir = a.ino;
	return dir;
}

static struct slice
random_value(char ret[16])
{
	return slice_of(ret, random_below(&chance, 3) == 0 ? 0 :
	    (size_t)snprintf(ret, 16, "%u", random_below(&chance, 1000)));
}

static void
random_command(void)
{
	static const enum command_kind kinds[] = {COMMAND_birth, COMMAND_birth, COMMAND_mkdir,
	    COMMAND_unlink, COMMAND_rmdir, COMMAND_rename, COMMAND_rename, COMMAND_rename,
	    COMMAND_write, COMMAND_link, COMMAND_symlink, COMMAND_setxattr, COMMAND_removexattr};
	struct command c = {.kind = kinds[random_below(&chance, sizeof(kinds) / sizeof(*kinds))],
	    .dir = random_dir(), .name = random_name(), .name2 = random_name(), .mode = 0755};
	char value[16];

	c.dir2 = random_below(&chance, 2) ? c.dir : random_dir();
	c.node = tree_name_ino(txn, c.dir, c.name);
	c.node2 = tree_name_ino(txn, c.dir2, c.name2);
	c.data = random_value(value);
	if (c.kind == COMMAND_rename && random_below(&chance, 4) == 0)
		c.flags = RENAME_FLAG_EXCHANGE;
	if (c.kind == COMMAND_link)
		c.node = c.node2;
	if (c.kind == COMMAND_setxattr || c.kind == COMMAND_removexattr)
		c.name = slice_str("gov.acl");
	(void)apply(&c);
}

static struct slice
random_path(char ret[PATH])
{
	const char *of = n_seen == 0 ? "zk" : mirror[random_below(&chance, n_seen)].path;
	int len = snprintf(ret, PATH, "%s%s", of + 2, random_below(&chance, 2) ? "" :
	    random_below(&chance, 2) ? "/a" : "/b");

	return len == 0 || len > 40 ? SLICE_EMPTY : slice_str(ret + 1);
}

static void
random_deal(void)
{
	struct command c = {.kind = COMMAND_deal, .name = slice_str("zk")};
	char path[PATH], lease[PATH], value[16], acl[16];
	struct buf b;

	buf_init(&b, LIMIT_COMMAND);
	deal_add(&b, &(const struct deal_item){.what = DEAL_OPEN});
	for (unsigned n = 1 + random_below(&chance, 3); n > 0; n--) {
		struct deal_item i = {.what = DEAL_CREATE + random_below(&chance, 5) % 4,
		    .path = random_path(path), .value = random_value(value),
		    .labels[LABEL_ACL] = random_value(acl)};

		if (i.what == DEAL_CREATE && random_below(&chance, 8) == 0)
			i.flags = DEAL_SEQUENCE;
		if (random_below(&chance, 3) == 0)
			i.lease = random_path(lease);
		deal_add(&b, &i);
	}
	c.data = buf_slice(&b);
	*(apply(&c) == 0 ? &n_deals : &n_refused) += 1;
	buf_fini(&b);
}

static void
random_restore(void)
{
	struct command c = {.kind = COMMAND_restore};
	struct tree_meta meta;
	struct buf b;

	assert(tree_meta_get(txn, &meta));
	buf_init(&b, LIMIT_COMMAND);
	restore_add(&b, meta.rev - random_below(&chance, 20), slice_str("zk"));
	c.data = buf_slice(&b);
	(void)apply(&c);
	buf_fini(&b);
}

static struct store *
begin(uint32_t level)
{
	struct command open = {.kind = COMMAND_session_open, .node = SESSION, .name = slice_str("h"),
	    .stamp.host = 1};
	struct store *store;
	struct outcome out;

	assert(store_open_mem(&store) == 0);
	txn = store_begin(store, STORE_WRITE);
	machine_apply(txn, &open, clock_ns += 10, &out);
	range = out.value;
	keeps_counters = level >= LEVEL_ZNODE;
	seq = n_inos = n_seen = 0;
	outcome_fini(&out);
	machine_apply(txn, &(const struct command){.kind = COMMAND_level, .size = level},
	    clock_ns += 10, &out);
	outcome_fini(&out);
	return store;
}

static void
play(uint64_t seed, uint32_t level)
{
	struct store *store = begin(level);
	struct command mkdir = {.kind = COMMAND_mkdir, .dir = TREE_ROOT, .name = slice_str("zk")};

	random_init(&chance, seed);
	assert(apply(&mkdir) == 0);
	for (int step = 0; step < STEPS && wrong[0] == '\0'; step++) {
		unsigned what = step < 30 ? 0 : random_below(&chance, 30); /* files come first */

		if (what < 18)
			random_command();
		else if (what < 29)
			random_deal();
		else
			random_restore();
		if (wrong[0] != '\0')
			diag("seed %" PRIu64 ", step %d: %s", seed, step, wrong);
	}
	store_abort(txn);
	store_close(store);
}

static int
deal_after(uint64_t before, const char *path)
{
	struct command c = {.kind = COMMAND_deal, .name = slice_str("zk"), .expect = before};
	struct buf b;
	int err;

	buf_init(&b, LIMIT_COMMAND);
	deal_add(&b, &(const struct deal_item){.what = DEAL_OPEN});
	deal_add(&b, &(const struct deal_item){.what = DEAL_CREATE, .path = slice_str(path)});
	c.data = buf_slice(&b);
	err = apply(&c);
	buf_fini(&b);
	return err;
}

static void
test_order(void)
{
	struct store *store = begin(LEVEL_DEAL);

	n_unanswered = 4;
	is_int(deal_after(0, "a"), 0, "a deal follows none");
	is_int(deal_after(seq, "b"), 0, "or one that was carried out");
	is_int(deal_after(seq + 2, "c"), -ESTALE, "Z1: none overtakes the one that it follows");
	is_int(deal_after(seq, "d"), -ESTALE, "or goes on behind one that was refused");
	n_unanswered = 0;
	store_abort(txn);
	store_close(store);
}

int
main(int argc, char **argv)
{
	uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
	int rounds = argc > 2 ? atoi(argv[2]) : ROUNDS;

	play(first, LEVEL_DEAL - 1);
	ok(n_deals == 0 && n_events[KEY_CREATED] == 0, "below its level there is no deal, and no key");
	for (int i = 0; i < rounds && wrong[0] == '\0'; i++)
		play(first + (uint64_t)i, LEVEL_DEAL);
	for (int i = 0; i <= rounds / 3 && wrong[0] == '\0'; i++)
		play(first + (uint64_t)i, LEVEL_ZNODE);
	ok(wrong[0] == '\0', "Z2: keys are what their files are, and what the events say");
	diag("%u deals, %u refused; created %u, modified %u, labelled %u, deleted %u", n_deals,
	    n_refused, n_events[KEY_CREATED], n_events[KEY_MODIFIED], n_events[KEY_LABELLED],
	    n_events[KEY_DELETED]);
	ok(n_deals > 0 && n_refused > 0 && n_events[KEY_LABELLED] > 0 && n_aside > 0 && n_leased > 0,
	    "with deals of both ends, labels, leases, and values that were moved aside");
	test_order();
	return done_testing();
}
