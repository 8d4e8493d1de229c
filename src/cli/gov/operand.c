/*
 * operand.c: what gov watch was asked for is a path, not an inode.
 *
 * Editors put another file in its place, deployments another directory behind a
 * link on the way, and a daemon that starts again another mount.  So each name on
 * the way is watched in its directory.  Mounts raise no events there: the kernel's
 * list of them does.
 */
#include "config.h"

#include "gov/watch.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "gov/gov.h"

static void	follow_way(struct watcher *, struct operand *);
static void	add_step(struct watcher *, struct operand *, const char *path,
		    size_t at, size_t stop);
static size_t	follow_link(char *path, size_t at, size_t stop,
		    unsigned *n_links);
static bool	has_revisions(const char *path);
static void	end_operand(struct watcher *, struct operand *, uint32_t mask);
static void	set_away(struct operand *, bool away);
static void	meet_operand(struct watcher *, struct operand *, bool is_dir, uint32_t mask,
		    bool unsure);

/* What is left of a path, behind what a link in it leads to. */
#define WAY_MAX (2 * PATH_MAX)
/* As the kernel has it for one path. */
#define LINKS_MAX 40

int
operand_open(struct watcher *w, struct operand *op)
{
	struct stat st;
	int wd;

	follow_way(w, op);
	if (stat(op->path, &st) == -1)
		return -errno;
	wd = watch_inode(w, op->path, WATCH_ALL);
	if (wd < 0)
		return wd;
	op->in_govfs = has_revisions(op->path);
	op->dev = st.st_dev;
	op->top = watch_add(NULL, op->path, S_ISDIR(st.st_mode));
	if (op->top->is_dir)
		watch_enter(w, op->top, false);
	else
		watch_look(w, op->top);
	gov_file_rev(op->path, &op->top->rev);
	return w->full ? -ENOSPC : 0;
}

/* ---- the way ---- */

/* Each name is looked at after its directory is watched. */
static void
follow_way(struct watcher *w, struct operand *op)
{
	struct waypoint *old = op->steps;
	unsigned n_old = op->n_steps, n_links = 0;
	char path[WAY_MAX];
	size_t at = 0, stop;

	op->steps = NULL;
	op->n_steps = 0;
	snprintf(path, sizeof(path), "%s", op->path);
	while (path[at += strspn(path + at, "/")] != '\0') {
		stop = at + strcspn(path + at, "/");
		add_step(w, op, path, at, stop);
		at = follow_link(path, at, stop, &n_links);
	}
	for (unsigned i = 0; i < n_old; i++) {
		watch_release(w, old[i].wd);
		free(old[i].name);
	}
	free(old);
}

/* Of the last directory more counts than who has the name. */
static void
add_step(struct watcher *w, struct operand *op, const char *path, size_t at,
    size_t stop)
{
	bool is_last = path[stop + strspn(path + stop, "/")] == '\0';
	char *dir = strndup(path, at), *name = strndup(path + at, stop - at);
	struct waypoint *steps = reallocarray(op->steps, op->n_steps + 1,
	    sizeof(*steps));

	if (dir == NULL || name == NULL || steps == NULL)
		exit(gov_fail("out of memory"));
	op->steps = steps;
	op->steps[op->n_steps++] = (struct waypoint){
		.wd = watch_inode(w, at > 0 ? dir : ".", IN_ONLYDIR |
		    (is_last ? WATCH_ALL : WATCH_NAMES | IN_ATTRIB)),
		.name = name,
	};
	free(dir);
}

/* Puts what a link leads to in the place of its name, which is from at to stop.
 * Returns where to go on. */
static size_t
follow_link(char *path, size_t at, size_t stop, unsigned *n_links)
{
	char link[PATH_MAX], rest[PATH_MAX], end = path[stop];
	ssize_t n;

	path[stop] = '\0';
	n = readlink(path, link, sizeof(link));
	path[stop] = end;
	if (n == -1 || ++*n_links > LINKS_MAX)
		return stop;
	snprintf(rest, sizeof(rest), "%s", path + stop);
	if (*link == '/')
		at = 0;
	snprintf(path + at, WAY_MAX - at, "%.*s%s", (int)n, link, rest);
	return at;
}

bool
operand_needs(const struct operand *op, int wd)
{
	for (unsigned i = 0; i < op->n_steps; i++)
		if (op->steps[i].wd == wd)
			return true;
	return false;
}

/* Those of .gov have no revision, but know what one is. */
static bool
has_revisions(const char *path)
{
	uint64_t rev;
	int err = gov_file_rev(path, &rev);

	return err == 0 || err == -ENODATA;
}

/* Would it be in govfs if it were there? */
static bool
belongs_to_govfs(const struct operand *op)
{
	char path[PATH_MAX];
	size_t len = snprintf(path, sizeof(path), "%s", op->path);

	while (len > 1 && access(path, F_OK) == -1 && errno == ENOENT) {
		while (len > 0 && path[len - 1] != '/')
			len--;
		while (len > 1 && path[len - 1] == '/')
			len--;
		path[len] = '\0';
	}
	return has_revisions(len > 0 ? path : ".");
}

/* ---- what happens ---- */

void
operand_event(struct watcher *w, struct operand *op,
    const struct inotify_event *ev)
{
	unsigned i = op->n_steps;

	while (i > 0 && (op->steps[i - 1].wd != ev->wd || ev->len == 0 ||
	    strcmp(op->steps[i - 1].name, ev->name) != 0))
		i--;
	if (i == 0)
		return;
	if (ev->mask & (IN_CREATE | IN_MOVED_TO)) {
		operand_look(w, op, ev->mask & ~IN_ISDIR, false);
	} else if (ev->mask == IN_ATTRIB && i < op->n_steps) {
		operand_look(w, op, IN_MOVED_TO, false); /* a link that goes by labels */
	} else if (op->top == NULL) {
		return;
	} else if (ev->mask & (IN_DELETE | IN_MOVED_FROM)) {
		end_operand(w, op, ev->mask & IN_DELETE ? IN_DELETE_SELF : IN_MOVE_SELF);
	} else if (i == op->n_steps && !op->top->is_dir) {
		op->top->rev = watch_tell(w, ev->mask, op->path);
		op->told = ev->mask;
	}
}

/*
 * What its directory tells of a file comes first, then the same from the file.
 * What is done by another name of the file comes from the file alone.
 */
void
operand_self(struct watcher *w, struct watch_node *top, uint32_t mask)
{
	struct operand *op = w->operands;
	uint32_t told;

	while (op->top != top)
		op++;
	told = op->told;
	op->told = 0;
	if (mask == told)
		return;
	if (mask & (IN_DELETE_SELF | IN_MOVE_SELF)) {
		end_operand(w, op, mask);
		return;
	}
	watch_tell(w, mask, watch_path(w, top, top->is_dir ? "" : NULL));
	if (mask & IN_UNMOUNT)
		set_away(op, true);
}

static void
end_operand(struct watcher *w, struct operand *op, uint32_t mask)
{
	struct watch_node *top = op->top;

	watch_tell(w, mask, watch_path(w, top, top->is_dir ? "" : NULL));
	op->top = NULL;
	watch_drop(w, top);
}

static void
set_away(struct operand *op, bool away)
{
	if (op->away != away)
		gov_fail("%s: %s", op->path, away ?
		    "no longer mounted; waiting for the mount to return" :
		    "mounted again");
	op->away = away;
}

void
operand_look(struct watcher *w, struct operand *op, uint32_t mask, bool unsure)
{
	struct stat st;
	bool is_there;

	follow_way(w, op);
	is_there = stat(op->path, &st) == 0 &&
	    (!op->in_govfs || has_revisions(op->path));
	if (!is_there && op->in_govfs && !belongs_to_govfs(op)) {
		set_away(op, true); /* what is known of it stays */
		return;
	}
	set_away(op, false);
	if (op->top != NULL &&
	    (!is_there || op->top->is_dir != S_ISDIR(st.st_mode)))
		end_operand(w, op, IN_DELETE_SELF);
	if (!is_there)
		return;
	/* Any mount on the machine has us look, and the event that comes then finds nothing new:
	 * another file, in a mount that has stayed, has replaced this one. */
	if (mask == 0 && !unsure && op->top != NULL && op->top->wd >= 0 && st.st_dev == op->dev)
		mask = IN_MOVED_TO;
	op->dev = st.st_dev;
	meet_operand(w, op, S_ISDIR(st.st_mode), mask, unsure);
}

/* There is something: is it what is known? */
static void
meet_operand(struct watcher *w, struct operand *op, bool is_dir, uint32_t mask,
    bool unsure)
{
	uint64_t rev = 0;

	if (op->top == NULL) {
		op->top = watch_add(NULL, op->path, is_dir);
		mask = mask != 0 ? mask : IN_CREATE;
		unsure = true;
	}
	if (!watch_look(w, op->top) && !unsure)
		return;
	if (!is_dir && mask == 0 && gov_file_rev(op->path, &rev) == 0 &&
	    rev != op->top->rev)
		mask = IN_CLOSE_WRITE;
	if (mask != 0)
		op->top->rev = watch_tell(w, mask | (is_dir ? IN_ISDIR : 0),
		    op->path);
	if (is_dir)
		watch_enter(w, op->top, true);
}
