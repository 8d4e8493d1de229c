/*
 * draft_changes.c: what differs between a draft and what it began with.
 */
#include "config.h"

#include "govhistory/draft.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "command/command.h"

/* One name: in the tree as it was, in the draft, and its path in the tree. */
struct pair {
	char was[PATH_MAX], is[PATH_MAX], path[PATH_MAX];
	struct stat old, now;
	bool there; /* then */
};

static bool compare_pair(struct buf *, struct pair *);

static bool
enter_pair(const struct pair *dir, const char *name, struct pair *ret)
{
	int a = snprintf(ret->was, sizeof(ret->was), "%s/%s", dir->was, name);
	int b = snprintf(ret->is, sizeof(ret->is), "%s/%s", dir->is, name);
	int c = snprintf(ret->path, sizeof(ret->path), "%s/%s", dir->path, name);

	if (a < PATH_MAX && b < PATH_MAX && c < PATH_MAX)
		return true;
	gov_fail("%s/%s: the path is too long", dir->path, name);
	return false;
}

/* Calls for each name, in either; the draft's first. */
static bool
each_name(struct buf *b, const struct pair *dir, bool was)
{
	struct pair *p = malloc(sizeof(*p));
	DIR *names = opendir(was ? dir->was : dir->is);
	struct dirent *d;
	bool good = p != NULL;

	while (good && names != NULL && (d = readdir(names)) != NULL) {
		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		good = enter_pair(dir, d->d_name, p);
		if (good && (!was || lstat(p->is, &p->now) == -1))
			good = compare_pair(b, p);
	}
	if (names != NULL)
		closedir(names);
	free(p);
	return good;
}

static void
add_change(struct buf *b, const struct pair *p, enum apply_what what, struct slice content)
{
	struct apply_item i = {.what = what, .path = slice_str(p->path), .content = content};

	if (what != APPLY_REMOVE)
		i.mode = p->now.st_mode & 07777;
	apply_add(b, &i);
}

static bool
compare_content(struct buf *b, struct pair *p)
{
	bool link = S_ISLNK(p->now.st_mode);
	struct buf old, now;
	int err;

	buf_init(&old, LIMIT_FILE_MAX);
	buf_init(&now, LIMIT_FILE_MAX);
	err = gov_content(p->is, p->now.st_mode, &now);
	if (err == 0 && p->there)
		err = gov_content(p->was, p->old.st_mode, &old);
	if (err == 0 && (!p->there || !slice_eq(buf_slice(&old), buf_slice(&now)))) {
		if (link && p->there)
			add_change(b, p, APPLY_REMOVE, SLICE_EMPTY);
		add_change(b, p, link ? APPLY_LINK : APPLY_FILE, buf_slice(&now));
	}
	buf_fini(&old);
	buf_fini(&now);
	if (err != 0)
		gov_fail_errno(p->path, err);
	return err == 0;
}

/* Who isn't root owns all of his draft, and gives nothing away. */
static void
compare_attr(struct buf *b, const struct pair *p)
{
	struct apply_item i = {.what = APPLY_ATTR, .path = slice_str(p->path),
	    .mode = p->now.st_mode & 07777, .uid = p->now.st_uid, .gid = p->now.st_gid};
	uid_t uid = p->there ? p->old.st_uid : 0;
	gid_t gid = p->there ? p->old.st_gid : 0;

	/* cp(1) has taken those off what it couldn't give to its owner, as a team's directory. */
	if (p->there && geteuid() != 0 && (uid != p->now.st_uid || gid != p->now.st_gid))
		i.mode |= p->old.st_mode & 07000;
	if (p->there && !S_ISLNK(p->now.st_mode) && (p->old.st_mode & 07777) != i.mode)
		i.flags |= SETATTR_MODE;
	if (geteuid() == 0 && (uid != p->now.st_uid || gid != p->now.st_gid))
		i.flags |= SETATTR_UID | SETATTR_GID;
	if (i.flags != 0)
		apply_add(b, &i);
}

static bool
compare_pair(struct buf *b, struct pair *p)
{
	bool is = lstat(p->is, &p->now) == 0, good = true;

	p->there = lstat(p->was, &p->old) == 0;
	if (p->there && (!is || (p->old.st_mode & S_IFMT) != (p->now.st_mode & S_IFMT))) {
		if (S_ISDIR(p->old.st_mode))
			good = each_name(b, p, true);
		add_change(b, p, APPLY_REMOVE, SLICE_EMPTY);
		p->there = false;
	}
	if (!is || !good)
		return good;
	if (S_ISDIR(p->now.st_mode)) {
		if (!p->there)
			add_change(b, p, APPLY_DIR, SLICE_EMPTY);
		good = each_name(b, p, false) && (!p->there || each_name(b, p, true));
	} else if (S_ISREG(p->now.st_mode) || S_ISLNK(p->now.st_mode)) {
		good = compare_content(b, p);
	} else {
		gov_fail("%s: only regular files, directories and symbolic links are supported",
		    p->path);
		return false;
	}
	compare_attr(b, p);
	return good;
}

bool
draft_compare(const struct tree_draft *d, struct buf *ret)
{
	struct pair *p = calloc(1, sizeof(*p));
	bool good = p != NULL;

	if (good) {
		snprintf(p->was, sizeof(p->was), "%s", d->was);
		snprintf(p->is, sizeof(p->is), "%s", d->top);
		snprintf(p->path, sizeof(p->path), "%s", d->place.rel);
		good = compare_pair(ret, p);
	}
	free(p);
	if (good && buf_error(ret) != 0) {
		gov_fail("%s: the change exceeds 4 MiB, the limit for one commit; split it into "
		    "smaller parts", d->path);
		good = false;
	}
	return good;
}
