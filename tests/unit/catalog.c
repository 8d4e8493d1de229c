/* What an archive's names say: random archives lose no moment that is to be kept. */
#include "config.h"

#include "vault/catalog.h"

#include "tests/tap.h"

enum { ENTRIES = 600, SEEDS = 60 };

static void
add(struct catalog *c, enum object_kind kind, uint64_t after, uint64_t index)
{
	struct object o = {.kind = kind, .index = index, .after = after}, again;
	char name[BUCKET_NAME_BYTES];

	if (kind == OBJECT_TREE)
		o.rev = o.time_s = o.lived_s = index;
	object_name(&o, name);
	if (!object_parse(name, &again) || catalog_add(c, &again) != 0)
		bail_out("%s isn't taken", name);
}

/* Short segments, long ones over them, a second shipper's, and gaps. */
static void
make_archive(struct catalog *c)
{
	uint64_t run = 1;

	add(c, OBJECT_TREE, 0, 1);
	for (uint64_t at = 1, next; at < ENTRIES; at = next) {
		next = at + 1 + (uint64_t)random() % 6;
		if (random() % 40 == 0) {
			add(c, OBJECT_GAP, at, next);
			add(c, OBJECT_TREE, 0, run = next);
			continue;
		}
		add(c, OBJECT_SEGMENT, random() % 8 == 0 ? run : at, next);
		if (c->all[c->n - 1].after == run && run != at)
			run = next;
		if (random() % 10 == 0)
			add(c, OBJECT_SEGMENT, at, at + 1 + (uint64_t)random() % (next - at));
		if (random() % 15 == 0)
			add(c, OBJECT_TREE, 0, at + 1);
	}
	catalog_sort(c);
}

/* By looking at everything, each time. */
static bool
has_moment(const struct catalog *c, uint64_t index)
{
	for (; index > 0; index--) {
		bool covered = false;

		for (const struct object *o = c->all; o < c->all + c->n; o++) {
			if (!o->bad && o->kind == OBJECT_TREE && o->index == index)
				return true;
			covered |= !o->bad && o->kind == OBJECT_SEGMENT && o->after < index &&
			    index <= o->index;
		}
		if (!covered)
			break;
	}
	return false;
}

static bool
finds_moment(const struct catalog *c, uint64_t index)
{
	const struct object *tree = catalog_tree(c, index, UINT64_MAX);
	size_t n;

	return tree != NULL && catalog_reach(c, tree->index, &n) >= index;
}

static int
mark_gone(void *ctx, const struct object *o)
{
	struct catalog *c = ctx;

	c->all[o - c->all].bad = true;
	return 0;
}

static void
test_seeds(void)
{
	unsigned n_wrong = 0, n_lost = 0, n_stays = 0;

	for (unsigned seed = 1; seed <= SEEDS; seed++) {
		struct catalog c = {0};
		bool had[ENTRIES];
		uint64_t since, oldest;

		srandom(seed);
		make_archive(&c);
		since = (uint64_t)random() % ENTRIES;
		for (uint64_t i = 1; i < ENTRIES; i++) {
			had[i] = has_moment(&c, i);
			n_wrong += had[i] != finds_moment(&c, i);
		}
		oldest = catalog_tree(&c, since + 1, UINT64_MAX)->index;
		(void)catalog_useless(&c, since + 1, (uint64_t)random() % ENTRIES, mark_gone, &c);
		for (uint64_t i = 1; i < ENTRIES; i++) {
			n_lost += i > since && had[i] && !finds_moment(&c, i);
			n_stays += i < oldest && finds_moment(&c, i);
		}
		if (n_wrong + n_lost + n_stays > 0)
			diag("seed %u", seed);
		catalog_fini(&c);
	}
	is_int(n_wrong, 0, "a way to a moment is found wherever there is one");
	is_int(n_lost, 0, "A2: what is removed takes no moment along that is to be kept");
	is_int(n_stays, 0, "... and all that is older goes");
}

static void
test_names(void)
{
	static const char *const others[] = {"", "head", "log/", "log/1-0",
	    "log/0000000000000002-0000000000000002", "log/000000000000000A-0000000000000002",
	    "log/0000000000000002-0000000000000001~", "log/0000000000000002-0000000000000001.bak",
	    "tree/0000000000000002-0000000000000001", "log/-000000000000002-0000000000000001"};
	struct object o;
	unsigned n = 0;

	for (size_t i = 0; i < sizeof(others) / sizeof(*others); i++)
		n += object_parse(others[i], &o);
	is_int(n, 0, "what others have put there is none of ours, and is left alone");
}

int
main(void)
{
	test_names();
	test_seeds();
	return done_testing();
}
