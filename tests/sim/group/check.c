/*
 * check.c: the safety checks of check.h.
 */
#include "config.h"

#include "check.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "client.h"
#include "store/store.h"
#include "tree/tree.h"

enum { REVISIONS_MAX = 1 << 16, WRITES_MAX = 1 << 16 };

/* The command that made a revision. */
struct revision {
	uint64_t index, session, seq; /* index 0: no host has reported it */
};

struct write {
	uint64_t rev; /* 0: not known to be applied */
	bool was_refused;
};

static struct revision revisions[REVISIONS_MAX];
static struct write writes[WRITES_MAX]; /* by ID, from 1 */
static uint64_t n_writes, published_rev, written_rev, newest_token;

static void
note_write_applied(const struct host *h, uint64_t id, uint64_t rev)
{
	struct write *w = &writes[id];

	assert(id >= 1 && id <= n_writes);
	if (w->was_refused)
		violation("write: %s applied a write that was reported as refused", h->name);
	if (w->rev != 0 && w->rev != rev)
		violation("write: %s has a write at revision %" PRIu64 " that was already applied "
		    "at %" PRIu64, h->name, rev, w->rev);
	w->rev = rev;
}

void
check_applied(const struct host *h, const struct engine_applied *a)
{
	const struct command *c = a->command;
	const struct revision made = {a->index, c->stamp.session, c->stamp.seq};
	struct revision *known = &revisions[a->rev];
	struct value value;

	assert(a->rev < REVISIONS_MAX);
	if (a->rev > published_rev)
		published_rev = a->rev;
	if (c->kind == COMMAND_session_expire && a->outcome->err == 0)
		reached(PATH_EXPIRY);
	/* A retry has the first attempt's revision, but no changes. */
	if (a->outcome->rev == 0 || a->outcome->n_changes == 0)
		return;
	if (known->index != 0 && memcmp(known, &made, sizeof(made)) != 0)
		violation("history: %s applied a different command at revision %" PRIu64, h->name,
		    a->rev);
	*known = made;
	if (c->kind != COMMAND_write)
		return;
	memcpy(&value, c->data.ptr, sizeof(value));
	note_write_applied(h, value.id, a->rev);
}

uint64_t
check_write_begins(void)
{
	assert(n_writes + 1 < WRITES_MAX);
	return ++n_writes;
}

void
check_write_ended(const struct host *h, uint64_t id, int err, uint64_t rev)
{
	if (err == -ETIMEDOUT)
		return;
	if (err != 0) {
		if (writes[id].rev != 0)
			violation("write: %s reported an applied write as refused", h->name);
		writes[id].was_refused = true;
		return;
	}
	note_write_applied(h, id, rev);
	if (rev > written_rev)
		written_rev = rev;
	result->n_writes++;
	progress_written(h);
}

struct read_start
check_read_begins(void)
{
	return (struct read_start){.published_rev = published_rev, .written_rev = written_rev};
}

void
check_read_ended(const struct host *h, struct read_start start, uint64_t rev, uint64_t id)
{
	assert(id <= n_writes);
	reached(PATH_READ);
	if (rev < start.published_rev)
		violation("read: %s returned revision %" PRIu64 " after %" PRIu64 " was published",
		    h->name, rev, start.published_rev);
	if (writes[id].was_refused)
		violation("write: %s read a write that was reported as refused", h->name);
	/* A write has no known revision if every host applied it while starting. */
	if ((id == 0 || writes[id].rev != 0) && writes[id].rev < start.written_rev)
		violation("write: %s lacks the acknowledged write of revision %" PRIu64, h->name,
		    start.written_rev);
}

void
check_lock_granted(const struct host *h, uint64_t token)
{
	note(h, "holds the lock, token %" PRIu64, token);
	FOR_EACH_HOST(other) {
		if (other != h && client_holds_lock(other))
			violation("lock: %s got the lock while %s holds it", h->name, other->name);
	}
	if (token <= newest_token)
		violation("lock: %s got token %" PRIu64 " after token %" PRIu64, h->name, token,
		    newest_token);
	newest_token = token;
}

bool
check_replicas(void)
{
	uint8_t first[STORE_DIGEST_LEN], digest[STORE_DIGEST_LEN];

	FOR_EACH_HOST(h) {
		struct store_txn *txn;

		if (h->process == NULL || h->process->engine == NULL ||
		    engine_rev(h->process->engine) < published_rev ||
		    tree_applied_index(h->database) != tree_applied_index(hosts[0].database))
			return false;
		txn = store_begin(h->database, STORE_READ);
		store_digest(txn, h == hosts ? first : digest);
		store_abort(txn);
		if (h != hosts && memcmp(first, digest, sizeof(first)) != 0)
			violation("history: the digests of %s and %s differ", hosts[0].name,
			    h->name);
	}
	return true;
}
