/*
 * retry.c: see retry.h.
 */
#include "config.h"

#include "requests/retry.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include <uthash.h>

#include "base/carry.h"
#include "base/clock.h"
#include "base/limits.h"

/* For a cached name, the kernel asks whether it is still valid, and then what it is now. */
enum { LOOKUPS_PER_NAME = 2 };

uint64_t
retry_name(uint64_t dir, const char *name)
{
	unsigned hash;

	HASH_JEN(name, strlen(name), hash);
	return dir << 32 ^ (hash | 1);
}

/* Only a second walk has a route, and only one after a barrier has something to wait for. */
static bool
is_consistent(const struct retry *r)
{
	if (r->state > RETRY_SECOND || r->names > NAMES_OUTDATED)
		return false;
	if (r->state == RETRY_FIRST && (r->want != 0 || r->n_nodes != 0))
		return false;
	if (r->names == NAMES_UNCHECKED)
		return r->want == 0;
	return r->names == NAMES_CHECKED || r->want != 0;
}

static void
advance_names(struct retry *r, enum retry_names to)
{
	assert(to == r->names + 1);
	r->names = to;
	assert(is_consistent(r));
}

static bool
is_walking(const struct retry *r, uint64_t now_ns)
{
	return r->state == RETRY_WALKING && now_ns - r->stale_ns <= LIMIT_STARVED_MS * NS_PER_MS;
}

static bool
has_looked_up(const struct retry *r, uint64_t ino)
{
	for (unsigned i = 0; i < MIN(r->n_nodes, RETRY_NODES); i++)
		if (r->nodes[i].ino == ino)
			return true;
	return false;
}

static bool
is_second_attempt(const struct retry *r, const struct retry_call *call, uint64_t now_ns)
{
	if (!is_walking(r, now_ns))
		return false;
	if (r->call.kind != RETRY_UNSEEN && r->call.kind != call->kind)
		return false;
	if (r->n_misses > 0 && !call->creates)
		return false;
	if (call->name != 0 && r->call.kind != RETRY_UNSEEN)
		return r->end == 0 || r->end == call->name;
	/* A path such as "." or /proc/self/fd/3 needs no lookup. */
	return call->ino == r->call.ino || has_looked_up(r, call->ino);
}

void
retry_called(struct retry *r, const struct retry_call *call, uint64_t now_ns)
{
	const uint64_t earliest_ns = now_ns - MIN(now_ns, LIMIT_WALK_MS * NS_PER_MS);

	assert(call->kind != RETRY_UNSEEN && is_consistent(r));
	if (is_second_attempt(r, call, now_ns))
		r->state = RETRY_SECOND;
	else
		*r = (struct retry){.call = *call, .began_ns = MAX(r->came_ns, earliest_ns)};
	r->came_ns = now_ns;
}

void
retry_looked_up(struct retry *r, uint64_t name, uint64_t ino, mode_t mode, uint64_t now_ns)
{
	if (r->state != RETRY_WALKING)
		return;
	if ((r->end != 0 && r->end != name) || (r->n_misses >= LOOKUPS_PER_NAME && ino != 0)) {
		retry_end(r); /* this is the walk of a later call */
		return;
	}
	r->nodes[r->n_nodes % RETRY_NODES].ino = ino;
	r->nodes[r->n_nodes % RETRY_NODES].found_ns = now_ns;
	r->n_nodes++;
	if (r->call.has_two_paths)
		return;
	r->end = ino == 0 || S_ISREG(mode) ? name : 0;
	r->n_misses = ino == 0 ? r->n_misses + 1 : 0;
}

bool
retry_walks_to(const struct retry *r, uint64_t name, uint64_t now_ns)
{
	return is_walking(r, now_ns) && (r->end == 0 || r->end == name);
}

void
retry_end(struct retry *r)
{
	*r = (struct retry){.came_ns = r->came_ns};
}

bool
retry_begin(struct retry *r, uint64_t now_ns)
{
	if (r->state == RETRY_SECOND)
		return false;
	r->state = RETRY_WALKING;
	r->stale_ns = now_ns;
	return true;
}

void
retry_begin_unknown(struct retry *r, uint64_t ino, uint64_t min_cursor, uint64_t now_ns)
{
	*r = (struct retry){.state = RETRY_WALKING,
	    .call = {.kind = RETRY_UNSEEN, .ino = ino, .has_two_paths = true},
	    .min_cursor = min_cursor, .began_ns = now_ns, .came_ns = r->came_ns,
	    .stale_ns = now_ns};
}

enum retry_verdict
retry_pass_barrier(struct retry *r, bool is_outdated, uint64_t rev, uint64_t now_ns)
{
	advance_names(r, NAMES_CHECKED);
	if (!is_outdated)
		return VERDICT_PROCEED;
	if (!retry_begin(r, now_ns))
		return VERDICT_FAIL;
	r->want = rev;
	return VERDICT_WALK_AGAIN;
}

bool
retry_is_ahead(const struct retry *r, enum retry_names names, uint64_t replayed)
{
	return r->state == RETRY_WALKING && r->names == names && r->want > replayed;
}

void
retry_await_replay(struct retry *r)
{
	assert(r->state == RETRY_WALKING);
	advance_names(r, NAMES_AWAITED);
}

void
retry_use_outdated(struct retry *r)
{
	assert(r->state == RETRY_WALKING);
	advance_names(r, NAMES_OUTDATED);
}

void
retry_carry(struct retry *r, struct carry *c)
{
	uint32_t state = r->state, names = r->names;

	carry_u32(c, &state);
	carry_u32(c, &names);
	r->state = state;
	r->names = names;
	carry_u64(c, &r->call.kind);
	carry_u64(c, &r->call.ino);
	carry_u64(c, &r->call.name);
	carry_bool(c, &r->call.has_two_paths);
	carry_bool(c, &r->call.creates);
	carry_u64(c, &r->began_ns);
	carry_u64(c, &r->came_ns);
	carry_u64(c, &r->stale_ns);
	carry_u64(c, &r->want);
	carry_u64(c, &r->min_cursor);
	carry_u64(c, &r->end);
	carry_u32(c, &r->n_misses);
	carry_u32(c, &r->n_nodes);
	for (unsigned i = 0; i < MIN(r->n_nodes, RETRY_NODES); i++) {
		carry_u64(c, &r->nodes[i].ino);
		carry_u64(c, &r->nodes[i].found_ns);
	}
	if (carry_reads(c) && !is_consistent(r))
		carry_damaged();
}
