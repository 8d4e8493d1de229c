/*
 * audit.c: the digests of all that the pages have.
 */
#include "config.h"

#include "store/audit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/inherit.h"
#include "base/limits.h"
#include "base/log.h"
#include "base/watchdog.h"
#include "store/pages.h"
#include "store/store_internal.h"
#include "store/trust.h"

/* Hashed in one transaction of a snapshot. */
enum { PAIRS_AT_ONCE = 256, BYTES_AT_ONCE = 256 << 10 };

/* What one thread has seen; none writes into another's line of the processor's cache. */
struct audit_seen {
	_Alignas(64) struct digest found[N_DIGESTS];
	struct digest kept[N_DIGESTS];
	struct digest behind; /* the one of this host's own keys */
	bool has_own;	      /* there is that one */
	bool wrong; /* a pair that no store has */
	bool starts; /* who starts waits for it, and so does the watchdog */
};

struct audit {
	struct store_txn *txn;	    /* holds the pages until they are checked */
	struct store_txn *snapshot; /* for the digests */
	atomic_bool stopped;
	struct pages *pages; /* NULL: it is in memory */
	int err;	     /* of pages_open() */
};

static int judge_pages(const struct pages *, int err);
static int run_audit(struct pages *, unsigned n_threads);
static void skip_pairs(void *, unsigned thread, struct digest_pair *, size_t n);
static int audit_digests(struct audit *);
static void count_pairs(void *, unsigned thread, struct digest_pair *, size_t n);
static bool without_tail(struct digest_pair *);
static void count_hidden(struct audit_seen *, struct slice key, struct slice value);
static bool digests_agree(struct audit_seen *, unsigned n);
static bool digests_equal(const struct digest *, const struct digest *);

int
audit_file(int dir_fd, bool *ret)
{
	int fd = openat(dir_fd, "data.mdb", O_RDONLY | O_CLOEXEC), err;
	long n = sysconf(_SC_NPROCESSORS_ONLN);
	struct pages *pages = NULL;
	struct stat st;

	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	if (fstat(fd, &st) != 0 || (inherit_has() ? (uint64_t)st.st_size > LIMIT_AUDIT_HANDOVER :
	    trust_is_clean(dir_fd) && (uint64_t)st.st_size > LIMIT_AUDIT_BYTES)) {
		(void)close(fd);
		return 0;
	}
	err = pages_open(fd, PAGES_NEWEST, &pages);
	if (err == 0)
		err = run_audit(pages, n < 1 ? 1 : n > PAGES_THREADS ? PAGES_THREADS : (unsigned)n);
	err = judge_pages(pages, err);
	pages_close(pages);
	(void)close(fd);
	*ret = err == 0;
	return err;
}

bool
audit_was_done(const struct store *s)
{
	return s->audited;
}

struct audit *
audit_begin(struct store *store)
{
	struct audit *a = calloc(1, sizeof(*a));

	if (a == NULL)
		return NULL;
	a->txn = store_begin(store, STORE_READ);
	a->snapshot = store_snapshot(store, NULL);
	a->err = a->txn->error != 0 ? a->txn->error : a->snapshot->error;
	if (a->err == 0 && a->txn->ops->pages != NULL)
		a->err = a->txn->ops->pages(a->txn, &a->pages);
	return a;
}

int
audit_run(struct audit *a)
{
	/* The pages come first, because LMDB would believe damaged ones. */
	if (a->err == 0 && a->pages != NULL)
		a->err = pages_read(a->pages, 1, skip_pairs, NULL);
	store_abort(a->txn);
	a->txn = NULL;
	if (a->err == 0)
		a->err = audit_digests(a);
	return judge_pages(a->pages, a->err);
}

void
audit_stop(struct audit *a)
{
	atomic_store(&a->stopped, true);
	if (a->pages != NULL)
		pages_stop(a->pages);
}

void
audit_end(struct audit *a)
{
	if (a == NULL)
		return;
	pages_close(a->pages);
	store_abort(a->txn);
	store_abort(a->snapshot);
	free(a);
}

void
store_digest_scan(struct store_txn *t, uint8_t ret[STORE_DIGEST_LEN])
{
	static const uint8_t first = STORE_REPLICATED;
	struct slice key = slice_of(&first, 1), value;
	struct digest d = {0};
	uint8_t hash[DIGEST_LEN];
	bool after = false;

	while (store_seek(t, key, after, &key, &value)) {
		digest_hash(key, value, hash);
		digest_add(&d, hash);
		after = true;
	}
	memcpy(ret, d.bytes, STORE_DIGEST_LEN);
}

/* What can't be read is as bad as what has changed. */
static int
judge_pages(const struct pages *pages, int err)
{
	if (err != -EUCLEAN && err != -EIO)
		return err;
	log_error("store: the local database is corrupt (%s); check this host's disk and memory",
	    pages != NULL && *pages_why(pages) != '\0' ? pages_why(pages) :
	    "digest mismatch");
	return -EUCLEAN;
}

static int
run_audit(struct pages *pages, unsigned n_threads)
{
	struct audit_seen seen[PAGES_THREADS] = {0};
	int err;

	for (unsigned i = 0; i < n_threads; i++)
		seen[i].starts = true;
	err = pages_read(pages, n_threads, count_pairs, seen);
	return err != 0 || digests_agree(seen, n_threads) ? err : -EUCLEAN;
}

static void
skip_pairs(void *ctx, unsigned thread, struct digest_pair *pairs, size_t n)
{
}

/* Reads the values as they are stored, with their hashes, and the store's own keys. */
static int
audit_digests(struct audit *a)
{
	struct store_txn *t = a->snapshot;
	uint8_t last[STORE_KEY_MAX] = {0};
	struct slice key = slice_of(last, 1);
	struct audit_seen seen = {0};
	int err = 0;

	while (err == 0) {
		struct digest_pair pairs[PAIRS_AT_ONCE];
		size_t n = 0, bytes = 0;

		while (n < PAIRS_AT_ONCE && bytes < BYTES_AT_ONCE &&
		    (err = t->ops->seek(t, key, true, &pairs[n].key, &pairs[n].value)) == 0) {
			key = pairs[n].key;
			bytes += pairs[n++].value.len;
		}
		if (key.len > STORE_KEY_MAX)
			return -EUCLEAN;
		if (n > 0)
			key = slice_copy(last, key);
		count_pairs(&seen, 0, pairs, n);
		store_release_before(t, key);
		if (atomic_load(&a->stopped))
			return -ECANCELED;
	}
	if (err != -ENOENT)
		return err;
	return digests_agree(&seen, 1) ? 0 : -EUCLEAN;
}

static void
count_pairs(void *ctx, unsigned thread, struct digest_pair *pairs, size_t n)
{
	struct audit_seen *s = (struct audit_seen *)ctx + thread;
	size_t n_left = 0;

	if (s->starts)
		watchdog_alive();
	for (size_t i = 0; i < n; i++) {
		if (pairs[i].key.len > STORE_KEY_MAX)
			s->wrong = true;
		else if (*(const uint8_t *)pairs[i].key.ptr == 0)
			count_hidden(s, pairs[i].key, pairs[i].value);
		else if (!without_tail(&pairs[i]))
			s->wrong = true;
		else
			pairs[n_left++] = pairs[i];
	}
	digest_hash_many(pairs, n_left);
	for (size_t i = 0; i < n_left; i++) {
		const struct digest_pair *p = &pairs[i];

		digest_add(&s->found[is_replicated(p->key) ? DIGEST_REPLICATED : DIGEST_OWN],
		    p->hash);
		if (is_replicated(p->key) && p->value.len > LONG_VALUE &&
		    memcmp(p->hash, (const uint8_t *)p->value.ptr + p->value.len,
			DIGEST_LEN) != 0)
			s->wrong = true;
	}
}

/* A long value has its hash behind it.  False: it is longer without being that long. */
static bool
without_tail(struct digest_pair *pair)
{
	if (!is_replicated(pair->key) || pair->value.len <= LONG_VALUE)
		return true;
	if (pair->value.len <= LONG_VALUE + DIGEST_LEN)
		return false;
	pair->value.len -= DIGEST_LEN;
	return true;
}

static void
count_hidden(struct audit_seen *s, struct slice key, struct slice value)
{
	unsigned i = 0;

	while (i < N_DIGESTS && !slice_eq(key, store_digest_keys[i]))
		i++;
	if (i == N_DIGESTS || value.len != (i == DIGEST_OWN ? 2 : 1) * DIGEST_LEN) {
		s->wrong = true;
		return;
	}
	memcpy(s->kept[i].bytes, value.ptr, DIGEST_LEN);
	if (i == DIGEST_OWN) {
		memcpy(s->behind.bytes, (const uint8_t *)value.ptr + DIGEST_LEN, DIGEST_LEN);
		s->has_own = true;
	}
}

/* A new store has no digest yet, which is one of nothing.  That of this host's own keys
 * counts if nobody has written since who doesn't know it (store_internal.h). */
static bool
digests_agree(struct audit_seen *seen, unsigned n)
{
	struct audit_seen *all = &seen[0];

	for (unsigned i = 1; i < n; i++) {
		all->wrong |= seen[i].wrong;
		for (unsigned of = 0; of < N_DIGESTS; of++) {
			digest_add(&all->found[of], seen[i].found[of].bytes);
			digest_add(&all->kept[of], seen[i].kept[of].bytes);
		}
		digest_add(&all->behind, seen[i].behind.bytes);
		all->has_own |= seen[i].has_own;
	}
	return !all->wrong && digests_equal(&all->kept[DIGEST_REPLICATED],
	    &all->found[DIGEST_REPLICATED]) &&
	    (!all->has_own || !digests_equal(&all->behind, &all->kept[DIGEST_REPLICATED]) ||
		digests_equal(&all->kept[DIGEST_OWN], &all->found[DIGEST_OWN]));
}

static bool
digests_equal(const struct digest *a, const struct digest *b)
{
	return memcmp(a->bytes, b->bytes, DIGEST_LEN) == 0;
}
