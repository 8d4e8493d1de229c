/*
 * locks.c: the checks of check.h that concern breaks, stops and repeated commands.
 */
#include "config.h"

#include "check.h"

#include <assert.h>
#include <inttypes.h>

#include "client.h"
#include "store/store.h"
#include "tree/tree.h"

enum { TOKENS_MAX = 1 << 14, SESSIONS_MAX = 1 << 10 };

/* The commands that decide who has the lock.  Each host's last two of each kind are kept. */
static const enum command_kind lock_kinds[] = {COMMAND_session_open, COMMAND_session_close,
    COMMAND_session_ttl, COMMAND_lock, COMMAND_unlock, COMMAND_lock_cancel, COMMAND_lock_revoke,
    COMMAND_lock_break};
enum { N_LOCK_KINDS = sizeof(lock_kinds) / sizeof(*lock_kinds) };

static struct kept {
	uint8_t bytes[512];
	size_t len; /* 0: none */
} kept[HOSTS_MAX][N_LOCK_KINDS][2];

/* By token. */
static struct {
	bool is_requested, is_forced;
	uint64_t published_ns; /* on any host; 0: not yet */
} breaks[TOKENS_MAX];

static uint64_t ended_sessions[SESSIONS_MAX];
static unsigned n_ended;
static uint64_t newest_index; /* that any host has published */

void
check_break_begins(uint64_t token, bool is_forced)
{
	assert(token < TOKENS_MAX);
	breaks[token].is_requested = true;
	breaks[token].is_forced |= is_forced;
	if (is_forced)
		check_lock_released(token);
}

bool
check_is_forced(uint64_t token)
{
	assert(token < TOKENS_MAX);
	return breaks[token].is_forced;
}

uint64_t
check_break_published_ns(uint64_t token)
{
	return breaks[token].published_ns;
}

void
check_descriptor_broken(const struct host *h, uint64_t token)
{
	reached(PATH_BREAK);
	if (!breaks[token].is_requested)
		violation("break: %s lost token %" PRIu64 ", which no break has named", h->name,
		    token);
}

static bool
has_holder(struct store_txn *txn, uint64_t token)
{
	struct tree_lock l = {0};
	uint64_t node = 0;

	while (tree_lock_held_next(txn, node, l.ordinal, &node, &l)) {
		if (l.token == token)
			return true;
	}
	return false;
}

/* Whether or not anybody waits for the lock.  The database has only committed entries. */
static void
check_invariant(const struct host *h, const struct command *c)
{
	FOR_EACH_HOST(holder) {
		const struct holding held = client_holding(holder);
		struct store_txn *txn;
		bool is_held;

		if (!client_holds_lock(holder) || check_is_forced(held.token) ||
		    tree_applied_index(h->database) < held.index)
			continue;
		txn = store_begin(h->database, STORE_READ);
		is_held = has_holder(txn, held.token);
		store_abort(txn);
		if (!is_held)
			violation("invariant: %s still counts on token %" PRIu64 ", which %s lacks "
			    "after a %s", holder->name, held.token, h->name, command_name(c->kind));
	}
}

bool
check_session_has_ended(uint64_t session)
{
	for (unsigned i = 0; i < n_ended; i++) {
		if (ended_sessions[i] == session)
			return true;
	}
	return false;
}

static void
check_session(const struct command *c)
{
	if (c->kind == COMMAND_session_close || c->kind == COMMAND_session_expire) {
		assert(n_ended < SESSIONS_MAX);
		ended_sessions[n_ended++] =
		    c->kind == COMMAND_session_close ? c->stamp.session : c->node;
	}
	if (c->kind == COMMAND_session_open && check_session_has_ended(c->node))
		violation("lease: session %016" PRIx64 " was opened after its end", c->node);
}

static void
keep_command(const struct command *c)
{
	for (unsigned i = 0; i < N_LOCK_KINDS; i++) {
		struct kept *two, new;
		struct buf b;

		if (lock_kinds[i] != c->kind)
			continue;
		two = kept[c->stamp.host - 1][i];
		buf_init(&b, sizeof(new.bytes));
		command_encode(&b, c);
		assert(buf_error(&b) == 0);
		new.len = slice_copy(new.bytes, buf_slice(&b)).len;
		buf_fini(&b);
		if (slice_eq(slice_of(two[0].bytes, two[0].len), slice_of(new.bytes, new.len)))
			return;
		two[1] = two[0];
		two[0] = new;
	}
}

struct slice
check_earlier_command(const struct host *h)
{
	const struct kept *k = &kept[h->idx][one_in(3) ? 0 : pick(0, N_LOCK_KINDS - 1)][pick(0, 1)];

	return slice_of(k->bytes, k->len);
}

void
check_locks(const struct host *h, const struct engine_applied *a)
{
	static const struct host *newest_host;
	const struct command *c = a->command;

	if (c->kind == COMMAND_write)
		return;
	check_invariant(h, c);
	/* The rest sees each command at most once, and in the log's order. */
	if (a->index < newest_index || (a->index == newest_index && h != newest_host))
		return;
	newest_index = a->index;
	newest_host = h;
	if (a->outcome->err != 0)
		return;
	check_session(c);
	keep_command(c);
	if (command_breaks_locks(c->kind) && breaks[c->expect].published_ns == 0)
		breaks[c->expect].published_ns = now_ns;
}
