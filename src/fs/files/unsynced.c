/*
 * unsynced.c: a failed close(2) is reported again by that user's next fsync(2) of the file (F13).
 *
 * Shells ignore the result of close, so this is how `echo x > f && sync f' can tell.  Linux keeps
 * a writeback error in the same way.  The records are apart from struct file, which the kernel
 * may have forgotten by the time of the fsync.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>

#include "base/carry.h"
#include "base/limits_save.h"
#include "files/files_internal.h"

struct unsynced {
	struct unsynced_key {
		uint64_t ino, uid;
	} key;
	uint64_t rev; /* of the file's content then; a later commit supersedes the failure */
	int err;
	UT_hash_handle hh;
};

static struct unsynced *
find_record(const struct files *fs, struct unsynced_key key)
{
	struct unsynced *u;

	HASH_FIND(hh, fs->unsynced, &key, sizeof(key), u);
	return u;
}

static void
drop_record(struct files *fs, struct unsynced *u)
{
	if (u == NULL)
		return;
	HASH_DEL(fs->unsynced, u);
	free(u);
}

static void
add_record(struct files *fs, const struct unsynced *record)
{
	struct unsynced *u = malloc(sizeof(*u));

	assert(u != NULL);
	*u = *record;
	drop_record(fs, find_record(fs, u->key));
	HASH_ADD(hh, fs->unsynced, key, sizeof(u->key), u);
	if (HASH_COUNT(fs->unsynced) > LIMIT_UNSYNCED)
		drop_record(fs, fs->unsynced);
}

static void
note_failure(struct files *fs, const struct attr *attr, uint32_t uid, int err)
{
	assert(err < 0);
	add_record(fs, &(const struct unsynced){.key = {attr->ino, uid}, .rev = attr->rev,
	    .err = err});
}

void
unsynced_note(struct files *fs, const struct handle *h, int err)
{
	const struct attr attr = file_attr(fs, h->file);

	if (attr.ino != 0) /* else there is no file to open for the fsync */
		note_failure(fs, &attr, h->cred.uid, err);
}

void
unsynced_note_name(struct files *fs, const struct removed_name *at, uint32_t uid, int err)
{
	struct store_txn *t = requests_view(fs->rq);
	struct attr attr;

	if (tree_lookup(t, at->dir, slice_str(at->name), &attr))
		note_failure(fs, &attr, uid, err);
	store_abort(t);
}

int
unsynced_take(struct files *fs, const struct file *f, uint32_t uid)
{
	struct unsynced *u = find_record(fs,
	    (struct unsynced_key){kview_real(fs->kview, f->node->ino), uid});
	const int err = u != NULL && u->rev == file_attr(fs, f).rev ? u->err : 0;

	drop_record(fs, u);
	return err;
}

void
unsynced_free(struct files *fs)
{
	while (fs->unsynced != NULL)
		drop_record(fs, fs->unsynced); /* NOLINT(clang-analyzer-unix.Malloc): it relinks */
}

void
unsynced_carry(struct files *fs, struct carry *c)
{
	const struct unsynced *u = carry_reads(c) ? NULL : fs->unsynced;

	while (carry_more(c, u != NULL)) {
		struct unsynced one = u != NULL ? *u : (struct unsynced){0};

		carry_u64(c, &one.key.ino);
		carry_u64(c, &one.key.uid);
		carry_u64(c, &one.rev);
		carry_int(c, &one.err);
		if (u == NULL)
			add_record(fs, &one);
		else
			u = u->hh.next;
	}
}
