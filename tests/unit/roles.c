/*
 * roles.c: who votes, case by case; and that it always comes to an end.
 */
#include "config.h"

#include "tests/random.h"
#include "tests/tap.h"
#include "base/limits.h"
#include "roles/roles.h"

/*
 * A host a word: role (n one not in the group, p spare, s standby, V voter), then what
 * isn't as usual: - down, ~ behind, x gone for long, ! removed, > it turns into one that
 * observes, ? the same, and the tree waits for its word, = drained, * this host, . silent
 * though it is linked, a b c the zone it is in.
 */
static unsigned
hosts_of(const char *text, struct role_host *ret)
{
	static const char roles[] = "npsV";
	unsigned n = 0;

	for (; *text != '\0'; text += strspn(text, " ")) {
		struct role_host *h = &ret[n++];

		*h = (struct role_host){.id = n,
		    .role = (enum role)(strchr(roles, *text) - roles),
		    .alive = true,
		    .whole = true};
		for (text++; *text != '\0' && *text != ' '; text++) {
			h->alive = h->alive && *text != '-' && *text != 'x' && *text != '.';
			h->linked = h->linked || *text == '.';
			h->whole = h->whole && *text != '~';
			h->gone = h->gone || *text == 'x';
			h->part = *text == '!' ? PART_LEAVES : *text == '?' ? PART_DEMOTED :
			    *text == '>' ? PART_OBSERVES : *text == '=' ? PART_DRAINS : h->part;
			h->self = h->self || *text == '*';
			h->zone = *text == 'a' ? "a" : *text == 'b' ? "b" :
			    *text == 'c' ? "c" : h->zone;
		}
	}
	return n;
}

static const struct {
	const char *hosts, *what;
	enum role_step step;
	uint64_t id;
	unsigned wanted;
} cases[] = {
	{"V*", "one host votes", ROLES_FINE, 0},
	{"V* n", "a second one comes into the group", ROLES_ADD, 2},
	{"V* p", "to have what the first has", ROLES_STANDBY, 2},
	{"V* s", "but not to vote: both would have to be up", ROLES_FINE, 0},
	{"V* s n", "a third one comes", ROLES_ADD, 3},
	{"V* s s", "then three vote", ROLES_VOTER, 2},
	{"V* V s", "all of them", ROLES_VOTER, 3},
	{"V* V s~", "but none that is behind", ROLES_FINE, 0},
	{"V* V s-", "or down", ROLES_FINE, 0},
	{"V* V V s s", "more are standbys", ROLES_FINE, 0},
	{"V* V V- s", "who is down for a moment comes back", ROLES_FINE, 0},
	{"V* V Vx s", "who is gone is replaced: first the new one", ROLES_VOTER, 4},
	{"V* V Vx V", "then the old one goes", ROLES_STANDBY, 3},
	{"V* V Vx s-", "if there is somebody", ROLES_FINE, 0},
	{"V* V V V V", "five that were configured stay", ROLES_FINE, 0},
	{"V* V", "and so do two", ROLES_FINE, 0},
	{"V* V V! s", "who was removed goes first", ROLES_REMOVE, 3},
	{"V* V V-!", "also if it is down", ROLES_REMOVE, 3},
	{"V* V- V!", "not if the others are no majority", ROLES_FINE, 0},
	{"V*! V V", "the leader itself leads no more", ROLES_LEAVE, 1},
	{"V* s!", "a standby can always go", ROLES_REMOVE, 2},
	{"V* V>", "who is to observe gives up its vote", ROLES_STANDBY, 2},
	{"V* s>", "and goes when it can", ROLES_FINE, 0},
	{"V* p>", "a spare hears nothing: it has to learn of it", ROLES_STANDBY, 2},
	{"V* s->", "then it has no part", ROLES_REMOVE, 2},
	{"V* s.>", "not while it is paused: it has yet to get its answers", ROLES_FINE, 0},
	{"V* V V.>", "though its vote goes", ROLES_STANDBY, 3},
	{"V* s.x>", "nor for ever", ROLES_REMOVE, 2},
	{"V* s-?", "nor while it is cut off, and may still run as a member", ROLES_FINE, 0},
	{"V* V V-?", "without its vote", ROLES_STANDBY, 3},
	{"V* n-?", "which it may have just begun to", ROLES_ADD, 2},
	{"V*> V V", "the leader not as such", ROLES_LEAVE, 1},
	{"V* V V> s", "who is to observe is replaced: first the new one", ROLES_VOTER, 4},
	{"V*> V> V", "a leader that goes sees to the others first", ROLES_STANDBY, 2},
	{"V*> s", "nor before another one votes", ROLES_VOTER, 2},
	{"V*> V- s>", "who may vote alone keeps that", ROLES_FINE, 0, 3},
	{"V* V V= s", "who is drained is replaced", ROLES_VOTER, 4},
	{"V* V V= V", "and keeps no vote", ROLES_STANDBY, 3},
	{"V* V V= s=", "by nobody who is drained", ROLES_FINE, 0},
	{"V*= V V V", "the leader gives its vote away after leadership", ROLES_LEAVE, 1},
	{"V* V s", "one is to vote", ROLES_STANDBY, 2, 1},
	{"V* V V s s", "five are to", ROLES_VOTER, 4, 5},
	{"V* V V s", "of four three", ROLES_FINE, 0, 5},
	{"V* V V V V", "three are to: never the leader goes", ROLES_STANDBY, 2, 3},
	{"V* V- V- V V", "those first that are down", ROLES_STANDBY, 2, 3},
	{"V* V V V-", "not who lives", ROLES_STANDBY, 4, 3},
	{"V* V V V~", "nor who has all", ROLES_STANDBY, 4, 3},
	{"V*a Va Vb V-c", "also for the sake of a zone", ROLES_STANDBY, 4, 3},
	{"V* V V V- V=", "who is drained goes before", ROLES_STANDBY, 5, 3},
	{"V* V V-", "nobody without whom there is no majority", ROLES_STANDBY, 3, 1},
	{"V*a sa sa sb", "the next voter is in another zone", ROLES_VOTER, 4},
	{"V*a Va Vb sc", "three zones are better than two", ROLES_VOTER, 4},
	{"V*a Va Vb Vc", "and then one of a zone goes", ROLES_STANDBY, 2},
	{"V*a Va Vb sb", "not for nothing", ROLES_FINE, 0},
};

/* Whatever the hosts are, it ends, and never with less than a majority that is up. */
static enum host_part
any_part(uint64_t r)
{
	if (r % 8 == 0)
		return (enum host_part)(PART_DEMOTED + (r >> 44) % 3);
	return (r >> 34) % 8 == 0 ? PART_DRAINS : PART_VOTES;
}

/* As the group chooses who leads next; he finds himself first in his list. */
static bool
hand_over(struct role_host *h, unsigned n)
{
	struct role_host *heir = NULL, old = h[0];

	for (unsigned i = 1; i < n; i++) {
		if (h[i].role == ROLE_VOTER && h[i].alive && h[i].whole &&
		    (heir == NULL || h[i].part < heir->part))
			heir = &h[i];
	}
	if (heir == NULL)
		return false;
	h[0] = *heir;
	*heir = old;
	h[0].self = true;
	heir->self = false;
	return true;
}

static void
test_any(uint64_t seed)
{
	struct role_host h[LIMIT_MEMBERS];
	bool ends = true, safe = true, goes = true;
	struct random rng;

	random_init(&rng, seed);
	for (unsigned round = 0; round < 20000; round++) {
		unsigned n = 1 + (unsigned)(random_u64(&rng) % LIMIT_MEMBERS), steps = 0;
		unsigned wanted = (unsigned)(random_u64(&rng) % 5) * 2 - 1;
		struct role_next next;
		bool able = false, lame = false;

		for (unsigned i = 0; i < n; i++) {
			uint64_t r = random_u64(&rng);

			h[i] = (struct role_host){.id = i + 1, .part = any_part(r),
			    .role = i == 0 ? ROLE_VOTER : (enum role)(r >> 8 & 3),
			    .self = i == 0, .alive = i == 0 || (r >> 16) % 4 != 0,
			    .whole = i == 0 || (r >> 24) % 4 != 0};
			h[i].gone = !h[i].alive && (r >> 32) % 2 != 0;
			h[i].zone = &"\0a\0b\0c\0"[(r >> 40) % 4 * 2 % 7];
			able = able || h[i].part <= PART_DRAINS;
			lame = lame || !h[i].alive || !h[i].whole || h[i].part == PART_DRAINS;
		}
		if (!roles_can_do_without(h, n, 0))
			continue; /* nothing can be changed then */
		wanted = wanted > LIMIT_VOTERS ? 0 : wanted;
		while ((next = roles_next(h, n, wanted)).step != ROLES_FINE && steps++ < 100) {
			struct role_host *of = h;

			if (next.step == ROLES_LEAVE && hand_over(h, n))
				continue;
			if (next.step == ROLES_LEAVE)
				break;
			while (of->id != next.id)
				of++;
			of->role = next.step == ROLES_ADD ? ROLE_SPARE :
			    next.step == ROLES_STANDBY ? ROLE_STANDBY :
			    next.step == ROLES_VOTER ? ROLE_VOTER : ROLE_NONE;
			safe = safe && roles_can_do_without(h, n, 0);
		}
		ends = ends && steps < 100;
		goes = goes && (!able || lame || next.step != ROLES_FINE || h[0].part <= PART_DRAINS);
	}
	ok(ends, "whatever there is, it comes to an end");
	ok(safe, "and there is always a majority that is up");
	ok(goes, "who leads and is to go does so, if another one can");
}

int
main(int argc, char **argv)
{
	struct role_host hosts[LIMIT_MEMBERS];

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		struct role_next next = roles_next(hosts, hosts_of(cases[i].hosts, hosts),
		    cases[i].wanted);

		ok(next.step == cases[i].step && next.id == cases[i].id, "%s: %s",
		    cases[i].hosts, cases[i].what);
	}
	test_any(argc > 1 ? strtoull(argv[1], NULL, 10) : 1);
	return done_testing();
}
