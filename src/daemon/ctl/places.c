/*
 * places.c: where the control socket listens, and who has a place at it.
 *
 * Users have places of their own, so they can't lock root out.  Nor can one of them lock
 * out the others: where all places are taken, whoever comes next gets one of those who
 * have more than he, and first one of somebody who asks for nothing.
 *
 * The socket is handed on to the next govfsd: who comes in between waits for that one's
 * answer, and never finds that nobody listens.
 */
#include "config.h"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <assert.h>
#include <errno.h>
#include <unistd.h>
#include <utlist.h>

#include "base/log.h"
#include "ctl/ctl_internal.h"

static void on_knock(uv_poll_t *, int status, int events);
static void admit_client(struct ctl *, int fd, struct principal *, bool by_mount);

/* ---- the socket ---- */

/* What a crash has left there goes. */
static int
bind_socket(const char *path)
{
	struct sockaddr_un sun = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0), err;

	assert(strlen(path) < sizeof(sun.sun_path));
	strcpy(sun.sun_path, path);
	if (fd == -1)
		return -errno;
	if ((unlink(path) == -1 && errno != ENOENT) ||
	    bind(fd, (struct sockaddr *)&sun, sizeof(sun)) == -1) {
		err = -errno;
		close(fd);
		return err;
	}
	return fd;
}

int
door_open(struct ctl *ctl, uv_loop_t *loop, int taken)
{
	struct stat st;
	int err;

	ctl->listens = taken;
	if (taken >= 0 && (lstat(ctl->path, &st) == -1 || !S_ISSOCK(st.st_mode))) {
		close(taken); /* nobody finds that one */
		taken = -1;
	}
	if (taken < 0)
		ctl->listens = bind_socket(ctl->path);
	if (ctl->listens < 0)
		return ctl->listens;
	/* Who may ask what is decided by the peer's credentials. */
	if (chmod(ctl->path, 0666) == -1 || listen(ctl->listens, LIMIT_CTL_BACKLOG) == -1) {
		err = -errno;
		close(ctl->listens);
		return err;
	}
	ctl->door.data = ctl;
	err = uv_poll_init(loop, &ctl->door, ctl->listens);
	assert(err == 0);
	door_watch(ctl);
	return 0;
}

void
door_watch(struct ctl *ctl)
{
	if (!ctl->rests && !uv_is_active((uv_handle_t *)&ctl->door))
		(void)uv_poll_start(&ctl->door, UV_READABLE, on_knock);
}

static void
on_knock(uv_poll_t *door, int status, int events)
{
	struct ctl *ctl = door->data;
	int fd = accept4(ctl->listens, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct principal peer;

	if (fd >= 0) {
		if (principal_of_peer(fd, &peer) == 0)
			admit_client(ctl, fd, &peer, false);
		else
			close(fd);
	} else if (errno == EMFILE || errno == ENFILE || errno == ENOMEM || errno == ENOBUFS) {
		log_warn("ctl: cannot accept a client: %s; will retry", strerror(errno));
		uv_poll_stop(door); /* until the next tick */
	}
}

/* ---- places ---- */

/* Those who are told of each change have others than those who ask. */
static bool
is_alike(const struct ctl_connection *a, bool privileged, bool stays)
{
	return a->peer.privileged == privileged && a->stays == stays;
}

static unsigned
count_places(const struct ctl *ctl, const struct ctl_connection *like)
{
	const struct ctl_connection *c;
	unsigned n = 0;

	LL_FOREACH (ctl->clients, c)
		n += is_alike(c, like->peer.privileged, like->stays) &&
		    c->peer.uid == like->peer.uid;
	return n;
}

/* Whose place can be had, by somebody whose user has `mine` of them; NULL: nobody's.
 * Of the user with the most: who asks for nothing, and of those who came first. */
static struct ctl_connection *
find_one(struct ctl *ctl, uid_t uid, bool privileged, bool stays, unsigned mine)
{
	struct ctl_connection *c, *best = NULL;
	unsigned most = 0, n;

	LL_FOREACH (ctl->clients, c) {
		if (!is_alike(c, privileged, stays))
			continue;
		n = count_places(ctl, c);
		/* Two who have the same would take each other's for ever. */
		if (c->calls != NULL ? n <= mine + 1 : n <= mine && c->peer.uid != uid)
			continue;
		if (best == NULL || n > most ||
		    (n == most && (c->calls == NULL || best->calls != NULL)))
			best = c;
		most = n > most ? n : most;
	}
	return best;
}

bool
place_for(struct ctl *ctl, uid_t uid, bool privileged, bool stays)
{
	unsigned max = stays ? LIMIT_CTL_FEEDS : LIMIT_CTL_CLIENTS, n = 0, mine = 0;
	struct ctl_connection *c;

	LL_FOREACH (ctl->clients, c) {
		n += is_alike(c, privileged, stays);
		mine += is_alike(c, privileged, stays) && c->peer.uid == uid;
	}
	if (n < (privileged ? max : max / 2))
		return true;
	c = find_one(ctl, uid, privileged, stays, mine);
	if (c != NULL && c->persistent)
		connection_dismiss(c, REFUSAL_try_again);
	else if (c != NULL)
		connection_close(c);
	return c != NULL;
}

/* Takes fd and the peer. */
static void
admit_client(struct ctl *ctl, int fd, struct principal *peer, bool by_mount)
{
	static const char full[] = "{\"ok\":false,\"error\":\"EAGAIN\",\"text\":\"govfsd has too "
	    "many clients; try again\",\"refusal\":\"try_again\"}\n";

	if (place_for(ctl, peer->uid, peer->privileged, false)) {
		connection_open(ctl, fd, peer, by_mount);
		return;
	}
	(void)send(fd, full, sizeof(full) - 1, MSG_DONTWAIT | MSG_NOSIGNAL);
	principal_fini(peer);
	close(fd);
}

void
ctl_adopt(struct ctl *ctl, int fd, struct principal *caller)
{
	assert(!ctl->rests); /* the mount rests first */
	admit_client(ctl, fd, caller, true);
}
