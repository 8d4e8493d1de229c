/*
 * op_dir.c: listing directories, as the kernel view has them.
 *
 * A listing is taken when reading begins (and again after a rewind), so that
 * offsets mean something while names come and go.  That of many names takes milliseconds:
 * so there is a part of one in each turn of the loop (base/walk.h), behind what others have
 * asked meanwhile, and another user's comes first.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/busy.h"
#include "mount/mount_internal.h"

/* He asks for a listing, and then for the first of it. */
struct dir_reader {
	struct dir_reader *next;
	fuse_req_t req;
	struct fuse_file_info fi;
	size_t size;
	off_t off;
	bool plus;
	bool begun; /* its handle's listing has */
	struct walk walk;
};

/* On its way to a tree that has come as a whole, the view has some names of both. */
static uint64_t
listed_from(struct mount *m, uint64_t dir)
{
	const struct knode *node = kview_find(m->kview, dir);
	bool differs = node != NULL && node->children != NULL;

	return differs && m->jumped_rev > m->rq->revealed ? m->jumped_rev : m->rq->revealed;
}

void
op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	bool helper;
	struct mount *m = op_begin(req, &helper);
	struct account *account = account_take(m->files, req, 0, SLICE_EMPTY,
	    ino);
	struct handle *h;
	int err;

	if (account == NULL)
		return;
	err = govdir_opendir(m->gov, req, ino, fi);
	if (err != 0) {
		account_drop(m->files, account);
		reply_errno(req, err);
		return;
	}
	h = handle_new(m->files, account, ino, O_RDONLY);
	h->is_dir = true;
	fi->fh = handle_fh(h);
	if (helper || kview_is_outside(ino)) {
		if (fuse_reply_open(req, fi) == -ENOENT)
			handle_free(m->files, h);
		return;
	}
	open_wait(m, req, h, fi, PARKED_OPENDIR, listed_from(m, ino));
}

/* Its mode is looked up when it is told: those of all at once would hold up everybody. */
static void
list_one(void *arg, const char *name, uint64_t ino)
{
	listing_add(arg, name, ino, 0);
}

static void
list_dots(struct mount *m, struct store_txn *t, struct handle *h)
{
	struct listing *l = listing_begin(m->files, h);
	char name[LIMIT_NAME + 1];
	uint64_t parent = h->ino;

	kview_name_of(m->kview, t, h->ino, &parent, name);
	listing_add(l, ".", h->ino, S_IFDIR);
	listing_add(l, "..", parent, S_IFDIR);
}

/* 1: there is more of it.  -ENOMEM: it would be too much, and there is none. */
static int
listing_take(struct mount *m, struct handle *h, struct dir_reader *r)
{
	struct store_txn *t = requests_view(m->rq);
	int more;

	if (!r->begun)
		list_dots(m, t, h);
	r->begun = true;
	r->walk.steps = LIMIT_TURN_NAMES;
	if (kview_is_outside(h->ino))
		more = govdir_walk(m->gov, h->ino, &r->walk, listing_add, h->listing);
	else
		more = kview_walk(m->kview, t, h->ino, &r->walk, list_one, h->listing);
	store_abort(t);
	if (more < 0)
		listing_free(m->files, h);
	return more < 0 || listing_hold(m->files, h) ? more : -ENOMEM;
}

/* Of a node that has gone since, the type is unknown (DT_UNKNOWN). */
static struct stat
stat_of(struct mount *m, struct store_txn *t, const struct listed *e)
{
	struct stat st = {.st_ino = e->ino, .st_mode = e->mode};
	struct attr attr;

	if (e->mode == 0 && kview_attr(m->kview, t, e->ino, &attr))
		st.st_mode = attr.mode;
	return st;
}

/* The entry counts as a LOOKUP, but for the dots, names of .gov as it is, and names that
 * are another's by now: the kernel would believe what it is told. */
static size_t
add_plus(struct mount *m, struct store_txn *t, fuse_req_t req, uint64_t dir, char *at,
    size_t room, const struct stat *st, const char *name, off_t next)
{
	struct fuse_entry_param p = {.attr = *st};
	bool dots = strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
	struct attr attr;
	bool outside = false;
	size_t n;

	if (!dots && kview_is_outside(dir)) {
		outside = govdir_entry(m->gov, dir, name, &p);
	} else if (!dots && kview_lookup(m->kview, t, dir, slice_str(name)) == st->st_ino &&
	    kview_attr(m->kview, t, st->st_ino, &attr)) {
		file_entry(m->files, req, &attr, &p);
	}
	n = fuse_add_direntry_plus(req, at, room, name, &p, next);
	if (outside && n > room) {
		govdir_forget(m->gov, p.ino, 1);
	} else if (!outside && n <= room && p.ino != 0) {
		kview_remember(m->kview, p.ino);
		kview_reach(m->kview, p.ino);
		if (p.attr_timeout > 0)
			kview_told(m->kview, p.ino); /* as in reply_remember() */
	}
	return n;
}

static void
reply_page(struct mount *m, fuse_req_t req, struct handle *h, size_t size, off_t off,
    bool plus)
{
	size_t left = plus && govdir_is_past(h->ino) ? LIMIT_PAGE_OLD : SIZE_MAX;
	struct store_txn *t;
	char *page, *at;
	size_t n;

	page = at = malloc(size);
	assert(page != NULL);
	t = requests_view(m->rq);
	for (size_t i = (size_t)off; i < h->listing->n && left-- > 0; i++) {
		const struct listed *e = &h->listing->entries[i];
		const char *name = (char *)h->listing->names.ptr + e->name;
		size_t room = size - (size_t)(at - page);
		struct stat st = stat_of(m, t, e);

		n = plus ?
		    add_plus(m, t, req, h->ino, at, room, &st, name, (off_t)i + 1) :
		    fuse_add_direntry(req, at, room, name, &st, (off_t)i + 1);
		if (n > room)
			break;
		at += n;
	}
	store_abort(t);
	fuse_reply_buf(req, page, (size_t)(at - page));
	free(page);
}

/* At the end, and before another process goes on here, nothing more is asked. */
static void
on_idle(uv_idle_t *idle)
{
	struct mount *m = idle->data;

	if (uv_is_active((uv_handle_t *)&m->poll))
		device_take(m);
	else
		dir_read_next(m);
}

static void
read_dir(fuse_req_t req, size_t size, off_t off, struct fuse_file_info *fi,
    bool plus)
{
	struct mount *m = mount_of(req);
	struct handle *h = handle_get(m->files, fi);
	struct dir_reader *r;

	if (h == NULL) {
		reply_errno(req, -EIO);
		return;
	}
	if (off != 0 && h->listing != NULL) {
		reply_page(m, req, h, size, off, plus);
		return;
	}
	r = malloc(sizeof *r);
	assert(r != NULL);
	*r = (struct dir_reader){.req = req, .fi = *fi, .size = size, .off = off, .plus = plus};
	LL_APPEND(m->readers, r);
	uv_idle_start(&m->reads, on_idle);
}

void
dir_read_next(struct mount *m)
{
	struct dir_reader *r;
	struct handle *h;
	int more;

	LL_FOREACH (m->readers, r)
		if (fuse_req_ctx(r->req)->uid != m->reader_uid)
			break;
	if (r == NULL)
		r = m->readers;
	if (r == NULL)
		return;
	busy("listing a directory");
	LL_DELETE(m->readers, r);
	m->reader_uid = fuse_req_ctx(r->req)->uid;
	h = handle_get(m->files, &r->fi);
	more = listing_take(m, h, r);
	if (more == 1) {
		LL_APPEND(m->readers, r);
		return;
	}
	if (m->readers == NULL)
		uv_idle_stop(&m->reads);
	if (more == 0)
		reply_page(m, r->req, h, r->size, r->off, r->plus);
	else
		reply_errno(r->req, more);
	if (more == -ENOMEM)
		handle_refused(m->files, h, more);
	walk_end(&r->walk);
	free(r);
}

void
op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	read_dir(req, size, off, fi, false);
}

void
op_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	read_dir(req, size, off, fi, true);
}

void
op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
	struct mount *m = mount_of(req);
	struct handle *h = handle_get(m->files, fi);

	reply_errno(req, 0);
	if (h == NULL)
		return;
	listing_free(m->files, h);
	govdir_released(m->gov, h);
	handle_free(m->files, h);
}

/* Names are durable when the call that made them returns. */
void
op_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync,
    struct fuse_file_info *fi)
{
	reply_errno(req, 0);
}
