/*
 * sight.c: see sight.h.
 */
#include "config.h"

#include "ctl/sight.h"

#include <sys/socket.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "past/access.h"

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

static struct past_reader
reader_of(const struct sight *s)
{
	return (struct past_reader){.privileged = s->all, .uid = s->uid, .gid = s->gid,
	    .groups = s->groups, .n_groups = s->n_groups};
}

bool
sight_may(const struct sight *s, const struct attr *a, uint32_t bits)
{
	const struct past_reader reader = reader_of(s);

	return past_mode_grants(&reader, a, bits);
}

bool
sight_reads(const struct sight *s, struct store_txn *txn, uint64_t rev, uint64_t node)
{
	const struct past_reader reader = reader_of(s);

	return past_may_read(&reader, txn, rev, node);
}
