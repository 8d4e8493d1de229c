/*
 * part.c: what a host does when it is to be something else, case by case.
 */
#include "config.h"

#include "tests/tap.h"
#include "roles/part.h"

#define NO_HOST ((enum host_part)-1) /* the tree has none of that id */

static const struct {
	const char *what;
	bool in_group;
	enum host_part part;
	bool refused, needed;
	enum part_step step;
} cases[] = {
	{"one that may vote does", true, PART_VOTES, false, true, PART_STAYS},
	{"... also without a vote", true, PART_VOTES, false, false, PART_STAYS},
	{"one that is drained stays in the group", true, PART_DRAINS, false, true, PART_STAYS},
	{"who is to observe waits while he leads or counts", true, PART_OBSERVES, false, true,
	    PART_WAITS},
	{"... and follows when he doesn't", true, PART_OBSERVES, false, false, PART_TURNS},
	{"who was off while that was said hears it by following", true, PART_VOTES, true, false,
	    PART_TURNS},
	{"... also that he was removed", true, PART_LEAVES, true, false, PART_TURNS},
	{"... but not while he leads", true, PART_VOTES, true, true, PART_WAITS},
	{"who is to leave stays until the others have let him go", true, PART_LEAVES, false, false,
	    PART_STAYS},
	{"... and is none then", true, NO_HOST, false, false, PART_OUT},
	{"a demoted one waits as well", true, PART_DEMOTED, false, true, PART_WAITS},
	{"... and follows", true, PART_DEMOTED, false, false, PART_TURNS},
	{"... and says so", false, PART_DEMOTED, false, false, PART_TELLS},
	{"one that observes does", false, PART_OBSERVES, false, false, PART_STAYS},
	{"... until it may vote", false, PART_VOTES, false, false, PART_TURNS},
	{"... or could, if it weren't drained", false, PART_DRAINS, false, false, PART_TURNS},
	{"who is to leave takes part in nothing more", false, PART_LEAVES, false, false,
	    PART_STAYS},
	{"... and is none then", false, NO_HOST, false, false, PART_OUT},
};

int
main(void)
{
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct part_view v = {.in_group = cases[i].in_group,
		    .listed = cases[i].part != NO_HOST,
		    .refused = cases[i].refused,
		    .needed = cases[i].needed};

		if (v.listed)
			v.part = cases[i].part;
		ok(part_next(&v) == cases[i].step, "%s: %s", cases[i].in_group ? "in the group" :
		    "observing", cases[i].what);
	}
	ok(part_next(&(struct part_view){.in_group = true, .listed = true, .part = PART_OBSERVES,
	    .needed = true, .turning = true}) == PART_TURNS, "who has begun to turn goes on");
	return done_testing();
}
