/*
 * roster.c: the list of hosts as text: what is written is read again, and what another
 * cluster might send under a right checksum does no harm.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "net/roster.h"
#include "tests/random.h"
#include "tests/tap.h"

/* In memory that ends, and begins, where the text does: valgrind and ASan see more. */
static int
parse(const char *text, struct roster *ret)
{
	char sum[18];
	size_t len = strlen(text);
	char *bytes = malloc(len + 17);
	int err;

	if (bytes == NULL)
		abort();
	snprintf(sum, sizeof(sum), "%016" PRIx64 "\n", (uint64_t)XXH3_64bits(text, len));
	memcpy(bytes, text, len);
	memcpy(bytes + len, sum, 17);
	err = roster_parse(slice_of(bytes, len + 17), ret);
	free(bytes);
	return err;
}

static void
test_same(void)
{
	struct roster r = {.sealed = true, .at_ns = 77, .n = 2, .n_left = 1,
	    .hosts = {{.id = 1, .key = {1, 2, 3}, .name = "a", .address = "10.0.0.1:7440"},
		{.id = 2, .key = {4}, .name = "b", .address = "[::1]:7440",
		    .met = "10.0.0.2:7440", .observes = true}},
	    .left = {9}, .shared = "election_ms = 600\nheartbeat_ms = 60\n"}, again;
	struct buf b;

	buf_init(&b, 1 << 16);
	roster_print(&r, &b);
	is_int(roster_parse(buf_slice(&b), &again), 0, "what was written is read");
	ok(again.sealed && again.at_ns == 77 && again.n == 2 && again.n_left == 1 &&
	    again.left[0] == 9 && memcmp(again.hosts, r.hosts, 2 * sizeof(r.hosts[0])) == 0,
	    "as it was");
	is_str(again.shared, r.shared, "with what the configurations have in common");
	b.ptr[b.len / 2] ^= 1;
	is_int(roster_parse(buf_slice(&b), &again), -EUCLEAN, "another bit is seen");
	buf_fini(&b);
}

static void
test_long_setting(void)
{
	struct roster r = {0}, again;
	struct buf b;

	memset(r.shared, 'x', sizeof(r.shared) - 2);
	r.shared[sizeof(r.shared) - 2] = '\n';
	buf_init(&b, 1 << 16);
	roster_print(&r, &b);
	is_int(roster_parse(buf_slice(&b), &again), 0, "a list with the longest setting is valid");
	is_str(again.shared, r.shared, "and has the whole setting");
	buf_fini(&b);
}

static void
test_hostile(void)
{
	static const char *const words[] = {"\n", " observes", " has left", " is at ", "As of ", "1",
	    "0000000000000001 ", " ", "x", "0123456789abcdef0123456789abcdef"};
	struct roster r;
	struct random rng;
	char text[512];

	is_int(parse("", &r), -EUCLEAN, "nothing is no list");
	is_int(parse("a line without an end", &r), -EUCLEAN, "nor is a part of a line");
	ok(parse("\n\nx\n", &r) == 0 && r.n == 0, "short lines name nobody");
	random_init(&rng, 1);
	for (unsigned i = 0; i < 20000; i++) {
		text[0] = '\0';
		for (unsigned n = random_below(&rng, 12); n > 0; n--)
			strcat(text, words[random_below(&rng, sizeof(words) /
			    sizeof(words[0]))]);
		if (parse(text, &r) == 0 && (r.n > LIMIT_MEMBERS + 1 ||
		    r.n_left > 2 * LIMIT_MEMBERS))
			fail("more than there is room for: %s", text);
	}
	ok(true, "whatever lines are made of what is known, they are read within bounds");
}

int
main(void)
{
	test_same();
	test_long_setting();
	test_hostile();
	return done_testing();
}
