/*
 * remembered.c: is what a backup has in the tree's own history?
 *
 * That a revision has the same number says little: it may be another cluster's, or the log
 * was lost since.  So both are compared.
 */
#include "config.h"

#include <fcntl.h>
#include <fts.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "backup/format.h"
#include "base/beneath.h"
#include "gov/tarfile.h"

struct both {
	int root; /* of the tree */
	uint64_t rev;
	const char *what;
	unsigned n; /* names in the backup */
};

/* Of what has a lifetime there is no history. */
static bool
has_lifetime(const struct load_entry *e)
{
	char name[LIMIT_XATTR_NAME + 1];
	struct slice xattrs = e->xattrs, value;

	while (load_xattr(&xattrs, name, &value)) {
		if (strcmp(name, FORMAT_LIFETIME) == 0)
			return true;
	}
	return false;
}

static bool
is_same(const struct load_entry *e, const struct stat *st, struct slice content)
{
	const struct pax *p = &e->pax;

	if (st->st_uid != p->uid || st->st_gid != p->gid || has_lifetime(e))
		return false;
	if (p->type == PAX_SYMLINK)
		return S_ISLNK(st->st_mode) && slice_eq(content, p->link);
	return (st->st_mode & 07777) == p->mode &&
	    (p->type == PAX_DIR ? S_ISDIR(st->st_mode) : S_ISREG(st->st_mode)) &&
	    (p->type != PAX_FILE || slice_eq(content, e->content));
}

static int
compare_entry(void *arg, const struct load_entry *e)
{
	struct both *b = arg;
	struct slice path = e->pax.path;
	size_t len = strlen(b->what);
	struct stat st = {0};
	char at[2 * LIMIT_PATH];
	struct buf content;
	bool same;

	if (path.len < len || memcmp(path.ptr, b->what, len) != 0 ||
	    (path.len > len && ((const char *)path.ptr)[len] != '/'))
		return 0;
	b->n++;
	snprintf(at, sizeof(at), ".gov/rev/%" PRIu64 "/%.*s", b->rev, (int)path.len,
	    (const char *)path.ptr);
	buf_init(&content, LIMIT_FILE_MAX);
	(void)beneath_read(b->root, at, &st, &content);
	same = is_same(e, &st, buf_slice(&content));
	buf_fini(&content);
	return same ? 0 : -1;
}

static unsigned
count_remembered(const struct gov_place *place, uint64_t rev)
{
	char path[PATH_MAX], *const paths[] = {path, NULL};
	unsigned n = 0;
	FTSENT *e;
	FTS *fts;

	snprintf(path, sizeof(path), "%s/.gov/rev/%" PRIu64 "/%s", place->mount, rev, place->rel);
	fts = fts_open(paths, FTS_PHYSICAL | FTS_NOCHDIR | FTS_NOSTAT, NULL);
	while (fts != NULL && (e = fts_read(fts)) != NULL)
		n += e->fts_info != FTS_DP;
	if (fts != NULL)
		fts_close(fts);
	return n;
}

bool
remembered(const struct gov_place *place, const char *backup, const struct load_facts *facts)
{
	struct both b = {.root = open(place->mount, O_RDONLY | O_DIRECTORY | O_CLOEXEC),
	    .rev = facts->rev, .what = place->rel};
	struct load_facts again;
	bool same;

	if (b.root == -1)
		return false;
	same = tarfile_read(backup, compare_entry, &b, &again) == EXIT_OK && b.n > 0 &&
	    b.n == count_remembered(place, facts->rev);
	close(b.root);
	return same;
}
