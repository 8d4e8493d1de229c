/*
 * access_acl.c: see access_acl.h.
 */
#include "config.h"

#include "operations/accounts/access_acl.h"

#include <sys/stat.h>

#include <assert.h>
#include <linux/posix_acl_xattr.h>
#include <unistd.h>

#include "base/buf.h"

enum { NAMED_TAGS = ACL_USER | ACL_GROUP, LISTS = R_OK | X_OK };

static bool
is_entry(const struct posix_acl_entry *e, uint32_t tag, uint32_t id)
{
	return e->tag == tag && (!(tag & NAMED_TAGS) || e->id == id);
}

static struct posix_acl_entry *
find_entry(struct acl_draft *d, uint32_t tag, uint32_t id)
{
	for (size_t i = 0; i < d->n; i++) {
		if (is_entry(&d->at[i], tag, id))
			return &d->at[i];
	}
	return NULL;
}

static bool
sorts_after(const struct posix_acl_entry *e, uint32_t tag, uint32_t id)
{
	return e->tag != tag ? e->tag > tag : e->id > id;
}

/* A new entry gets `bits'.  The result is valid until the next change. */
static struct posix_acl_entry *
ensure_entry(struct acl_draft *d, uint32_t tag, uint32_t id, uint32_t bits)
{
	struct posix_acl_entry *e = find_entry(d, tag, id);

	if (e != NULL)
		return e;
	assert(d->n < ACL_DRAFT_ENTRIES);
	for (e = &d->at[d->n++]; e > d->at && sorts_after(e - 1, tag, id); e--)
		*e = e[-1];
	*e = (struct posix_acl_entry){tag, bits, tag & NAMED_TAGS ? id : UINT32_MAX};
	return e;
}

static void
load_draft(struct acl_draft *d, struct slice acl, uint32_t mode)
{
	if (!posix_acl_valid(acl))
		acl = posix_acl_of_mode(mode, d->bytes);
	for (d->n = 0; posix_acl_entry(acl, d->n, &d->at[d->n]);)
		d->n++;
}

void
acl_draft_of_node(struct acl_draft *d, const struct access *a)
{
	load_draft(d, a->acls[ACLS_ACCESS], a->attr.mode);
}

/* Until now they have read other users' new files as "everyone else", who will get nothing. */
static void
name_readers(struct acl_draft *d, const struct access *dir)
{
	struct posix_acl_entry e;

	if (dir->attr.uid != 0)
		acl_draft_add(d, (struct posix_acl_entry){ACL_USER, LISTS | W_OK, dir->attr.uid});
	acl_draft_add(d, (struct posix_acl_entry){ACL_GROUP, LISTS, dir->attr.gid});
	for (size_t i = 0; posix_acl_entry(dir->acls[ACLS_ACCESS], i, &e); i++) {
		e.bits &= dir->attr.mode >> 3;
		if (!(e.tag & NAMED_TAGS) || (e.bits & LISTS) != LISTS)
			continue;
		/* A user's entry would hide the write permission of the user's groups. */
		e.bits = e.tag == ACL_USER ? e.bits : LISTS;
		acl_draft_add(d, e);
	}
}

void
acl_draft_of_default(struct acl_draft *d, const struct access *dir)
{
	const uint32_t mode = dir->attr.mode, others = mode & S_IXOTH ? LISTS : 0;
	uint32_t group = others; /* the creator's group could be any */

	assert(S_ISDIR(mode));
	if (mode & S_ISGID) {
		acl_draft_of_node(d, dir);
		group = ensure_entry(d, ACL_GROUP_OBJ, 0, 0)->bits & mode >> 3;
	}
	if (mode & S_ISVTX) /* the members cannot replace each other's files */
		group &= LISTS;
	load_draft(d, dir->acls[ACLS_DEFAULT], S_IRWXU | group << 3 | others);
	if (dir->acls[ACLS_DEFAULT].len == 0 && others == 0)
		name_readers(d, dir);
}

/* The entries lose the bits that the mask gains, so that their effect stays. */
static void
raise_mask(struct acl_draft *d, uint32_t bits)
{
	const uint32_t group = ensure_entry(d, ACL_GROUP_OBJ, 0, 0)->bits;
	struct posix_acl_entry *mask = ensure_entry(d, ACL_MASK, 0, group);
	const uint32_t old = mask->bits;
	size_t n = 0;

	mask->bits |= bits;
	for (size_t i = 0; i < d->n; i++) {
		if (d->at[i].tag & (NAMED_TAGS | ACL_GROUP_OBJ))
			d->at[i].bits &= old | ~bits;
		/* Linux ignores the named entries while the mask is empty. */
		if (old != 0 || !(d->at[i].tag & NAMED_TAGS))
			d->at[n++] = d->at[i];
	}
	d->n = n;
}

void
acl_draft_add(struct acl_draft *d, struct posix_acl_entry e)
{
	assert(e.bits != 0 && (e.tag & (NAMED_TAGS | ACL_USER_OBJ)));
	if (e.tag & NAMED_TAGS)
		raise_mask(d, e.bits);
	ensure_entry(d, e.tag, e.id, 0)->bits |= e.bits;
}

void
acl_draft_limit(struct acl_draft *d, struct posix_acl_entry e)
{
	for (size_t i = 0; i < d->n; i++) {
		if (is_entry(&d->at[i], e.tag, e.id))
			d->at[i].bits &= e.bits;
	}
}

void
acl_draft_remove(struct acl_draft *d, uint32_t tag, uint32_t id)
{
	size_t n = 0;

	assert(tag & NAMED_TAGS);
	for (size_t i = 0; i < d->n; i++) {
		if (!is_entry(&d->at[i], tag, id))
			d->at[n++] = d->at[i];
	}
	d->n = n;
}

struct access
acl_draft_view(struct acl_draft *d, uint32_t uid, uint32_t gid)
{
	struct buf b = {.ptr = d->bytes, .cap = sizeof(d->bytes), .max = sizeof(d->bytes)};

	buf_u32(&b, POSIX_ACL_XATTR_VERSION);
	for (size_t i = 0; i < d->n; i++) {
		buf_u16(&b, (uint16_t)d->at[i].tag);
		buf_u16(&b, (uint16_t)d->at[i].bits);
		buf_u32(&b, d->at[i].id);
	}
	assert(buf_error(&b) == 0);
	return (struct access){{.uid = uid, .gid = gid, .mode = posix_acl_mode(buf_slice(&b))},
	    .acls[ACLS_ACCESS] = buf_slice(&b)};
}
