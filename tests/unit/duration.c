/*
 * duration.c: the syntax of durations and timestamps, and gov.keep at each feature level.
 */
#include "config.h"

#include "base/duration.h"
#include "base/when.h"
#include "command/command.h"
#include "past/past_internal.h"
#include "tests/fake/store_mem.h"
#include "tests/tap.h"
#include "tree/tree.h"

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static void
test_durations(void)
{
	static const struct {
		const char *text;
		uint64_t ms;
	} valid[] = {
	    {"0", 0}, {"90", 90000}, {".5", 500}, {"5.", 5000}, {"+2", 2000}, {"1e-03", 1},
	    {"1E2", 100000}, {"0.30000000000000004441", 300}, {"5000ms", 5000}, {"20 S", 20000},
	    {"10m", 600000}, {"10MIN", 600000}, {"1.5h", 5400000}, {"1h2s", 3602000},
	    {"1h 30m", 5400000}, {"1h0m0s", 3600000}, {"1y6w", 407 * UINT64_C(86400000)},
	};
	static const char *const invalid[] = {"", ".", "s", "-1", "nan", "inf", "1h30", "1 2", "1M",
	    "1mo", "1mins", "1,5h", "1e", "1e999", "600y", "500y500y", "99999999999999999999s"};
	uint64_t ns;

	for (size_t i = 0; i < COUNT(valid); i++)
		ok(duration_parse(slice_str(valid[i].text), DURATION_S, &ns) &&
		    ns == valid[i].ms * DURATION_MS, "'%s' is a duration", valid[i].text);
	for (size_t i = 0; i < COUNT(invalid); i++)
		ok(!duration_parse(slice_str(invalid[i]), DURATION_S, &ns), "'%s' is rejected",
		    invalid[i]);
	ok(!duration_parse(slice_str("30"), DURATION_NEEDS_UNIT, &ns), "a unit can be required");
}

static void
test_timestamps(void)
{
	static const char *const valid[] = {"2026-12-01T10:00:00.25Z", "2026-12-01t10:00:00.250z",
	    "2026-12-01 12:00:00.25+02:00", "2026-12-01T04:30:00,2500000001-05:30", "59.75s"};
	static const char *const invalid[] = {"2026-02-29", "2026-04-31T10:00:00Z", "9999-01-01",
	    "2026-12-01T10:00.5", "2026-12-01T10:00:00.Z", "60"};
	const uint64_t ten_ns = 1796119200 * DURATION_S, now_ns = ten_ns + 60 * DURATION_S;
	uint64_t ns;

	for (size_t i = 0; i < COUNT(valid); i++)
		ok(when_parse(valid[i], now_ns, &ns) && ns == ten_ns + 250 * DURATION_MS,
		    "'%s' is a time", valid[i]);
	for (size_t i = 0; i < COUNT(invalid); i++)
		ok(!when_parse(invalid[i], now_ns, &ns), "'%s' is rejected", invalid[i]);
}

static uint64_t
retention_s(struct store_txn *txn, const char *value, uint32_t level)
{
	const uint64_t dir = TREE_ROOT;
	struct past_keep keep;

	tree_meta_put(txn, &(struct tree_meta){.level = level});
	tree_xattr_put(txn, dir, slice_str("gov.keep"), slice_str(value));
	return past_keep_of(txn, slice_of(&dir, sizeof(dir)), &keep) ? keep.ns / DURATION_S :
	    UINT64_MAX;
}

static void
test_retention(void)
{
	static const struct {
		const char *value;
		uint64_t old_s, new_s;
	} cases[] = {
	    {"1h2s", 2, 3602}, {"1h0m", 0, 3600}, {"1h, 64M, 5 versions", 3600, 3600},
	    {"0", 0, 0}, {"10min", UINT64_MAX, 600}, {"100y1d", 86400, 3153600000},
	    {"30", UINT64_MAX, UINT64_MAX}, {"101y", UINT64_MAX, UINT64_MAX},
	};
	struct store_txn *txn;
	struct store *store;

	if (store_open_mem(&store) != 0)
		bail_out("cannot open a store");
	txn = store_begin(store, STORE_WRITE);
	for (size_t i = 0; i < COUNT(cases); i++) {
		ok(retention_s(txn, cases[i].value, LEVEL_DURATION) == cases[i].new_s,
		    "gov.keep=%s uses the common syntax", cases[i].value);
		ok(retention_s(txn, cases[i].value, LEVEL_DURATION - 1) == cases[i].old_s,
		    "gov.keep=%s keeps its meaning in old logs", cases[i].value);
	}
	store_abort(txn);
	store_close(store);
}

int
main(void)
{
	test_durations();
	test_timestamps();
	test_retention();
	return done_testing();
}
