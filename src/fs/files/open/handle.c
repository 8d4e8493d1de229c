/*
 * handle.c: the table of open files.
 *
 * What the kernel keeps is an index and a generation, never a pointer: a handle
 * number that outlives its handle finds nobody.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/carry.h"
#include "base/reason.h"
#include "files/open/open.h"
#include "files/open/table.h"

struct handle *
handle_new(struct files *fs, struct account *account, uint64_t ino, int flags)
{
	struct handle *h;
	uint32_t idx = fs->next_handle;

	while (fs->handles[idx] != NULL)
		idx = (idx + 1) % LIMIT_HANDLES;
	fs->next_handle = (idx + 1) % LIMIT_HANDLES;
	h = calloc(1, sizeof *h);
	assert(h != NULL);
	h->idx = idx;
	h->generation = ++fs->next_generation & 0x7fffffff;
	h->account = account;
	h->read_at = fs->n_grants;
	h->ino = ino;
	h->flags = flags;
	h->reads = (flags & O_ACCMODE) != O_WRONLY;
	h->writes = handle_will_write(flags);
	buf_init(&h->text, LIMIT_GOV_TEXT);
	if (!kview_is_outside(ino)) {
		h->node = kview_use(fs->kview, ino);
		h->file = file_get(fs, h->node);
		DL_APPEND(h->file->handles, h);
	}
	fs->handles[idx] = h;
	return h;
}

void
handle_delete(struct files *fs, struct handle *h)
{
	assert(h->draft == NULL && h->holders == NULL);
	account_let_go(fs, h->account, h->text.len);
	buf_fini(&h->text);
	if (h->node != NULL) {
		DL_DELETE(h->file->handles, h);
		page_cache_remove(fs, h);
		kview_unuse(fs->kview, h->ino);
	}
	fs->handles[h->idx] = NULL;
	account_drop(fs, h->account);
	free(h);
}

struct handle *
handle_get(struct files *fs, const struct fuse_file_info *fi)
{
	struct handle *h;

	if (fi == NULL || fi->fh == HELPER_FH)
		return NULL;
	h = fs->handles[(uint32_t)fi->fh % LIMIT_HANDLES];
	if (h == NULL || handle_fh(h) != fi->fh)
		return NULL;
	return h;
}

uint64_t
handle_fh(const struct handle *h)
{
	return (uint64_t)h->generation << 32 | h->idx;
}

bool
handle_lost(struct files *fs, const struct handle *h)
{
	return h->lock_session != 0 &&
	    (h->lock_session != session_id(fs->session) ||
		session_lost(fs->session));
}

/* EIO would say that its last commit was not applied, which nobody knows after a timeout (O5). */
int
handle_lost_error(const struct handle *h)
{
	return draft_failed(h) == -ETIMEDOUT ? -ETIMEDOUT : -EIO;
}

/* Looked up once, so that the answer does not change when the thread ends. */
pid_t
handle_opener(struct handle *h)
{
	if (h->writes)
		return h->opener;
	if (caller_alive(h->reader.thread))
		h->reader.process = caller_process(h->reader.thread);
	h->reader.thread = 0;
	return h->reader.process;
}

void
handle_note_reader(struct handle *h, pid_t thread, pid_t process)
{
	h->reader.thread = thread;
	h->reader.process = process;
}

void
handle_refused(struct files *fs, const struct handle *h, int err)
{
	const struct deferred *d = h->node != NULL ? h->node->deferred : NULL;
	uint64_t dir = d != NULL ? d->dir : 0;
	struct slice name = d != NULL ? slice_str(d->name) : SLICE_EMPTY;

	if (err == -EFBIG)
		reason_note(dir, name, h->ino, err,
		    "the file would exceed the size limit of %" PRIu64 " bytes (max_file)",
		    files_max_size(fs));
	else if (err == -ENOSPC || err == -ENFILE || err == -ENOMEM)
		account_refused(fs, h->account, dir, name, h->ino, err);
}

void
handle_ref_carry(struct files *fs, struct carry *c, struct handle **h)
{
	uint64_t fh = *h != NULL ? handle_fh(*h) : HELPER_FH;

	carry_u64(c, &fh);
	if (!carry_reads(c) || fh == HELPER_FH)
		return;
	*h = handle_get(fs, &(const struct fuse_file_info){.fh = fh});
	if (*h == NULL)
		carry_damaged();
}
