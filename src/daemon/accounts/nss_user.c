/*
 * nss_user.c: see nss_user.h.  The thread sends its result through a socket pair, so it shares no
 * memory with the event loop, and can outlive its lookup.
 */
#include "config.h"

#include "accounts/nss_user.h"

#include <sys/socket.h>

#include <assert.h>
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/line.h"
#include "base/thread.h"

/* The ranges of Debian's policy and of systemd.  The second has dynamic users and nobody. */
enum { FIRST_PERSON_UID = 1000, FIRST_RESERVED_UID = 61184, LAST_RESERVED_UID = 65535 };
enum { PASSWD_BYTES = 16384 };

struct nss_lookup {
	uv_poll_t poll;
	uv_timer_t timeout;
	unsigned n_handles; /* of those two that are not closed yet */
	int fd;
	nss_done_fn *done;
	void *arg;
};

/* Owned by the thread. */
struct nss_job {
	int fd;
	char name[NSS_NAME_MAX + 1]; /* "": it is no valid name */
};

static atomic_uint n_nss_threads;

static bool
is_system_uid(uid_t uid)
{
	/* govfsd's own user is privileged.  The last two IDs mean "nobody" or "no change". */
	if (uid < FIRST_PERSON_UID || uid == geteuid() || uid >= UINT32_MAX - 1)
		return true;
	return uid >= FIRST_RESERVED_UID && uid <= LAST_RESERVED_UID;
}

static enum nss_result
ask_nss(const char *name, struct nss_user *ret)
{
	struct passwd entry, *found = NULL;
	int n_groups = LIMIT_ALL_GROUPS, err;
	char strings[PASSWD_BYTES];

	if (*name == '\0')
		return NSS_UNKNOWN;
	err = getpwnam_r(name, &entry, strings, sizeof(strings), &found);
	/* ENOENT is no answer either: nslcd is stopped, or rejects the name's characters. */
	if (found == NULL)
		return err == 0 ? NSS_UNKNOWN : NSS_UNAVAILABLE;
	if (is_system_uid(entry.pw_uid))
		return NSS_SYSTEM_USER;
	if (getgrouplist(entry.pw_name, entry.pw_gid, ret->groups, &n_groups) < 0)
		return NSS_TOO_MANY_GROUPS;
	ret->name[line_clean(slice_str(entry.pw_name), ret->name, NSS_NAME_MAX)] = '\0';
	ret->uid = entry.pw_uid;
	ret->gid = entry.pw_gid;
	ret->n_groups = (unsigned)n_groups;
	if (getpwuid_r(ret->uid, &entry, strings, sizeof(strings), &found) != 0)
		return NSS_UNAVAILABLE;
	if (found != NULL)
		(void)line_clean(slice_str(entry.pw_name), ret->primary_name, NSS_NAME_MAX);
	return NSS_FOUND;
}

static void
free_nss_job(struct nss_job *job)
{
	(void)close(job->fd);
	free(job);
}

static void *
run_nss_job(void *arg)
{
	struct nss_job *job = arg;
	struct nss_user user = {0};

	user.result = ask_nss(job->name, &user);
	(void)send(job->fd, &user, sizeof(user), MSG_NOSIGNAL);
	free_nss_job(job);
	assert(n_nss_threads > 0);
	n_nss_threads--;
	return NULL;
}

/* Returns the socket on which the result arrives, or -1. */
static int
start_nss_job(struct slice name)
{
	struct nss_job *job = n_nss_threads < NSS_THREADS_MAX ? calloc(1, sizeof(*job)) : NULL;
	int fds[2];

	if (job == NULL || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) != 0) {
		free(job);
		return -1;
	}
	job->fd = fds[1];
	/* A name that is cut short, for example at a NUL, could be another person's. */
	if (name.len <= NSS_NAME_MAX && line_valid(name))
		(void)slice_copy(job->name, name);
	n_nss_threads++;
	if (thread_start(run_nss_job, job, NULL) == 0)
		return fds[0];
	n_nss_threads--;
	free_nss_job(job);
	(void)close(fds[0]);
	return -1;
}

static void
on_nss_handle_closed(uv_handle_t *handle)
{
	struct nss_lookup *l = handle->data;

	assert(l->n_handles > 0);
	if (--l->n_handles > 0)
		return;
	(void)close(l->fd);
	free(l);
}

void
nss_lookup_cancel(struct nss_lookup *l)
{
	if (l == NULL)
		return;
	assert(l->n_handles == 2);
	uv_close((uv_handle_t *)&l->poll, on_nss_handle_closed);
	uv_close((uv_handle_t *)&l->timeout, on_nss_handle_closed);
}

static void
end_nss_lookup(struct nss_lookup *l)
{
	struct nss_user user;

	if (recv(l->fd, &user, sizeof(user), MSG_DONTWAIT) != (ssize_t)sizeof(user))
		user = (struct nss_user){.result = NSS_UNAVAILABLE};
	assert(user.n_groups <= LIMIT_ALL_GROUPS);
	nss_lookup_cancel(l);
	l->done(l->arg, &user);
}

static void
on_nss_result(uv_poll_t *poll, int status, int events)
{
	end_nss_lookup(poll->data);
}

static void
on_nss_timeout(uv_timer_t *timer)
{
	end_nss_lookup(timer->data);
}

struct nss_lookup *
nss_lookup_begin(uv_loop_t *loop, struct slice name, nss_done_fn *done, void *arg)
{
	struct nss_lookup *l = malloc(sizeof(*l));
	const int fd = l != NULL ? start_nss_job(name) : -1;
	int err;

	if (fd < 0) {
		free(l);
		return NULL;
	}
	*l = (struct nss_lookup){.n_handles = 2, .fd = fd, .done = done, .arg = arg};
	err = uv_poll_init(loop, &l->poll, fd);
	assert(err == 0);
	uv_timer_init(loop, &l->timeout);
	l->poll.data = l->timeout.data = l;
	(void)uv_poll_start(&l->poll, UV_READABLE, on_nss_result);
	(void)uv_timer_start(&l->timeout, on_nss_timeout, NSS_TIMEOUT_S * UINT64_C(1000), 0);
	return l;
}
