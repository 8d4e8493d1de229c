/*
 * pages.h: LMDB's file, read without LMDB.
 *
 * LMDB believes its file.  A damaged page may hide keys from it that are there, have it
 * write over others, or end the process.  This believes nothing: of one snapshot it
 * reads each page, and each has to be what its neighbours say of it.  Pages in use and
 * free ones are together all there are, each once; keys are in order and lie where a
 * search for them goes.  What keys and values ought to be is for who asks to know: he
 * is given all of them.
 *
 * What no reader and no writer ever looks at, free pages and the rest of others, may
 * have rotted unnoticed.
 */
#ifndef STORE_PAGES_H
#define STORE_PAGES_H

#include "store/digest.h"

enum { PAGES_THREADS = 8, PAGES_WHY_BYTES = 160 };
#define PAGES_NEWEST UINT64_MAX

struct pages;

/* Called by each thread, with its number, in no order.  Keys and values are borrowed for
 * the call; of their hashes nothing is said. */
typedef void pages_pairs_fn(void *ctx, unsigned thread, struct digest_pair *, size_t n);

/*
 * txnid: of a read transaction that is open until pages_close(), while others write on.
 * To be called before two more are committed, so by the thread that writes: that late
 * it is -ESTALE.  PAGES_NEWEST: there is none, and LMDB hasn't the file open.
 *
 * -EUCLEAN: the file is damaged; pages_why() says it in a few words.  *ret is to be closed
 * even then.  fd is borrowed, and only read by pread(2): a disk that can't read is an
 * error, never a signal.
 */
int pages_open(int fd, uint64_t txnid, struct pages **ret);
void pages_close(struct pages *); /* NULL is fine */
const char *pages_why(const struct pages *); /* "": nothing is wrong */

/* Reads all, with so many threads, this one among them, and gives all pairs to take().
 * 0: the pages are sound; whether the pairs are, pages.c can't know. */
int pages_read(struct pages *, unsigned n_threads, pages_pairs_fn *take, void *ctx);
/* From any thread: that ends within a few pages, with -ECANCELED unless it has found fault. */
void pages_stop(struct pages *);

#endif
