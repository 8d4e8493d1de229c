/*
 * file.c: what open files are to a node.
 */
#include "config.h"

#include <assert.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "files/open/open.h"
#include "files/open/table.h"
#include "tree/tree.h"

struct file *
file_find(struct files *fs, uint64_t ino)
{
	const struct knode *node = kview_find(fs->kview, ino);

	return node == NULL ? NULL : node->file;
}

struct file *
file_get(struct files *fs, const struct knode *node)
{
	struct file *f = node->file;

	if (f != NULL)
		return f;
	f = calloc(1, sizeof *f);
	assert(f != NULL);
	f->node = node;
	DL_APPEND(fs->known, f);
	kview_attach(fs->kview, node->ino, f);
	return f;
}

void
file_delete(struct files *fs, struct file *f)
{
	assert(f->handles == NULL && f->version == NULL);
	DL_DELETE(fs->known, f);
	free(f->undone_name);
	free(f);
}

struct handle *
file_handles(const struct knode *node)
{
	return node->file == NULL ? NULL : node->file->handles;
}

bool
file_dead(const struct knode *node)
{
	return node->own_attr && node->attr.nlink == 0 && node->alias == 0;
}

struct attr
file_attr(struct files *fs, const struct file *f)
{
	struct attr attr;

	return requests_node(fs->rq, kview_real(fs->kview, f->node->ino), &attr)
	    ? attr
	    : (struct attr){0};
}

uint64_t
files_max_size(struct files *fs)
{
	uint64_t rev = engine_rev(fs->engine);
	struct tree_meta meta;
	struct store_txn *t;

	if (fs->max_file != 0 && fs->max_file_rev == rev)
		return fs->max_file;
	t = requests_view(fs->rq);
	fs->max_file = tree_meta_get(t, &meta) ? meta.settings.max_file
					      : LIMIT_FILE_DEFAULT;
	fs->max_file_rev = rev;
	store_abort(t);
	return fs->max_file;
}

uint64_t
files_time_ns(struct files *fs)
{
	const uint64_t now_ns = engine_time_ns(fs->engine);
	const uint64_t tree_ns = tree_meta_now(engine_store(fs->engine)).time_ns;

	return MAX(now_ns, tree_ns + 1);
}

/*
 * A ttl file is refreshed by whatever says that its writer lives: soft state
 * at the leader, no commit, no event (govfs-consistency(7) T6).
 */
bool
file_refresh(struct files *fs, uint64_t ino, int *ret_err)
{
	struct attr attr;

	/* A directory says what those in it get. */
	if (requests_life(fs->rq, ino) != LIFE_TTL || !requests_node(fs->rq, ino, &attr) ||
	    S_ISDIR(attr.mode))
		return false;
	*ret_err = session_refresh(fs->session, ino);
	return true;
}
