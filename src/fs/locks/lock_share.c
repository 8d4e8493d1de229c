/*
 * lock_share.c: one user cannot take all of the cluster's locks.
 *
 * A user who holds or awaits more locks on this host than the cluster has free gets no further
 * lock.  A leak thus leaves as many locks free as it holds, and an idle cluster still gives one
 * program half of them.  A lock counts for the user who opened its file.
 *
 * Nobody can be over that share while half of the locks are free, so nothing is counted until
 * then.  The counts are derived from the tree, and the next govfsd derives them again.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/reason.h"
#include "locks/locks_internal.h"
#include "tree/tree.h"

/* One user's locks on this host. */
struct lock_user {
	uint32_t uid;
	uint64_t n_locks;
	UT_hash_handle hh;
};

/* The user of each lock that this host has on one file. */
struct locked_file {
	uint64_t node;
	unsigned n_locks;
	UT_hash_handle hh;
	struct lock_user *users[];
};

static struct lock_user *
find_lock_user(struct locks *ls, uint32_t uid)
{
	struct lock_user *user;

	HASH_FIND(hh, ls->lock_users, &uid, sizeof(uid), user);
	if (user != NULL)
		return user;
	user = calloc(1, sizeof(*user));
	assert(user != NULL);
	user->uid = uid;
	HASH_ADD(hh, ls->lock_users, uid, sizeof(uid), user);
	return user;
}

static void
uncount_file(struct locks *ls, struct locked_file *file)
{
	for (unsigned i = 0; i < file->n_locks; i++) {
		assert(file->users[i]->n_locks > 0);
		file->users[i]->n_locks--;
	}
	HASH_DEL(ls->locked_files, file);
	free(file);
}

static void
recount_file(struct locks *ls, struct store_txn *t, uint64_t node)
{
	struct lock_user *users[LIMIT_NODE_LOCKS];
	struct locked_file *file;
	struct tree_lock l = {0};
	unsigned n = 0;

	HASH_FIND(hh, ls->locked_files, &node, sizeof(node), file);
	if (file != NULL)
		uncount_file(ls, file);
	while (n < LIMIT_NODE_LOCKS && tree_lock_next(t, node, l.ordinal, &l)) {
		const struct handle *h = l.session != session_id(ls->rq->session) ? NULL :
		    handle_get(ls->files, &(const struct fuse_file_info){.fh = l.handle});

		if (h == NULL)
			continue;
		users[n] = find_lock_user(ls, account_uid(h->account));
		users[n++]->n_locks++;
	}
	if (n == 0)
		return;
	file = malloc(sizeof(*file) + n * sizeof(struct lock_user *));
	assert(file != NULL);
	*file = (struct locked_file){.node = node, .n_locks = n};
	memcpy(file->users, users, n * sizeof(struct lock_user *));
	HASH_ADD(hh, ls->locked_files, node, sizeof(node), file);
}

void
lock_share_forget(struct locks *ls)
{
	struct lock_user *user = ls->lock_users, *next;

	while (ls->locked_files != NULL)
		uncount_file(ls, ls->locked_files); /* NOLINT(clang-analyzer-unix.Malloc) */
	HASH_CLEAR(hh, ls->lock_users);
	for (; user != NULL; user = next) {
		assert(user->n_locks == 0);
		next = user->hh.next;
		free(user);
	}
	ls->counts_locks = false;
}

void
lock_share_applied(struct locks *ls, const struct outcome *outcome)
{
	struct tree_locks all;
	struct store_txn *t;

	if (!ls->counts_locks)
		return;
	t = requests_view(ls->rq);
	for (unsigned i = 0; i < outcome->n_changes; i++) {
		if (outcome->changes[i].kind == CHANGE_LOCKS)
			recount_file(ls, t, outcome->changes[i].node);
	}
	tree_locks_get(t, &all);
	store_abort(t);
	/* Well below half, because each new start reads all locks. */
	if (all.n < LIMIT_LOCKS / 4)
		lock_share_forget(ls);
}

bool
lock_share_refuses(struct locks *ls, const struct handle *h)
{
	struct store_txn *t = requests_view(ls->rq);
	const struct lock_user *user;
	struct tree_locks all;
	uint64_t n_free;

	tree_locks_get(t, &all);
	n_free = all.n < LIMIT_LOCKS ? LIMIT_LOCKS - all.n : 0;
	if (all.n > n_free && !ls->counts_locks) {
		assert(ls->locked_files == NULL);
		for (uint64_t node = 0; tree_lock_node_next(t, node, &node);)
			recount_file(ls, t, node);
		ls->counts_locks = true;
	}
	store_abort(t);
	if (!ls->counts_locks)
		return false;
	user = find_lock_user(ls, account_uid(h->account));
	if (user->n_locks <= n_free)
		return false;
	reason_note(0, SLICE_EMPTY, h->ino, -ENOLCK, "uid %u has %" PRIu64 " locks on this host, "
	    "and the cluster has only %" PRIu64 " left; release some, or find the program that "
	    "leaks them in .gov/locks", user->uid, user->n_locks, n_free);
	return true;
}
