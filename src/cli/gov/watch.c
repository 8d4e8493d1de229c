/*
 * watch.c: what is known of watched directories, and how it changes.
 */
#include "config.h"

#include "gov/watch.h"

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "gov/gov.h"

/* One watch of the kernel's: of an inode, whatever paths lead to it. */
struct watched {
	UT_hash_handle hh;
	int wd;
	struct watch_node *nodes; /* by twin */
};

static void	list_dir(struct watcher *, struct watch_node *, bool tell);
static void	found_name(struct watcher *, struct watch_node *, const char *, bool is_dir,
		    bool tell);
static int64_t	ctime_ns(const char *);
static bool	is_changed(const struct watch_node *, const char *path);
static void	tell_gone(struct watcher *, struct watch_node *);
static bool	is_path_told(struct watcher *, const struct watch_node *, unsigned i);
static void	on_name_event(struct watcher *, struct watch_node *,
		    const struct inotify_event *);
static void	on_created(struct watcher *, struct watch_node *, struct watch_node *,
		    const struct inotify_event *);
static void	on_left(struct watcher *, struct watch_node *, struct watch_node *,
		    const struct inotify_event *);
static void	on_arrived(struct watcher *, struct watch_node *, struct watch_node *,
		    const struct inotify_event *);

/* ---- nodes ---- */

static void
attach_node(struct watch_node *parent, struct watch_node *n, const char *name)
{
	free(n->name);
	n->name = strdup(name);
	if (n->name == NULL)
		exit(gov_fail("out of memory"));
	n->parent = parent;
	if (parent != NULL)
		HASH_ADD_KEYPTR(hh, parent->names, n->name, strlen(n->name), n);
}

static void
detach_node(struct watch_node *n)
{
	if (n->parent != NULL)
		HASH_DEL(n->parent->names, n);
	n->parent = NULL;
}

struct watch_node *
watch_add(struct watch_node *parent, const char *name, bool is_dir)
{
	struct watch_node *n = calloc(1, sizeof(*n));

	if (n == NULL)
		exit(gov_fail("out of memory"));
	n->wd = -1;
	n->is_dir = is_dir;
	attach_node(parent, n, name);
	return n;
}

static struct watch_node *
find_known(const struct watch_node *dir, const char *name)
{
	struct watch_node *n;

	HASH_FIND_STR(dir->names, name, n);
	return n;
}

/* What does not fit is cut off: no call takes such a path. */
static size_t
put_node_path(const struct watch_node *n, char *path, size_t size)
{
	size_t len = n->parent != NULL ? put_node_path(n->parent, path, size) : 0;

	if (len > 0 && len < size - 1 && path[len - 1] != '/')
		path[len++] = '/';
	len += snprintf(path + len, size - len, "%s", n->name);
	return len < size ? len : size - 1;
}

const char *
watch_path(struct watcher *w, const struct watch_node *n, const char *name)
{
	const struct watch_node last = { .parent = (struct watch_node *)(uintptr_t)n,
		.name = (char *)(uintptr_t)name };

	put_node_path(name != NULL ? &last : n, w->path, sizeof(w->path));
	return w->path;
}

/* ---- watches ---- */

static struct watched *
watched_find(const struct watcher *w, int wd)
{
	struct watched *at;

	HASH_FIND_INT(w->watched, &wd, at);
	return at;
}

int
watch_inode(struct watcher *w, const char *path, uint32_t mask)
{
	int wd = inotify_add_watch(w->fd, path, mask | IN_MASK_ADD);

	if (wd >= 0)
		return wd;
	if (errno != ENOSPC)
		return -errno;
	if (!w->full)
		gov_fail("%s: the inotify watch limit was reached; raise "
		    "fs.inotify.max_user_watches", path);
	w->full = true;
	return -ENOSPC;
}

void
watch_release(struct watcher *w, int wd)
{
	if (wd < 0 || watched_find(w, wd) != NULL)
		return;
	for (unsigned i = 0; i < w->n_operands; i++)
		if (operand_needs(&w->operands[i], wd))
			return;
	inotify_rm_watch(w->fd, wd);
}

/* The node has that watch from now on; -1: none. */
static void
set_wd(struct watcher *w, struct watch_node *n, int wd)
{
	struct watched *at = watched_find(w, n->wd);
	int old = n->wd;

	if (at != NULL) {
		LL_DELETE2(at->nodes, n, twin);
		if (at->nodes == NULL) {
			HASH_DEL(w->watched, at);
			free(at);
		}
	}
	n->wd = wd;
	watch_release(w, old);
	if (wd < 0)
		return;
	at = watched_find(w, wd);
	if (at == NULL) {
		at = calloc(1, sizeof(*at));
		if (at == NULL)
			exit(gov_fail("out of memory"));
		at->wd = wd;
		HASH_ADD_INT(w->watched, wd, at);
	}
	LL_APPEND2(at->nodes, n, twin);
}

bool
watch_look(struct watcher *w, struct watch_node *n)
{
	uint32_t mask = WATCH_ALL | (n->is_dir ? IN_ONLYDIR : 0) |
	    (n->parent != NULL ? IN_DONT_FOLLOW : 0);
	int wd = watch_inode(w, watch_path(w, n, NULL), mask);

	/* What has left already is followed by its own watch. */
	if (wd < 0 || wd == n->wd)
		return false;
	set_wd(w, n, wd);
	return true;
}

void
watch_drop(struct watcher *w, struct watch_node *n)
{
	struct watch_node *below, *next;

	HASH_ITER(hh, n->names, below, next)
		watch_drop(w, below);
	detach_node(n);
	set_wd(w, n, -1);
	free(n->name);
	free(n);
}

/* ---- looking ---- */

/*
 * Watched first, listed then: what is made in between is found, and its event
 * comes as well.
 */
void
watch_enter(struct watcher *w, struct watch_node *dir, bool tell)
{
	struct watch_node *n, *next;

	watch_look(w, dir);
	list_dir(w, dir, tell);
	HASH_ITER(hh, dir->names, n, next)
		if (n->is_dir)
			watch_enter(w, n, tell);
}

static void
list_dir(struct watcher *w, struct watch_node *dir, bool tell)
{
	uint64_t round = ++w->round;
	struct watch_node *n, *next;
	struct dirent *d;
	struct stat st;
	bool is_dir, is_whole;
	DIR *stream = opendir(watch_path(w, dir, NULL));

	if (stream == NULL)
		return; /* it is gone, and its own event tells that */
	while (errno = 0, (d = readdir(stream)) != NULL) {
		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		is_dir = d->d_type == DT_DIR;
		if (d->d_type == DT_UNKNOWN &&
		    lstat(watch_path(w, dir, d->d_name), &st) == 0)
			is_dir = S_ISDIR(st.st_mode);
		found_name(w, dir, d->d_name, is_dir, tell);
	}
	is_whole = errno == 0; /* its daemon may have died meanwhile */
	closedir(stream);
	HASH_ITER(hh, dir->names, n, next)
		if (is_whole && n->round < round)
			tell_gone(w, n);
}

static void
found_name(struct watcher *w, struct watch_node *dir, const char *name, bool is_dir,
    bool tell)
{
	struct watch_node *n = find_known(dir, name);

	if (n != NULL && n->is_dir != is_dir) {
		tell_gone(w, n);
		n = NULL;
	}
	if (n == NULL) {
		n = watch_add(dir, name, is_dir);
		n->early = tell;
		n->ctime_ns = ctime_ns(watch_path(w, n, NULL));
		if (tell)
			n->rev = watch_tell(w, IN_CREATE |
			    (is_dir ? IN_ISDIR : 0), w->path);
	} else if (!is_dir && is_changed(n, watch_path(w, n, NULL))) {
		n->rev = watch_tell(w, IN_CLOSE_WRITE, w->path);
	}
	n->round = w->round;
}

/* 0: it is gone. */
static int64_t
ctime_ns(const char *path)
{
	struct stat st;

	if (lstat(path, &st) == -1)
		return 0;
	return st.st_ctim.tv_sec * INT64_C(1000000000) + st.st_ctim.tv_nsec;
}

/* By its time also when it was only refreshed: that is told in vain, once. */
static bool
is_changed(const struct watch_node *n, const char *path)
{
	uint64_t rev;

	if (n->rev == 0)
		return ctime_ns(path) != n->ctime_ns;
	return gov_file_rev(path, &rev) == 0 && rev != n->rev;
}

/* All that is known to be in a directory, which nobody has heard of yet. */
static void
tell_names(struct watcher *w, struct watch_node *dir)
{
	struct watch_node *n, *next;

	HASH_ITER(hh, dir->names, n, next) {
		n->early = true;
		watch_tell(w, IN_CREATE | (n->is_dir ? IN_ISDIR : 0),
		    watch_path(w, n, NULL));
		tell_names(w, n);
	}
}

static void
tell_empty(struct watcher *w, struct watch_node *dir)
{
	struct watch_node *n, *next;

	HASH_ITER(hh, dir->names, n, next)
		tell_gone(w, n);
}

static void
tell_gone(struct watcher *w, struct watch_node *n)
{
	tell_empty(w, n);
	watch_tell(w, IN_DELETE | (n->is_dir ? IN_ISDIR : 0),
	    watch_path(w, n, NULL));
	watch_drop(w, n);
}

/* ---- events ---- */

/* The i-th node with that watch; NULL: there are less. */
static struct watch_node *
twin_node(const struct watcher *w, int wd, unsigned i)
{
	const struct watched *at = watched_find(w, wd);
	struct watch_node *n = at != NULL ? at->nodes : NULL;

	while (n != NULL && i-- > 0)
		n = n->twin;
	return n;
}

static bool
is_node_below(const struct watch_node *n, const struct watch_node *dir)
{
	while (n != NULL && n != dir)
		n = n->parent;
	return n != NULL;
}

void
watch_event(struct watcher *w, const struct inotify_event *ev)
{
	struct watch_node *n;

	if (ev->mask & IN_IGNORED) {
		while ((n = twin_node(w, ev->wd, 0)) != NULL)
			set_wd(w, n, -1);
		return;
	}
	if (w->moving != NULL &&
	    (!(ev->mask & IN_MOVED_TO) || ev->cookie != w->cookie))
		watch_moved_away(w);
	/* By number: what one hears may be the end of another. */
	for (unsigned i = 0; (n = twin_node(w, ev->wd, i)) != NULL; i++) {
		/* It has been found where it comes later, below what moves now. */
		if (w->moving != NULL && is_node_below(n, w->moving))
			continue;
		w->mute = is_path_told(w, n, i);
		if (ev->len > 0)
			on_name_event(w, n, ev);
		else if (n->parent == NULL)
			operand_self(w, n, ev->mask);
		else if (!(ev->mask & IN_UNMOUNT))
			watch_tell(w, ev->mask, watch_path(w, n, ""));
	}
	w->mute = false;
}

/* Has one of the i nodes before it the same path?  One operand may be below
 * another. */
static bool
is_path_told(struct watcher *w, const struct watch_node *n, unsigned i)
{
	char *path = i > 0 ? strdup(watch_path(w, n, NULL)) : NULL;
	bool ret = false;

	while (path != NULL && !ret && i-- > 0)
		ret = strcmp(watch_path(w, twin_node(w, n->wd, i), NULL), path) == 0;
	free(path);
	return ret;
}

static void
on_name_event(struct watcher *w, struct watch_node *dir, const struct inotify_event *ev)
{
	struct watch_node *n = find_known(dir, ev->name);
	uint64_t rev;

	if ((ev->mask & IN_CREATE) && n != NULL && n->early) {
		n->early = false; /* old news */
		return;
	}
	/* Of a file that had this name, and was still open. */
	if (n != NULL && n->is_dir && !(ev->mask & IN_ISDIR) &&
	    (ev->mask & (IN_MODIFY | IN_ATTRIB | IN_CLOSE_WRITE)))
		return;
	rev = watch_tell(w, ev->mask, watch_path(w, dir, ev->name));
	if (ev->mask & IN_CREATE)
		on_created(w, dir, n, ev);
	else if (ev->mask & IN_MOVED_TO)
		on_arrived(w, dir, n, ev);
	else if (ev->mask & IN_MOVED_FROM)
		on_left(w, dir, n, ev);
	else if (n != NULL && (ev->mask & IN_DELETE))
		watch_drop(w, n);
	n = find_known(dir, ev->name);
	if (n != NULL && rev != 0)
		n->rev = rev;
}

/* n: it has been found already, and nobody was told. */
static void
on_created(struct watcher *w, struct watch_node *dir, struct watch_node *n,
    const struct inotify_event *ev)
{
	if (n != NULL) {
		tell_names(w, n);
		return;
	}
	n = watch_add(dir, ev->name, ev->mask & IN_ISDIR);
	if (n->is_dir)
		watch_enter(w, n, true);
}

/*
 * The next event tells where a directory has arrived, if that is watched.  (An event
 * of somebody else's may come between the two.  Then it is told anew, with all that
 * is in it.)
 */
static void
on_left(struct watcher *w, struct watch_node *dir, struct watch_node *n,
    const struct inotify_event *ev)
{
	struct stat st;

	watch_moved_away(w); /* a twin's */
	if (lstat(watch_path(w, dir, ev->name), &st) == 0) {
		/* Of two that change places each leaves after the other has come. */
		if (n != NULL)
			watch_drop(w, n);
		found_name(w, dir, ev->name, S_ISDIR(st.st_mode), true);
		if (S_ISDIR(st.st_mode))
			watch_enter(w, find_known(dir, ev->name), true);
	} else if (n != NULL && n->is_dir) {
		detach_node(n);
		attach_node(NULL, n, w->path);
		w->moving = n;
		w->cookie = ev->cookie;
	} else if (n != NULL) {
		watch_drop(w, n);
	}
}

void
watch_moved_away(struct watcher *w)
{
	struct watch_node *n = w->moving;

	w->moving = NULL;
	if (n != NULL)
		watch_drop(w, n);
}

/* n: what had that name, or has been found there already. */
static void
on_arrived(struct watcher *w, struct watch_node *dir, struct watch_node *n,
    const struct inotify_event *ev)
{
	bool was_entered = n != NULL && n->names != NULL;

	/* What was found in it may have gone since, and the events that say so go with
	 * its watch: all that was told of it is taken back. */
	if (was_entered)
		tell_empty(w, n);
	if (n != NULL)
		watch_drop(w, n);
	n = w->moving;
	w->moving = NULL;
	if (n != NULL)
		attach_node(dir, n, ev->name);
	else
		n = watch_add(dir, ev->name, ev->mask & IN_ISDIR);
	if (was_entered)
		tell_empty(w, n);
	/* What is known, too: names that came to it on its way were looked for at
	 * its old path. */
	if (n->is_dir)
		watch_enter(w, n, true);
}
