/*
 * tid.c: a few words of memory about each calling thread.
 *
 * The kernel retries a system call once after ESTALE.  Which of our answers
 * were retries is told by the thread, never by a time window.
 */
#include "config.h"

#include <assert.h>
#include <linux/fuse.h>
#include <stdlib.h>
#include <string.h>

#include "caller/caller.h"
#include "requests/requests.h"

/* Threads remembered; the one longest not heard of makes room.  A forgotten one
 * costs a retry. */
#define TIDS 1024

struct tid *
tid_find(struct requests *rq, pid_t tid)
{
	struct tid *t;

	HASH_FIND(hh, rq->tids, &tid, sizeof tid, t);
	return t;
}

struct tid *
tid_of(struct requests *rq, pid_t tid)
{
	struct tid *t = tid_find(rq, tid), *oldest;

	if (t != NULL && t->hh.next != NULL) {
		HASH_DEL(rq->tids, t); /* uthash keeps the order of insertion */
		HASH_ADD(hh, rq->tids, tid, sizeof t->tid, t);
	}
	if (t != NULL)
		return t;
	if (HASH_COUNT(rq->tids) >= TIDS) {
		oldest = rq->tids;
		HASH_DEL(rq->tids, oldest);
		free(oldest);
	}
	t = calloc(1, sizeof *t);
	assert(t != NULL);
	t->tid = tid;
	HASH_ADD(hh, rq->tids, tid, sizeof t->tid, t);
	return t;
}

/* Never 0. */
static uint64_t
name_mark(uint64_t dir, const char *name)
{
	unsigned hash;

	HASH_JEN(name, strlen(name), hash);
	return dir << 32 ^ (hash | 1);
}

/*
 * A retry that finds no name ends there, and the thread's next open is none.  But
 * where the kernel had the name it asks twice: is it still that, and what is it
 * now?  It may be there again by then.
 */
void
tid_looked_up(struct requests *rq, pid_t who, uint64_t dir, const char *name,
    const struct fuse_entry_param *e)
{
	struct tid *tid = tid_of(rq, who);
	uint64_t mark = name_mark(dir, name), missed = tid->missed, ino = e->ino;

	tid->missed = 0;
	tid->lookup_ino = ino;
	tid->lookup_cursor = replay_cursor(rq->replay);
	tid->lookup_reroutes = rq->n_reroutes;
	/* What the kernel refuses after a walk we aren't told: the next walk shows it. */
	if (ino == 0 || (tid->replaced_name != 0 && tid->replaced_name != mark))
		tid->replaced_ino = 0;
	else if (S_ISREG(e->attr.st_mode))
		tid->replaced_name = mark;
	if (missed != 0 && (missed != mark || ino == 0))
		tid->stale_ino = 0;
	else if (ino == 0 && tid->stale_ino != 0)
		tid->missed = mark;
}

void
tid_creates(struct requests *rq, pid_t who)
{
	struct tid *tid = tid_find(rq, who);

	if (tid != NULL)
		tid->stale_ino = tid->missed = 0;
}

/* What the kernel asks on its way to a change. */
static bool
is_on_the_way(uint32_t opcode)
{
	return opcode == FUSE_LOOKUP || opcode == FUSE_GETATTR || opcode == FUSE_READLINK ||
	    opcode == FUSE_GETXATTR;
}

void
tid_asks(struct requests *rq, pid_t who, uint32_t opcode, uint64_t ino)
{
	struct tid *tid = opcode == FUSE_INTERRUPT ? NULL : tid_find(rq, who);

	if (tid == NULL)
		return;
	/* The promise to park its next GETATTR of a node ends with any other request about
	 * that node: what follows may come under the inode's lock. */
	if (opcode != FUSE_GETATTR && tid->oneshot_ino == ino)
		tid->oneshot_ino = 0;
	if (!is_on_the_way(opcode)) {
		tid->retried_ino = tid->replaced_ino;
		tid->replaced_ino = 0;
	}
}

void
tid_told(struct requests *rq, pid_t tid, uint64_t dir, uint64_t rev)
{
	struct tid *t;

	for (pid_t who = tid; who > 0; who = who == tid ? caller_awaited_by(tid) : 0) {
		t = tid_of(rq, who);
		t->oneshot_ino = dir;
		t->oneshot_want = rev;
	}
}

void
tid_free_all(struct requests *rq)
{
	struct tid *t, *next;

	HASH_ITER (hh, rq->tids, t, next) {
		HASH_DEL(rq->tids, t);
		free(t);
	}
}
