/*
 * reload_mount.c: tells a reloader that the mount has been replaced.
 *
 * A service that reloaded while there was no mount has found no files, whatever it had before.  A
 * restart of govfsd that keeps the mount is harmless, so a lost connection is not the sign.
 *
 * While the old file system exists, a new one has another device number.  When it ends, and its
 * number can be reused, inotify raises IN_UNMOUNT.  An open descriptor would keep the mount busy.
 */
#include "config.h"

#include <sys/inotify.h>
#include <sys/sysmacros.h>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "govservices/reload.h"

/* Does not wait for govfsd. */
static dev_t
mount_device(const char *mount)
{
	struct statx st;

	return statx(AT_FDCWD, mount, AT_STATX_DONT_SYNC, 0, &st) == 0 ?
	    makedev(st.stx_dev_major, st.stx_dev_minor) : 0;
}

void
reload_mount_watch(struct reloader *r)
{
	struct reload_mount *m = &r->mount;

	reload_mount_close(r);
	if (r->place.mount == NULL)
		return;
	m->n_breaks = r->link.n_breaks;
	m->device = mount_device(r->place.mount);
	m->inotify_fd = inotify_init1(IN_CLOEXEC);
	if (inotify_add_watch(m->inotify_fd, r->place.mount, IN_UNMOUNT) < 0)
		reload_mount_close(r);
}

bool
reload_mount_is_replaced(const struct reloader *r)
{
	const struct reload_mount *m = &r->mount;
	struct pollfd unmounted = {.fd = m->inotify_fd, .events = POLLIN};

	if (r->place.mount == NULL)
		return false;
	if (mount_device(r->place.mount) != m->device)
		return true;
	/* The user may have run out of inotify instances. */
	return m->inotify_fd >= 0 ? poll(&unmounted, 1, 0) == 1 : m->n_breaks != r->link.n_breaks;
}

void
reload_mount_close(struct reloader *r)
{
	if (r->mount.inotify_fd >= 0)
		close(r->mount.inotify_fd);
	r->mount.inotify_fd = -1;
}
