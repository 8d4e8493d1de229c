/*
 * retake.c: a new session takes the locks of WAL and LMDB databases again (L4).
 *
 * A database never repeats the locks that it took at its open, and cannot be told of their loss.
 * Its only user (shared_memory.c) can have the whole file, so no ranges are remembered.
 *
 * The request is an ordinary one.  By its answer this host has applied every earlier grant, so the
 * lock is kept only if the fence has seen none to another.  Until then, the fence refuses the
 * database's commits.
 */
#include "config.h"

#include <errno.h>

#include "fence/databases.h"
#include "fence/fence.h"
#include "locks/locks_internal.h"
#include "tree/tree.h"

static bool
is_temporary(int err)
{
	return err == -EROFS || err == -EAGAIN || err == -ETIMEDOUT || err == -EIO;
}

static void
finish_retake(struct submission *p, const struct outcome *outcome)
{
	struct locks *ls = p->arg;
	struct fence *fence = ls->rq->fence;
	struct handle *h = p->handle;
	const struct command *c = &p->ereq.command;
	const int err = outcome->err;
	const bool is_granted = err == 0 && c->stamp.session == session_id(ls->rq->session) &&
	    !session_lost(ls->rq->session);

	h->n_locking--;
	if (is_granted && h->lock_session != HANDLE_BROKEN &&
	    fence_is_unclaimed(fence, c->node, c->lock.handle)) {
		h->lock_session = c->stamp.session;
		fence_retaken(fence, c->node, c->lock.handle);
		retake_database_locks(ls); /* a WAL index follows its database */
	} else if (is_granted || err == -ETIMEDOUT) {
		lock_give_back(&(const struct lock_wait){.locks = ls, .node = c->node,
		    .session = c->stamp.session, .seq = c->stamp.seq});
	} else if (err != 0 && !is_temporary(err)) {
		fence_broken(fence, c->node, c->lock.handle);
	}
	handle_idle(ls->files, h);
	submission_free(p);
}

/* The handle works again as a whole, so nobody may count on another lock through it. */
static bool
has_only_ranges_of(const struct handle *h, uint64_t owner)
{
	const struct holder *first = h->holders;

	return !h->has_flock && first != NULL && first->next == NULL && first->owner == owner;
}

static bool
can_resume(struct locks *ls, const struct handle *h, uint64_t owner)
{
	if (!handle_lost(ls->files, h) || h->lock_session == HANDLE_BROKEN || h->n_locking > 0)
		return false;
	return has_only_ranges_of(h, owner) && !handle_has_uncommitted_writes(h);
}

/* With gov.lock_delay, the lost lock itself is in the way for a while. */
static bool
is_free_database(struct locks *ls, const struct handle *h, const struct fence_lock *l)
{
	const struct tree_lock wanted = {.session = session_id(ls->rq->session), .owner = l->owner,
	    .end = UINT64_MAX, .exclusive = true};
	const bool has_memory = shm_is_kept_for(ls->files, h);
	struct store_txn *t = requests_view(ls->rq);
	const bool is_free = (has_memory || database_is_in_wal_mode(t, l->node)) &&
	    !tree_lock_conflict(t, &wanted, l->node, &(struct tree_lock){0});

	store_abort(t);
	return is_free;
}

static void
retake(void *locks, const struct fence_lock *l)
{
	struct locks *ls = locks;
	struct handle *h = handle_get(ls->files, &(const struct fuse_file_info){.fh = l->handle});
	struct submission *p;

	if (h == NULL || !can_resume(ls, h, l->owner) || !is_free_database(ls, h, l))
		return;
	if (h->holders->process > 0 && !caller_alive(h->holders->process))
		return; /* a child has inherited the descriptor, but not the lock */
	if (lock_is_cancelling(ls, l->node) || !fence_may_retake(ls->rq->fence, l))
		return;
	p = submission_new(ls->rq, ls, NULL, COMMAND_lock, finish_retake);
	p->handle = h;
	caller_comm(l->locker, p->name);
	p->ereq.only_session = session_id(ls->rq->session);
	p->ereq.command.name = slice_str(p->name);
	p->ereq.command.node = l->node;
	p->ereq.command.flags = LOCK_EXCLUSIVE;
	p->ereq.command.lock = (struct lock_spec){.owner = l->owner, .handle = l->handle,
	    .end = UINT64_MAX, .pid = (uint32_t)l->locker};
	h->n_locking++;
	submission_send(p, &h->cred);
}

void
retake_database_locks(struct locks *ls)
{
	if (!ls->is_draining && !ls->rq->stopping && requests_writable(ls->rq))
		fence_each_unclaimed(ls->rq->fence, retake, ls);
}
