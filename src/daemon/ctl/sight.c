/*
 * sight.c: see sight.h.
 */
#include "config.h"

#include "ctl/sight.h"

#include <sys/socket.h>
#include <sys/stat.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "past/past.h"
#include "tree/tree.h"

static int
find_peer_groups(int fd, struct sight *s)
{
	socklen_t len = 0;

	if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, NULL, &len) == 0)
		return 0;
	if (errno != ERANGE)
		return -errno;
	s->groups = malloc(len);
	if (s->groups == NULL)
		return -ENOMEM;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, s->groups, &len) == -1)
		return -errno;
	s->n_groups = len / sizeof(*s->groups);
	return 0;
}

int
sight_of_peer(int fd, struct sight *ret)
{
	struct ucred cred;
	socklen_t len = sizeof(cred);
	int err;

	*ret = (struct sight){0};
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == -1)
		return -errno;
	ret->uid = cred.uid;
	ret->gid = cred.gid;
	ret->all = cred.uid == 0 || cred.uid == geteuid();
	err = ret->all ? 0 : find_peer_groups(fd, ret);
	if (err != 0)
		sight_fini(ret);
	return err;
}

void
sight_fini(struct sight *s)
{
	free(s->groups);
	s->groups = NULL;
	s->n_groups = 0;
}

bool
sight_may(const struct sight *s, const struct attr *a, uint32_t bits)
{
	bool in_group = a->gid == s->gid;

	for (unsigned i = 0; i < s->n_groups && !in_group; i++)
		in_group = a->gid == s->groups[i];
	return ((a->uid == s->uid ? a->mode >> 6 : in_group ? a->mode >> 3 : a->mode) &
	    bits) == bits;
}

/* The node itself, and all directories above it, as the transaction shows them. */
static bool
is_way_open(const struct sight *s, struct store_txn *txn, uint64_t node, uint32_t bits)
{
	struct slice name;
	struct attr a;

	for (unsigned i = 0; i <= LIMIT_DEPTH; i++) {
		if (!tree_node_get(txn, node, &a) || !sight_may(s, &a, bits))
			return false;
		if (node == TREE_ROOT)
			return true;
		if (!tree_backlink_next(txn, node, 0, SLICE_EMPTY, &node, &name))
			return false;
		bits = S_IXOTH;
	}
	return false;
}

/* The first one on its way up which is still there. */
static uint64_t
still_there(struct store_txn *txn, uint64_t rev, uint64_t node)
{
	struct slice name;
	struct attr a;

	for (unsigned i = 0; i <= LIMIT_DEPTH; i++) {
		past_look(txn, 0);
		if (tree_node_get(txn, node, &a))
			return node;
		past_look(txn, rev);
		if (!tree_backlink_next(txn, node, 0, SLICE_EMPTY, &node, &name))
			break;
	}
	past_look(txn, 0);
	return TREE_ROOT;
}

bool
sight_reads(const struct sight *s, struct store_txn *txn, uint64_t rev, uint64_t node)
{
	uint32_t bits = S_IROTH;
	uint64_t now;
	struct attr a;
	bool ret;

	if (s->all)
		return true;
	past_look(txn, rev);
	if (tree_node_get(txn, node, &a) && S_ISDIR(a.mode))
		bits |= S_IXOTH;
	ret = is_way_open(s, txn, node, bits);
	if (ret) {
		now = still_there(txn, rev, node);
		ret = is_way_open(s, txn, now, now == node ? bits : S_IXOTH);
	}
	past_look(txn, 0);
	return ret;
}
