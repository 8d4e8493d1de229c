/*
 * op_control.c: .gov/request, the control protocol for callers that have only the mount.
 *
 * Each open file is a connection.  Its ioctls copy bytes to and from a socket pair, whose other
 * end the control server treats like any client.  No request of the kernel waits here: callers
 * use poll(2), so a connection never delays a restart.
 */
#include "config.h"

#include <sys/socket.h>

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/ioctl.h"
#include "command/principal.h"
#include "mount/mount_internal.h"
#include "requests/noflush.h"

struct tunnel {
	struct handle *handle;
	int fd;				/* our end of the socket pair */
	uv_poll_t poll;			/* of fd, while a caller waits; data: this tunnel */
	struct fuse_pollhandle *waiter; /* owned; NULL: nobody is in poll(2) */
	struct tunnel *prev, *next;	/* mount->tunnels */
};

/* NULL: the connection ended with the previous daemon. */
static struct tunnel *
find_tunnel(struct mount *m, const struct handle *h)
{
	struct tunnel *t;

	DL_SEARCH_SCALAR(m->tunnels, t, handle, h);
	return t;
}

static void
wake_waiter(struct tunnel *t)
{
	(void)uv_poll_stop(&t->poll);
	if (t->waiter == NULL)
		return;
	(void)fuse_lowlevel_notify_poll(t->waiter);
	fuse_pollhandle_destroy(t->waiter);
	t->waiter = NULL;
}

static void
on_ready(uv_poll_t *poll, int status, int events)
{
	wake_waiter(poll->data);
}

static void
on_tunnel_closed(uv_handle_t *poll)
{
	struct tunnel *t = poll->data;

	close(t->fd);
	free(t);
}

static void
close_tunnel(struct mount *m, struct tunnel *t)
{
	wake_waiter(t);
	DL_DELETE(m->tunnels, t);
	uv_close((uv_handle_t *)&t->poll, on_tunnel_closed);
}

/*
 * The kernel refuses to open a file for writing on a read-only bind mount, so the open flags
 * prove that the caller may write.  Root without its capabilities is bound by modes on the
 * mount, and so it is here.
 */
static int
identify_opener(fuse_req_t req, int flags, struct principal *ret)
{
	const struct tree_user user = credentials_user(req);

	*ret = (struct principal){.uid = user.uid, .gid = user.gid};
	ret->privileged = user.privileged && caller_overrides_modes(fuse_req_ctx(req)->pid);
	ret->scope.read_only = (flags & O_ACCMODE) == O_RDONLY;
	return principal_set_groups(ret, user.groups, user.n_groups);
}

static int
open_tunnel(struct mount *m, fuse_req_t req, struct handle *h, int flags)
{
	struct principal caller;
	struct tunnel *t = calloc(1, sizeof(*t));
	int fds[2] = {-1, -1};
	int err = identify_opener(req, flags, &caller);

	assert(t != NULL && find_tunnel(m, h) == NULL);
	if (err == 0 &&
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) != 0)
		err = -errno;
	if (err != 0) {
		principal_fini(&caller);
		free(t);
		return err;
	}
	t->handle = h;
	t->fd = fds[0];
	t->poll.data = t;
	err = uv_poll_init(m->conf.loop, &t->poll, t->fd);
	assert(err == 0);
	DL_APPEND(m->tunnels, t);
	m->conf.connect(m->conf.arg, fds[1], &caller, fuse_req_ctx(req)->pid);
	return 0;
}

void
control_open(struct mount *m, fuse_req_t req, uint64_t ino, struct fuse_file_info *fi)
{
	struct account *account = account_take(m->files, req, 0, SLICE_EMPTY, ino);
	struct handle *h;
	int err;

	assert(govdir_is_request(ino));
	if (account == NULL)
		return;
	/* Whatever the flags, the handle has no draft, and write(2) fails. */
	h = handle_new(m->files, account, ino, O_RDONLY);
	fi->fh = handle_fh(h);
	fi->direct_io = 1;
	set_noflush(fi, true);
	err = m->rq->stopping ? -ENOTCONN : open_tunnel(m, req, h, fi->flags);
	if (err != 0)
		reply_errno(req, err);
	if (err != 0 || fuse_reply_open(req, fi) == -ENOENT) {
		control_release(m, h);
		handle_free(m->files, h);
	}
}

void
control_release(struct mount *m, const struct handle *h)
{
	struct tunnel *t = find_tunnel(m, h);

	if (t != NULL)
		close_tunnel(m, t);
}

static ssize_t
send_chunk(const struct tunnel *t, const struct govfs_chunk *chunk)
{
	ssize_t n;

	if (chunk->len > sizeof(chunk->bytes))
		return -EINVAL;
	if (t == NULL)
		return -EPIPE;
	if (chunk->len == 0)
		n = shutdown(t->fd, SHUT_WR);
	else
		n = send(t->fd, chunk->bytes, chunk->len, MSG_NOSIGNAL);
	return n >= 0 ? n : -errno;
}

/* The last replies of the previous daemon; see control_hand_over(). */
static size_t
take_leftover(struct mount *m, struct handle *h, uint8_t ret[GOVFS_CHUNK_BYTES])
{
	size_t n = h->text.len < GOVFS_CHUNK_BYTES ? h->text.len : GOVFS_CHUNK_BYTES;

	if (n == 0)
		return 0;
	memcpy(ret, h->text.ptr, n);
	h->text.len -= n;
	memmove(h->text.ptr, h->text.ptr + n, h->text.len);
	account_let_go(m->files, h->account, n);
	return n;
}

static ssize_t
receive_chunk(const struct tunnel *t, uint8_t ret[GOVFS_CHUNK_BYTES])
{
	ssize_t n = recv(t->fd, ret, GOVFS_CHUNK_BYTES, 0);

	return n >= 0 ? n : -errno;
}

void
control_ioctl(struct mount *m, fuse_req_t req, struct handle *h, unsigned cmd, const void *in,
    size_t in_size)
{
	const struct tunnel *t = find_tunnel(m, h);
	uint8_t bytes[GOVFS_CHUNK_BYTES];
	ssize_t n = -ENOTTY;

	assert(govdir_is_request(h->ino));
	if (cmd == GOVFS_IOC_SEND && in_size == sizeof(struct govfs_chunk))
		n = send_chunk(t, in);
	else if (cmd == GOVFS_IOC_RECEIVE && t != NULL)
		n = receive_chunk(t, bytes);
	else if (cmd == GOVFS_IOC_RECEIVE)
		n = (ssize_t)take_leftover(m, h, bytes);
	if (n < 0)
		reply_errno(req, (int)n);
	else
		fuse_reply_ioctl(req, (int)n, bytes, cmd == GOVFS_IOC_RECEIVE ? (size_t)n : 0);
}

void
control_poll(struct mount *m, fuse_req_t req, const struct handle *h, unsigned events,
    struct fuse_pollhandle *waiter)
{
	struct tunnel *t = find_tunnel(m, h);
	struct pollfd p = {.events = (short)(events & (POLLIN | POLLOUT))};

	/* During a restart, the ioctl that follows waits for the next daemon. */
	if (t == NULL || m->rests) {
		p.revents = POLLIN | POLLOUT;
	} else {
		p.fd = t->fd;
		(void)poll(&p, 1, 0);
	}
	if (t != NULL && p.revents == 0 && waiter != NULL) {
		if (t->waiter != NULL)
			fuse_pollhandle_destroy(t->waiter);
		t->waiter = waiter;
		(void)uv_poll_start(&t->poll, (events & POLLIN ? UV_READABLE : 0) |
		    (events & POLLOUT ? UV_WRITABLE : 0), on_ready);
	} else if (waiter != NULL) {
		fuse_pollhandle_destroy(waiter);
	}
	fuse_reply_poll(req, (unsigned short)p.revents);
}

/* The control server has written its last replies, and they must reach their callers. */
void
control_hand_over(struct mount *m)
{
	uint8_t bytes[GOVFS_CHUNK_BYTES];
	struct tunnel *t;
	ssize_t n;

	assert(m->rests);
	DL_FOREACH (m->tunnels, t) {
		struct handle *h = t->handle;

		assert(h->text.len == 0);
		while ((n = receive_chunk(t, bytes)) > 0)
			buf_raw(&h->text, bytes, (size_t)n);
		account_hold(m->files, h->account, h->text.len);
	}
	control_stop(m);
}

void
control_stop(struct mount *m)
{
	while (m->tunnels != NULL)
		close_tunnel(m, m->tunnels);
}
