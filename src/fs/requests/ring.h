/*
 * ring.h: many short answers to the kernel, by one system call.
 *
 * /dev/fuse takes one answer a write(2).  Each wakes a program, which often gets this very
 * processor when the call returns.  By io_uring(7) it returns when all are written.  Where
 * there is none, as in most containers, they are written one by one.
 */
#ifndef REQUESTS_RING_H
#define REQUESTS_RING_H

#include <sys/uio.h>

struct ring;

/* fd: borrowed; it doesn't block, and refuses an answer that it has had. */
struct ring *ring_new(int fd);
void ring_free(struct ring *); /* NULL is fine */
/* Copies an answer of LIMIT_REPLY_BYTES at most, and returns its length.  Where
 * LIMIT_TURN_REPLIES wait already, those are written first. */
size_t ring_add(struct ring *, const struct iovec *, int n);
void ring_write(struct ring *); /* all of them; nobody hears of a caller who is gone */

#endif
