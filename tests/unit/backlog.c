/*
 * backlog.c: the newest entries, for hosts that come at any time.
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "command/command.h"
#include "relay/backlog.h"
#include "tests/tap.h"

/* Entries of the log have gaps here: those of the group itself. */
static uint64_t
index_of(unsigned i)
{
	return 10 + 3 * (uint64_t)i;
}

static void
add(struct backlog *b, unsigned from, unsigned to)
{
	char text[16];

	for (unsigned i = from; i < to; i++) {
		snprintf(text, sizeof(text), "%u", i);
		if (!backlog_add(b, index_of(i), 1, slice_str(text)))
			fail("%u has no room", i);
	}
}

/* Who has all up to there gets all behind it, each once, in order. */
static bool
goes_on(const struct backlog *b, uint64_t has, unsigned next, unsigned end)
{
	uint64_t place;
	char text[16];

	if (!backlog_find(b, has, &place))
		return false;
	for (unsigned i = next; i < end; i++, place++) {
		const struct backlog_entry *e = backlog_at(b, place);

		snprintf(text, sizeof(text), "%u", i);
		if (e->index != index_of(i) || e->len != strlen(text) ||
		    memcmp(e->bytes, text, e->len) != 0 ||
		    e->before != (i == 0 ? 5 : index_of(i - 1)))
			return false;
	}
	return place == b->end;
}

/* What an observer without followers does.  Entry i has the time i. */
static void
test_trim_older(void)
{
	struct backlog b;
	struct buf entry;
	uint64_t entry_bytes;

	backlog_init(&b, 0);
	for (uint64_t i = 1; i <= 100; i++) {
		buf_init(&entry, 4096);
		entry_begin(&entry, &(const struct entry_header){.time_ns = i});
		entry_add(&entry, slice_str("a command"));
		entry_end(&entry);
		if (!backlog_add(&b, i, 1, buf_slice(&entry)))
			bail_out("out of memory");
		buf_fini(&entry);
	}
	entry_bytes = b.bytes / 100;
	backlog_trim_older(&b, 10 * entry_bytes, 1);
	is_int(backlog_before(&b), 0, "recent entries stay, whatever their size");
	backlog_trim_older(&b, 10 * entry_bytes, 41);
	is_int(backlog_before(&b), 40, "older entries above the size limit are dropped");
	backlog_trim_older(&b, 10 * entry_bytes, 1000);
	is_int(backlog_before(&b), 90, "entries within the size limit stay, whatever their age");
	backlog_trim_older(&b, 0, 1000);
	is_int(b.bytes, 0, "without a size allowance, all old entries are dropped");
	backlog_fini(&b);
}

int
main(void)
{
	struct backlog b = {0};
	uint64_t place;

	backlog_init(&b, 5);
	ok(goes_on(&b, 5, 0, 0), "nothing has come: who has all waits");
	ok(!backlog_find(&b, 4, &place), "who lacks one can't go on");
	add(&b, 0, 1000);
	ok(goes_on(&b, 5, 0, 1000), "who has what was there before gets all");
	ok(goes_on(&b, index_of(499), 500, 1000), "who has some gets the others");
	ok(goes_on(&b, index_of(499) + 1, 500, 1000), "also behind an entry that isn't kept");
	ok(goes_on(&b, index_of(999), 1000, 1000), "who has all gets none");
	backlog_trim(&b, b.bytes / 2);
	ok(!backlog_find(&b, index_of(0), &place), "those that have gone are told as such");
	ok(goes_on(&b, backlog_before(&b), 1000 - (unsigned)(b.end - b.first), 1000),
	    "with what has to be there instead");
	add(&b, 1000, 5000);
	ok(goes_on(&b, index_of(4000), 4001, 5000), "it grows where it has turned round");
	backlog_forget(&b, index_of(6000));
	ok(!backlog_find(&b, index_of(4999), &place) && b.bytes == 0,
	    "a jump leaves nothing of what was before");
	add(&b, 6001, 6010);
	ok(goes_on(&b, index_of(6000), 6001, 6010), "and it goes on behind that");
	backlog_fini(&b);
	test_trim_older();
	return done_testing();
}
