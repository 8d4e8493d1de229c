/*
 * version.c: contents that open handles show.
 *
 * A copy shared by all handles on the same version, never a read transaction
 * kept open: that would keep the store from reusing pages.  Each user whose
 * handles show it pays for it once.
 *
 * A reader gets the content that goes with the attributes which this kernel is
 * shown, from the tree or from its past (past.c); who writes begins with what is
 * committed.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/carry.h"
#include "files/content/content.h"
#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/tree.h"

struct share {
	struct account *account;
	unsigned n; /* by how many of its handles, and their commits */
	struct share *next;
};

static struct share *
share_of(const struct version *v, const struct account *a)
{
	struct share *s;

	LL_SEARCH_SCALAR(v->shares, s, account, a);
	return s;
}

void
version_share(struct version *v, struct account *a)
{
	struct share *s = share_of(v, a);

	if (s == NULL) {
		s = calloc(1, sizeof *s);
		assert(s != NULL);
		s->account = a;
		s->account->held_bytes += v->size;
		LL_PREPEND(v->shares, s);
	}
	s->n++;
}

static void
free_unused(struct version *v)
{
	if (v->shares != NULL || v->kept)
		return;
	free(v->bytes);
	free(v);
}

void
version_drop(struct files *fs, struct account *a, struct version *v)
{
	struct share *s;

	if (v == NULL)
		return;
	s = share_of(v, a);
	assert(s != NULL);
	if (--s->n > 0)
		return;
	s->account->held_bytes -= v->size;
	LL_DELETE(v->shares, s);
	free(s);
	if (v->shares != NULL)
		return;
	fs->held_bytes -= v->size;
	if (v->file != NULL && v->file->version == v)
		v->file->version = NULL;
	free_unused(v);
}

struct version *
version_of_draft(struct draft *d)
{
	struct version *v = calloc(1, sizeof *v);

	assert(v != NULL);
	v->bytes = d->bytes.ptr;
	v->size = d->bytes.len;
	d->account->held_bytes -= v->size;
	version_share(v, d->account);
	buf_init(&d->bytes, LIMIT_FILE_MAX);
	return v;
}

static struct version *
copy_content(struct slice content, uint64_t rev)
{
	struct version *v = calloc(1, sizeof *v);

	assert(v != NULL);
	v->rev = rev;
	v->size = content.len;
	if (v->size > 0) {
		v->bytes = malloc(v->size);
		assert(v->bytes != NULL);
		memcpy(v->bytes, content.ptr, v->size);
	}
	return v;
}

struct version *
version_keep(struct files *fs, const struct attr *attr, struct slice content)
{
	const struct file *file = file_find(fs, attr->ino);
	struct version *v = file == NULL ? NULL : file->version;

	/* An undone command may have kept it already, and only one owner may let it go. */
	if (v == NULL || v->rev != attr->rev || v->kept)
		v = copy_content(content, attr->rev);
	v->kept = true;
	return v;
}

void
version_let_go(struct version *v)
{
	v->kept = false;
	free_unused(v);
}

/* The revision of the content that the handle is to show; committed has ino 0
 * where the tree hasn't the node: it is gone, or not created yet. */
static uint64_t
rev_for(struct files *fs, struct store_txn *t, const struct handle *h,
    const struct attr *committed)
{
	const struct knode *node = h->node;
	struct attr shown;

	if (committed->ino != 0 && (h->writes || node->alias != 0 ||
	    !node->own_attr))
		return committed->rev;
	/* The new name of a moved file has never had the older content (mount/placeholder.c). */
	if (committed->ino != 0 && h->by_new_name &&
	    kview_has_outdated_name(fs->kview, t, node->ino))
		return committed->rev;
	if (node->alias != 0 && kview_attr(fs->kview, t, node->alias, &shown))
		return shown.rev;
	return kview_attr(fs->kview, t, node->ino, &shown) ? shown.rev : 0;
}

/* The one that is there already, or a copy that nobody has yet; NULL: this host
 * hasn't that content any more. */
static struct version *
find_content(struct files *fs, struct store_txn *t, const struct handle *h)
{
	const struct knode *node = h->node;
	uint64_t ino = node->alias != 0 ? node->alias : node->ino, rev;
	struct version *v = h->file->version;
	struct attr attr = {0};

	if (!tree_node_get(t, ino, &attr))
		attr.ino = 0;
	rev = rev_for(fs, t, h, &attr);
	if (v != NULL && v->rev == rev)
		return v;
	if (attr.ino != 0 && attr.rev == rev)
		return copy_content(tree_content(t, ino), rev);
	v = past_find(fs, ino, rev);
	if (v != NULL)
		return v;
	/* Beyond what is kept: sooner too new than none. */
	return attr.ino != 0 || rev == 0 ? copy_content(tree_content(t, ino), attr.rev)
					 : NULL;
}

int
version_hold(struct files *fs, struct file *file, struct account *account, struct version *v)
{
	if (share_of(v, account) == NULL && v->size > 0 &&
	    !(v->shares == NULL ? account_may_hold(fs, account, v->size)
				: account_may_share(account, v->size))) {
		free_unused(v);
		return -ENOMEM;
	}
	if (v->shares == NULL) {
		fs->held_bytes += v->size;
		v->file = file;
		file->version = v;
	} else if (v->file != NULL && v->file != file) {
		/* An alias and its real file share it, and either may be forgotten first. */
		if (v->file->version == v)
			v->file->version = NULL;
		v->file = NULL;
	}
	version_share(v, account);
	return 0;
}

int
version_get(struct files *fs, struct handle *h, struct version **ret)
{
	struct store_txn *t = requests_view(fs->rq);
	struct version *v = find_content(fs, t, h);
	int err;

	store_abort(t);
	err = v == NULL ? -ESTALE : version_hold(fs, h->file, h->account, v);
	if (err == 0)
		*ret = v;
	return err;
}

struct version *
version_pin(struct files *fs, struct handle *h)
{
	struct version *v = NULL;

	return version_get(fs, h, &v) == 0 ? v : NULL;
}

/* ---- for the next process ---- */

/* Each once, by the number of its first mention. */
static struct version *
content_carry(struct files *fs, struct carry *c, struct version *v)
{
	struct versions *all = &fs->versions;
	uint32_t number = v != NULL ? v->number : 0;
	struct buf bytes;

	carry_u32(c, &number);
	if (number != 0)
		return v != NULL ? v : number <= all->n ? all->at[number - 1]
							: NULL;
	buf_init(&bytes, LIMIT_FILE_MAX);
	if (v == NULL) {
		v = calloc(1, sizeof *v);
		assert(v != NULL);
	} else {
		buf_raw(&bytes, v->bytes, v->size);
	}
	carry_u64(c, &v->rev);
	carry_buf(c, &bytes);
	if (carry_reads(c)) {
		v->bytes = bytes.ptr;
		v->size = bytes.len;
		if ((all->n & (all->n - 1)) == 0) { /* 0, 1, 2, 4... */
			all->at = realloc(all->at, (2 * all->n + 1) *
			    sizeof *all->at);
			assert(all->at != NULL);
		}
		all->at[all->n++] = v;
	} else {
		buf_fini(&bytes);
		v->number = ++all->n;
	}
	return v;
}

void
version_carry(struct files *fs, struct carry *c, struct file *file,
    struct account *account, struct version **v)
{
	bool newest = *v != NULL && (*v)->file != NULL &&
	    (*v)->file->version == *v;
	struct version *read;

	if (!carry_more(c, *v != NULL))
		return;
	read = content_carry(fs, c, *v);
	carry_bool(c, &newest);
	if (!carry_reads(c) || read == NULL)
		return;
	if (read->shares == NULL)
		fs->held_bytes += read->size;
	if (newest) {
		read->file = file;
		file->version = read;
	}
	version_share(read, account);
	*v = read;
}

struct version *
version_kept_carry(struct files *fs, struct carry *c, struct version *v)
{
	v = content_carry(fs, c, v);
	if (v != NULL)
		v->kept = true;
	return v;
}
