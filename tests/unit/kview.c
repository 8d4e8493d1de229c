/*
 * kview.c: files that only this host's kernel has, and names that were freed here:
 * what tests/sim/replay.c leaves out.
 */
#include "config.h"

#include <sys/stat.h>

#include <assert.h>

#include "kview/kview.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/tree.h"

enum { MINE = 10, THEIRS = 20 };

static struct kview *kv;
static struct store_txn *txn;
static unsigned n_invalid, n_forgotten;

static void
on_invalidate(void *arg, uint64_t ino)
{
	n_invalid++;
}

static void
on_forgotten(void *arg, const struct knode *node)
{
	n_forgotten += node->ino == MINE;
}

static struct attr
file(uint64_t ino)
{
	return (struct attr){.ino = ino, .mode = S_IFREG | 0600, .nlink = 1};
}

static void
commit(const char *name, uint64_t ino)
{
	struct attr attr = file(ino);

	tree_node_put(txn, &attr);
	tree_name_put(txn, TREE_ROOT, slice_str(name),
	    &(struct tree_name){ino, 1});
}

/* open(2) without O_EXCL; its handle uses the node. */
static const struct knode *
defer(const char *name)
{
	const struct knode *node = kview_use(kv, MINE);
	struct attr attr = file(MINE);

	kview_defer(kv, txn, &attr, TREE_ROOT, slice_str(name));
	return node;
}

static uint64_t
shown(const char *name)
{
	return kview_lookup(kv, txn, TREE_ROOT, slice_str(name));
}

static void
test_created(void)
{
	const struct knode *node = defer("new");
	struct attr attr = file(MINE);

	ok(shown("new") == MINE && kview_is_ghost(node),
	    "F2: a deferred create is there for this kernel");
	ok(kview_committed(txn, TREE_ROOT, slice_str("new")) == 0,
	    "and for nobody else");
	kview_set_owner(kv, MINE);
	kview_set_times(kv, MINE, true);
	ok(node->deferred->has_owner && node->deferred->has_times,
	    "what was set before its commit goes with that");
	kview_set_times(kv, MINE, false);
	ok(!node->deferred->has_times, "but not times older than a write");
	commit("new", MINE);
	kview_created(kv, MINE, &attr);
	kview_set(kv, txn, TREE_ROOT, slice_str("new"), MINE);
	ok(!kview_is_ghost(node) && kview_differences(kv) == 0,
	    "once committed it is a file like others");
	kview_unuse(kv, MINE);
	is_int(n_forgotten, 1, "which is forgotten when nobody uses it");
}

static void
test_taken(void)
{
	const struct knode *node = defer("taken");
	struct attr theirs = file(THEIRS);

	commit("taken", THEIRS);
	kview_created(kv, MINE, &theirs);
	ok(kview_real(kv, MINE) == THEIRS && node->attr.nlink == 0,
	    "where another host was first, it has become that one's file");
	ok(kview_is_ghost(node), "under a name that is still to be taken from it");
	kview_set(kv, txn, TREE_ROOT, slice_str("taken"), THEIRS);
	kview_unuse(kv, MINE);
	ok(kview_find(kv, MINE) == NULL && shown("taken") == THEIRS,
	    "and then nothing is left of it");
}

static void
test_discarded(void)
{
	const struct knode *node = defer("temporary");

	kview_discard(kv, MINE);
	kview_displace(kv, MINE);
	kview_set(kv, txn, TREE_ROOT, slice_str("temporary"), 0);
	ok(shown("temporary") == 0 && node->deferred == NULL,
	    "one that is removed before its commit was never there");
	kview_unuse(kv, MINE);
	is_int(kview_differences(kv), 0, "and leaves no name");
}

static void
add_name(void *arg, const char *name, uint64_t ino)
{
	strcat(strcat(arg, name), " ");
}

static void
test_listed(void)
{
	enum { DIR = 30, ONLY = 31 };
	char names[64] = "";

	for (const char *name = "bdf"; *name != '\0'; name++)
		tree_name_put(txn, DIR, slice_of(name, 1),
		    &(struct tree_name){THEIRS, 1});
	tree_name_put(txn, ONLY, slice_str("b"), &(struct tree_name){THEIRS, 1});
	kview_set(kv, txn, DIR, slice_str("g"), THEIRS);
	kview_set(kv, txn, DIR, slice_str("d"), 0);
	kview_set(kv, txn, DIR, slice_str("a"), THEIRS);
	kview_set(kv, txn, DIR, slice_str("c"), THEIRS);
	kview_each(kv, txn, DIR, add_name, names);
	is_str(names, "a b c f g ", "a directory has the names that are shown, in order");
	ok(!kview_empty(kv, txn, ONLY) && !kview_empty(kv, txn, DIR),
	    "and is not empty");
	kview_set(kv, txn, ONLY, slice_str("b"), 0);
	ok(kview_empty(kv, txn, ONLY), "but where none of them is shown");
	kview_set(kv, txn, ONLY, slice_str("b"), THEIRS);
	kview_set(kv, txn, DIR, slice_str("d"), THEIRS);
	for (const char *name = "agc"; *name != '\0'; name++)
		kview_set(kv, txn, DIR, slice_of(name, 1), 0);
}

static void
test_attributes(void)
{
	n_invalid = 0;
	kview_remember(kv, THEIRS);
	kview_told(kv, THEIRS);
	kview_invalidate(kv, THEIRS);
	ok(n_invalid == 1 && !kview_find(kv, THEIRS)->told,
	    "attributes that are not true any more are taken back once");
	kview_forget(kv, THEIRS, 1);
}

/* rename(2) has moved one directory over the other's name; the replay is to come. */
static void
test_way(void)
{
	enum { OLD = 40, NEW = 41, BELOW = 42 };
	struct attr attr = {.ino = BELOW, .mode = S_IFDIR | 0700, .nlink = 2};
	struct change c = {.kind = CHANGE_EXCHANGE, .rev = 8, .dir = TREE_ROOT,
	    .dir2 = TREE_ROOT, .node = NEW, .node2 = OLD, .name = "new",
	    .name2 = "now"};

	commit("now", NEW);
	commit("new", OLD);
	tree_node_put(txn, &attr);
	tree_name_put(txn, OLD, slice_str("below"),
	    &(struct tree_name){BELOW, 1});
	ok(kview_leads_to(kv, txn, BELOW),
	    "F1: nothing waits: the kernel is led to what is committed");
	kview_expect(kv, &c);
	ok(!kview_leads_to(kv, txn, BELOW),
	    "F1: by a name that waits, it isn't, wherever that leads");
	ok(kview_leads_to(kv, txn, TREE_ROOT), "what lies above is as it was");
	kview_move(kv, txn, &c);
	kview_settle(kv, txn, &c);
	ok(kview_leads_to(kv, txn, BELOW), "until the replay was there");
}

static void
test_freed(void)
{
	struct change c = {.kind = CHANGE_UNLINK, .dir = TREE_ROOT, .rev = 7,
	    .name = "lock"};
	const struct command again = {.kind = COMMAND_mkdir, .dir = TREE_ROOT,
	    .name = slice_str("lock")}, other = {.kind = COMMAND_mkdir,
	    .dir = TREE_ROOT, .name = slice_str("else")};

	kview_changed_here(kv, &c, 5);
	is_int(kview_seen(kv, &again, 5), 7,
	    "O3: who has freed a name may take it before the replay is there");
	is_int(kview_seen(kv, &other, 5), 5, "of others it knows no more");
	is_int(kview_seen(kv, &again, 9), 9, "nor less than was replayed");
}

/* A name that is moved to a free one must be known, too. */
static void
test_token(void)
{
	const struct command take = {.kind = COMMAND_rename, .dir = TREE_ROOT,
	    .name = slice_str("turn"), .dir2 = TREE_ROOT,
	    .name2 = slice_str("mine")};
	struct change c = {.kind = CHANGE_RENAME, .dir = TREE_ROOT, .rev = 17,
	    .name = "mine", .dir2 = TREE_ROOT, .name2 = "turn"};

	tree_name_put(txn, TREE_ROOT, slice_str("turn"), &(struct tree_name){77, 17});
	is_int(kview_seen_both(kv, txn, &take, 15, 20), 15,
	    "O3: who has not seen how a token came to its place can't take it");
	is_int(kview_seen_both(kv, txn, &take, 17, 20), 20, "then he can");
	kview_changed_here(kv, &c, 15);
	is_int(kview_seen_both(kv, txn, &take, 15, 20), 20,
	    "nor need he wait for what was done on his host");
}

int
main(void)
{
	struct store *store;

	assert(store_open_mem(&store) == 0);
	txn = store_begin(store, STORE_WRITE);
	kv = kview_new(&(const struct kview_conf){.invalidate = on_invalidate,
	    .forgotten = on_forgotten});
	test_created();
	test_taken();
	test_discarded();
	test_listed();
	test_attributes();
	test_way();
	test_freed();
	test_token();
	store_abort(txn);
	store_close(store);
	return done_testing();
}
