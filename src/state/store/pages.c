/*
 * pages.c: where a snapshot begins, and the threads that read it.
 */
#include "config.h"

#include "store/pages.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/thread.h"
#include "store/pages_internal.h"

struct reader_thread {
	struct pages *pages;
	unsigned number;
	pthread_t thread;
};

static int open_newest(struct pages *);
static int read_meta(struct pages *, unsigned which, struct page_meta *ret);
static bool meta_follows(const struct page_meta *, const struct page_meta *);
static int read_tree(struct pages *, const struct page_tree *, unsigned n_threads);
static void *read_part(void *);

int
pages_open(int fd, uint64_t txnid, struct pages **ret)
{
	struct pages *p = calloc(1, sizeof(*p));
	uint64_t n;
	int err;

	*ret = p;
	if (p == NULL)
		return -ENOMEM;
	p->fd = fd;
	/* What LMDB takes on this machine: another one's file is as good as none. */
	p->page_bytes = (size_t)sysconf(_SC_PAGESIZE);
	if (p->page_bytes > PAGE_BYTES_MAX)
		p->page_bytes = PAGE_BYTES_MAX;
	if (txnid == PAGES_NEWEST) {
		err = open_newest(p);
	} else {
		err = read_meta(p, txnid & 1, &p->meta);
		if (err == 0 && p->meta.txnid != txnid)
			return -ESTALE;
	}
	if (err != 0)
		return err;
	n = p->meta.last + 1;
	if (n < 2 || n > p->meta.map_bytes / p->page_bytes)
		return pages_wrong(p, -EUCLEAN, p->meta.txnid & 1,
		    "invalid page count");
	/* All of it is needed, in an order that no disk likes. */
	(void)posix_fadvise(fd, 0, (off_t)(n * p->page_bytes), POSIX_FADV_WILLNEED);
	p->seen = calloc(n / 64 + 1, sizeof(*p->seen));
	return p->seen != NULL ? 0 : -ENOMEM;
}

void
pages_close(struct pages *p)
{
	if (p == NULL)
		return;
	free(p->seen);
	free(p);
}

const char *
pages_why(const struct pages *p)
{
	return p == NULL ? "out of memory" : p->why;
}

int
pages_read(struct pages *p, unsigned n_threads, pages_pairs_fn *take, void *ctx)
{
	int err;

	p->take = take;
	p->ctx = ctx;
	err = read_tree(p, &p->meta.free, 1);
	if (err == 0)
		err = read_tree(p, &p->meta.keys, n_threads);
	if (err == 0 && atomic_load(&p->n_seen) != p->meta.last - 1)
		err = pages_wrong(p, -EUCLEAN, p->meta.txnid & 1,
		    "some database pages are neither used nor free");
	return err;
}

void
pages_stop(struct pages *p)
{
	(void)pages_wrong(p, -ECANCELED, 0, "verification was canceled");
}

/* ---- where it begins ---- */

/* LMDB reads both, and takes the newer one. */
static int
open_newest(struct pages *p)
{
	struct page_meta metas[2];
	int err;

	err = read_meta(p, 0, &metas[0]);
	if (err == 0)
		err = read_meta(p, 1, &metas[1]);
	if (err != 0)
		return err;
	if (!meta_follows(&metas[0], &metas[1]) && !meta_follows(&metas[1], &metas[0]))
		return pages_wrong(p, -EUCLEAN, 1,
		    "the database's two meta pages are not from consecutive transactions");
	p->meta = metas[metas[0].txnid < metas[1].txnid];
	return 0;
}

/* A new file has two of 0. */
static bool
meta_follows(const struct page_meta *a, const struct page_meta *b)
{
	return b->txnid == a->txnid + 1 || (a->txnid == 0 && b->txnid == 0);
}

static int
read_meta(struct pages *p, unsigned which, struct page_meta *ret)
{
	uint8_t bytes[sizeof(struct page_head) + sizeof(*ret)];
	struct page_head head;
	int err;

	err = pages_get(p, which, bytes, sizeof(bytes));
	if (err != 0)
		return err;
	memcpy(&head, bytes, sizeof(head));
	memcpy(ret, bytes + sizeof(head), sizeof(*ret));
	if (head.number != which || head.kind != PAGE_META || ret->magic != PAGES_MAGIC ||
	    ret->version != PAGES_VERSION || ret->free.page_bytes != p->page_bytes ||
	    ret->free.flags != TREE_NUMBERS || ret->keys.flags != 0 ||
	    (ret->txnid != 0 && (ret->txnid & 1) != which))
		return pages_wrong(p, -EUCLEAN, which, "invalid meta page");
	return 0;
}

int
pages_get(struct pages *p, uint64_t page, void *to, size_t len)
{
	int err = full_pread(p->fd, to, len, page * p->page_bytes);

	return err == 0 ? 0 : pages_wrong(p, err, page, err == -EUCLEAN ?
	    "the page is beyond the end of the database file" : strerror(-err));
}

/* The first word counts: what others find may come of it. */
int
pages_wrong(struct pages *p, int err, uint64_t page, const char *what)
{
	int none = 0;

	if (atomic_compare_exchange_strong(&p->error, &none, err))
		snprintf(p->why, sizeof(p->why), "page %" PRIu64 ": %s", page, what);
	return err;
}

/* ---- threads ---- */

/* Where there are fewer threads than asked for, those have more to do. */
static int
read_tree(struct pages *p, const struct page_tree *tree, unsigned n_threads)
{
	struct reader_thread threads[PAGES_THREADS];
	unsigned n = 1;

	assert(n_threads >= 1 && n_threads <= PAGES_THREADS);
	atomic_store(&p->next, 0);
	atomic_store(&p->n_branches, 0);
	atomic_store(&p->n_leaves, 0);
	atomic_store(&p->n_long, 0);
	atomic_store(&p->n_pairs, 0);
	for (; n < n_threads; n++) {
		threads[n] = (struct reader_thread){.pages = p, .number = n};
		if (thread_start(read_part, &threads[n], &threads[n].thread) != 0)
			break;
	}
	(void)pages_walk(p, tree, 0);
	while (--n > 0)
		(void)pthread_join(threads[n].thread, NULL);
	if (atomic_load(&p->n_branches) != tree->n_branches ||
	    atomic_load(&p->n_leaves) != tree->n_leaves ||
	    atomic_load(&p->n_long) != tree->n_long ||
	    atomic_load(&p->n_pairs) != tree->n_pairs)
		(void)pages_wrong(p, -EUCLEAN, p->meta.txnid & 1,
		    "the database's B-tree page or entry counts do not match the meta page");
	return atomic_load(&p->error);
}

static void *
read_part(void *arg)
{
	struct reader_thread *t = arg;

	(void)pages_walk(t->pages, &t->pages->meta.keys, t->number);
	return NULL;
}
