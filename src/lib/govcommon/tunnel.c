/*
 * tunnel.c: copies bytes between a socket pair and the ioctls of .gov/request.
 */
#include "config.h"

#include "govcommon/tunnel.h"

#include <sys/socket.h>

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/ioctl.h"
#include "base/text.h"
#include "base/thread.h"

/* Each direction reads only after it has written all that it read before. */
struct tunnel {
	int socket, file;
	enum { UP_READING, UP_WRITING, UP_ENDED } state; /* of the direction toward govfsd */
	struct govfs_chunk up, down;
};

bool
gov_is_tunnel(const char *control)
{
	return text_ends(slice_str(control), GOV_TUNNEL_NAME);
}

static void
consume(struct govfs_chunk *chunk, size_t n)
{
	assert(n <= chunk->len);
	chunk->len -= (uint32_t)n;
	memmove(chunk->bytes, chunk->bytes + n, chunk->len);
}

/* If govfsd stops reading, its last line must still arrive, so only this direction ends. */
static void
copy_up(struct tunnel *t)
{
	ssize_t n;

	assert(t->state != UP_ENDED);
	if (t->state == UP_READING) {
		n = recv(t->socket, t->up.bytes, sizeof(t->up.bytes), MSG_DONTWAIT);
		if (n < 0 && errno == EAGAIN)
			return;
		t->up.len = n > 0 ? (uint32_t)n : 0;
		t->state = UP_WRITING;
	}
	n = ioctl(t->file, GOVFS_IOC_SEND, &t->up);
	if (n < 0 && errno == EAGAIN)
		return;
	if (n <= 0) {
		(void)shutdown(t->socket, SHUT_RD);
		while (recv(t->socket, t->up.bytes, sizeof(t->up.bytes), MSG_DONTWAIT) > 0)
			continue;
		t->state = UP_ENDED;
		return;
	}
	consume(&t->up, (size_t)n);
	if (t->up.len == 0)
		t->state = UP_READING;
}

/* False: the connection has ended. */
static bool
copy_down(struct tunnel *t)
{
	ssize_t n;

	if (t->down.len == 0) {
		n = ioctl(t->file, GOVFS_IOC_RECEIVE, t->down.bytes);
		if (n <= 0)
			return n < 0 && errno == EAGAIN;
		t->down.len = (uint32_t)n;
	}
	n = send(t->socket, t->down.bytes, t->down.len, MSG_DONTWAIT | MSG_NOSIGNAL);
	if (n < 0)
		return errno == EAGAIN;
	consume(&t->down, (size_t)n);
	return true;
}

static void
tunnel_free(struct tunnel *t)
{
	close(t->socket);
	close(t->file);
	free(t);
}

static void *
run_tunnel(void *arg)
{
	struct tunnel *t = arg;

	for (;;) {
		struct pollfd p[] = {{.fd = t->socket}, {.fd = t->file}};

		if (t->state == UP_READING)
			p[0].events |= POLLIN;
		else if (t->state == UP_WRITING)
			p[1].events |= POLLOUT;
		if (t->down.len != 0)
			p[0].events |= POLLOUT;
		else
			p[1].events |= POLLIN;
		if (poll(p, p[1].events != 0 ? 2 : 1, -1) < 0 && errno != EINTR)
			break;
		if (p[0].revents & (POLLHUP | POLLERR))
			break;
		if (t->state != UP_ENDED)
			copy_up(t);
		if (!copy_down(t))
			break;
	}
	tunnel_free(t);
	return NULL;
}

int
gov_tunnel_open(const char *control)
{
	int fds[2], err, file = open(control, O_RDWR | O_CLOEXEC);
	struct tunnel *t;

	assert(gov_is_tunnel(control));
	if (file < 0 && errno == EROFS)
		file = open(control, O_RDONLY | O_CLOEXEC);
	if (file < 0)
		return -errno;
	t = calloc(1, sizeof(*t));
	if (t == NULL || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0) {
		err = -errno;
		free(t);
		close(file);
		return err;
	}
	t->file = file;
	t->socket = fds[0];
	err = thread_start(run_tunnel, t, NULL);
	if (err == 0)
		return fds[1];
	tunnel_free(t);
	close(fds[1]);
	return err;
}
