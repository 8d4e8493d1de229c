/*
 * families.c: the scripts that saves.t enumerates.
 *
 * A family is a list of slots, and has a script for each choice of one alternative from every slot.
 * The steps between "(" and ")" meet one fault: each kind at each step, and either for
 * that step or until the ")".
 */
#include "config.h"

#include "saves.h"

#include <sys/param.h>

#include <assert.h>
#include <stdlib.h>
#include <string.h>

enum { MAX_SLOTS = 12, SCRIPT_BYTES = 512 };

#define BIT(verb) (UINT64_C(1) << (verb))
#define REFUSALS (BIT(WRITE_BAD) | BIT(WRITE_PART) | BIT(FREEZE) | BIT(QUOTA))
#define TIMEOUTS (BIT(DROP_COMMITS) | BIT(DELAY_COMMITS))
#define ALL_FAULTS (REFUSALS | BIT(OUTAGE) | TIMEOUTS | BIT(LOSE_SESSION))
/* One of each kind, where a family would be too large. */
#define MAIN_FAULTS (ALL_FAULTS & ~(BIT(WRITE_PART) | BIT(QUOTA)))

#define PAIR_CALL "write|cut|sync|close|write1|sync1|close1|wait"
#define PAIRS ("open open1|open-append open-append1|open open-append1|open dup|open fork|" \
	"open-append fork")
#define PAUSES "|remote.update|neighbor.update neighbor.check|reload remote.update|wait"

struct definition {
	const char *name;
	uint64_t faults; /* a bit for each verb */
	unsigned n_places; /* the most steps between "(" and ")" */
	/* Changes the script by a number below n_variants; or NULL. */
	void (*vary)(struct script *, unsigned variant);
	unsigned n_variants;
	bool is_brief; /* no fault outlasts its step */
	const char *slots[MAX_SLOTS];
};

static void
insert(struct script *s, unsigned at, struct step step)
{
	assert(at <= s->n && s->n < MAX_STEPS);
	memmove(s->steps + at + 1, s->steps + at, (s->n++ - at) * sizeof(*s->steps));
	s->steps[at] = step;
}

/* ---- variants ---- */

/* After a fork, the child makes the calls of the second descriptor. */
static void
vary_pair(struct script *s, unsigned variant)
{
	for (unsigned i = 2; s->steps[1].verb == FORK && i < s->n; i++) {
		if (s->steps[i].fd == 1)
			s->steps[i] = (struct step){.actor = CHILD, .verb = s->steps[i].verb};
	}
}

/* How the second transaction reaches the file. */
static const struct route {
	unsigned n_before;
	struct step before[2], by;
} routes[] = {
	{0},
	{1, {{.verb = OPEN, .fd = 1}}, {.fd = 1}},
	{2, {{.verb = CLOSE}, {.verb = OPEN}}},
	{2, {{.verb = OPEN, .fd = 1}, {.verb = CLOSE}}, {.fd = 1}},
	{2, {{.verb = DUP}, {.verb = CLOSE}}, {.fd = 1}},
	{1, {{.verb = FORK}}, {.actor = CHILD}},
};

/* In half of the variants, the first transaction ignores errors. */
static void
vary_rounds(struct script *s, unsigned variant)
{
	const struct route *route = &routes[variant / 2];
	unsigned lock = s->n - 1;

	while (s->steps[lock].verb != LOCK)
		lock--;
	for (unsigned i = 0; i < s->n; i++) {
		struct step *step = &s->steps[i];

		if (i < lock)
			step->is_optional &= variant % 2 == 0;
		else if (step->verb != EXIT)
			step->fd = route->by.fd;
		if (i > lock && step->is_optional)
			step->actor = route->by.actor;
	}
	for (unsigned i = 0; i < route->n_before; i++)
		insert(s, lock + i, route->before[i]);
}

/* ---- the families ---- */

static const struct definition families[] = {
	/* A transaction meets a fault, something happens, and a second transaction follows. */
	{"rounds", ALL_FAULTS, 5, vary_rounds, 2 * N_OF(routes), .slots = {
	    "nolock|flock|lockf|flock-apart",
	    ("open lock ?read ( ?cut ?write ?write|open lock ?read ( ?write ?write|"
	    "open lock ?read ( ?write ?trim|open-append lock ( ?write ?write"),
	    "?sync|", "unlock )", PAUSES, "lock",
	    "?read ?cut ?write ?sync|?read ?write ?sync|?cut ?write ?sync|?write ?sync|?sync|?read",
	    "exit unlock"}},
	/* Each sequence of a few calls through two descriptors. */
	{"three", REFUSALS | BIT(OUTAGE) | BIT(DROP_COMMITS), 3, vary_pair, 1, true, {
	    "nolock", PAIRS, "( write|( cut|( write1", PAIR_CALL, PAIR_CALL, ")"}},
	{"four", REFUSALS | BIT(OUTAGE) | BIT(DROP_COMMITS), 4, vary_pair, 1, true, {
	    "nolock", PAIRS, "( write|( cut|( write1", PAIR_CALL, PAIR_CALL, PAIR_CALL, ")"}},
	/* The file does not exist yet, and others may create it first. */
	{"new", MAIN_FAULTS | BIT(QUOTA), 6, .slots = {
	    "nolock new|flock new|flock-apart new|flock-apart new validate",
	    "( open|( open-trunc|( open-append|( open-excl", "|remote.update", "lock ?write",
	    "?write|?sync|?close", "unlock )", "|remote.update|reload",
	    "lock ?read ?cut ?write ?sync|lock ?write ?sync|sync|open1 lock1 ?read1 ?write1 ?sync1"
	}},
	/* A save by a temporary file, which may be tried again, */
	{"renames", ALL_FAULTS, 6, .slots = {
	    "nolock|flock-apart|nolock new", "|open1 read1", "lock",
	    "( open-temp|( open-temp-excl", "?write ?write",
	    "?sync ?close ?rename|?close ?rename|?rename ?close|?rename ?write ?sync|?rename", ")",
	    "|remote.update|remote.replace|reload", "|rename|open-temp ?write ?close ?rename",
	    "unlock"}},
	/* and another program's, while the file is open. */
	{"replaced", MAIN_FAULTS, 5, .slots = {
	    "nolock|flock-apart", "open|open-append", "lock",
	    "( ?read ?write|( ?read ?cut ?write|( ?write", "?sync|", "unlock )",
	    "remote.replace|neighbor.replace|reload remote.replace",
	    "lock ?read ?write ?sync|lock ?write ?sync|sync|open1 lock1 ?read1 ?write1 ?sync1"}},
	{"kills", MAIN_FAULTS, 6, .slots = {
	    "nolock|flock|lockf|flock-apart|nolock new", "open lock|open-append lock",
	    "( ?cut ?write|( ?write",
	    ("kill|sync& kill|sync write kill|fork child.write kill|fork child.write child.kill|"
	    "open1 write1 close kill"), ")", "|remote.update",
	    ("child.sync sync|child.write child.sync|neighbor.check|"
	    "exit open lock ?read ?write ?sync")}},
	{"osync", ALL_FAULTS, 4, .slots = {
	    "nolock|flock|flock-apart|nolock new", "open-sync|open-sync-append", "lock",
	    "( cut write write|( ?cut ?write ?write|?read ( write write|( open1 write1 write",
	    "unlock )", "|remote.update|reload",
	    "lock ?read ?cut ?write|lock ?read ?write|lock write write|sync|"}},
	/* Two records, each with its own lock. */
	{"ranges", MAIN_FAULTS, 5, .slots = {
	    "range|ofd-range", "open lock ?read ( ?write",
	    "|remote.update-other|neighbor.update-other|lock-other unlock-other|open1 close1",
	    "?write|?sync|", "unlock )",
	    "|remote.update|remote.update-other|neighbor.update|reload remote.update",
	    "lock ?read ?write ?sync|lock ?write ?sync|lock ?read remote.update-other ?write|sync",
	    "unlock"}},
	{"shared", MAIN_FAULTS, 5, .slots = {
	    "flock|lockf|flock-apart", "open lock|open share read lock|open-append lock",
	    "( ?cut ?write|( ?write", "?sync|", "share read|share|unlock", ")",
	    "remote.peek|neighbor.peek|unlock remote.update",
	    "share read|lock ?read ?write ?sync|sync", "unlock remote.peek"}},
	/* Heartbeats through one descriptor. */
	{"ttl", MAIN_FAULTS, 4, .slots = {
	    "nolock ttl|nolock new-ttl|flock ttl", "open|open-append",
	    "lock|lock write sync|lock write rewind write",
	    "( rewind write|( cut write", "sync|touch|wait", "unlock )",
	    "|expire|remote.update|expire remote.update",
	    "lock rewind write sync|lock ?cut ?write ?sync|sync"}},
	/* A second call begins while the first waits. */
	{"overlaps", MAIN_FAULTS | BIT(RELOAD_HOST), 6, .slots = {
	    "nolock|flock|flock-apart", "open open1|open dup|open-append open-append1", "lock",
	    "( write|( cut write|( write write1", "sync&|close&|close1&|unlock&",
	    ("write|write1 sync1|cut|read|sync1|close1|unlock|unlock lock|remote.update|"
	    "neighbor.check"),
	    "join )", "sync sync1|unlock remote.update lock ?read ?write ?sync"}},
};

/* ---- enumerating ---- */

const char *
family_name(unsigned family)
{
	return family < N_OF(families) ? families[family].name : NULL;
}

static unsigned
count_alternatives(const char *slot)
{
	unsigned n = 1;

	for (; (slot = strchr(slot, '|')) != NULL; slot++)
		n++;
	return n;
}

static unsigned
count_texts(const struct definition *f)
{
	unsigned n = 1;

	for (unsigned i = 0; f->slots[i] != NULL; i++)
		n *= count_alternatives(f->slots[i]);
	return n;
}

uint64_t
family_size(unsigned family)
{
	const struct definition *f = &families[family];
	const uint64_t n_faults = (uint64_t)__builtin_popcountll(f->faults) * (f->is_brief ? 1 : 2);

	return n_faults * f->n_places * count_texts(f) * MAX(f->n_variants, 1);
}

/* The next digit of a script's number. */
static unsigned
pick(uint64_t *number, unsigned n)
{
	const unsigned digit = (unsigned)(*number % n);

	*number /= n;
	return digit;
}

static enum verb
pick_fault(uint64_t *number, uint64_t faults)
{
	for (unsigned i = pick(number, (unsigned)__builtin_popcountll(faults)); i > 0; i--)
		faults &= faults - 1;
	return (enum verb)__builtin_ctzll(faults);
}

/* Scripts with close numbers begin alike. */
static void
pick_text(uint64_t *number, const struct definition *f, char text[SCRIPT_BYTES])
{
	unsigned digits[MAX_SLOTS], n = 0;
	size_t at = 0;

	while (f->slots[n] != NULL)
		n++;
	for (unsigned i = n; i-- > 0;)
		digits[i] = pick(number, count_alternatives(f->slots[i]));
	for (unsigned i = 0; i < n; i++) {
		const char *words = f->slots[i];
		size_t len;

		while (digits[i]-- > 0)
			words += strcspn(words, "|") + 1;
		len = strcspn(words, "|");
		assert(at + len + 1 < SCRIPT_BYTES);
		memcpy(text + at, words, len);
		text[at + len] = ' ';
		at += len + 1;
	}
	text[at] = '\0';
}

/* Removes the mark, and returns the number of words after it. */
static unsigned
take_mark(char *text, char mark)
{
	unsigned n = 0;

	text = strchr(text, mark);
	assert(text != NULL);
	for (*text = ' '; *text != '\0'; text++)
		n += text[0] == ' ' && text[1] != ' ' && text[1] != '\0';
	return n;
}

/* It begins at step `at', and lasts for one step or until `end'.  False: it repeats another. */
static bool
add_fault(struct script *s, enum verb fault, unsigned at, unsigned end, bool lasts)
{
	if (at >= end)
		return false;
	if (is_write(fault)) {
		const bool writes = s->steps[at].verb == WRITE;

		s->steps[at].verb = fault;
		return writes;
	}
	if (fault == LOSE_SESSION && lasts) {
		insert(s, end, (struct step){.verb = LOSE_SESSION});
		fault = OUTAGE;
	} else if (lasts && at + 1 == end) {
		return false;
	} else if (fault >= FREEZE) {
		insert(s, lasts ? end : at + 1, (struct step){.verb = HEAL});
	}
	insert(s, at, (struct step){.verb = fault});
	return true;
}

bool
family_script(unsigned family, uint64_t number, struct script *s)
{
	const struct definition *f = &families[family];
	const unsigned variant = pick(&number, MAX(f->n_variants, 1));
	uint64_t choices = pick(&number, count_texts(f));
	const enum verb fault = pick_fault(&number, f->faults);
	const unsigned place = pick(&number, f->n_places);
	const bool lasts = !f->is_brief && pick(&number, 2) == 1;
	unsigned after_begin, after_end, begin, end;
	char text[SCRIPT_BYTES];

	if (lasts && fault < LOSE_SESSION)
		return false;
	pick_text(&choices, f, text);
	after_end = take_mark(text, ')');
	after_begin = take_mark(text, '(');
	if (!script_parse(text, s))
		abort();
	begin = s->n - after_begin;
	end = s->n - after_end;
	assert(end - begin <= f->n_places);
	if (f->vary != NULL) /* it adds steps only after `end' */
		f->vary(s, variant);
	return add_fault(s, fault, begin + place, end, lasts);
}
