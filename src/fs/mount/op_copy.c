/*
 * op_copy.c: copies from file to file within the tree.
 *
 * Without this the kernel copies through its page cache (cp(1) begins so).
 */
#include "config.h"

#include <errno.h>

#include "mount/mount_internal.h"

/*
 * The kernel asks for no more than what it takes for the file's size.  That may be
 * another version's, where a program on this host writes it in place: then it is
 * told that this can't be done, and its caller reads and writes.
 */
static bool
is_cut(const struct handle *from, uint64_t off, size_t size)
{
	return off == 0 && from->pin != NULL && size < from->pin->size &&
	    reading_changed(from);
}

/* The answer to a WRITE and to this is the same. */
void
op_copy_file_range(fuse_req_t req, fuse_ino_t ino, off_t off,
    struct fuse_file_info *fi, fuse_ino_t ino2, off_t off2,
    struct fuse_file_info *fi2, size_t size, int flags)
{
	struct mount *m = mount_of(req);
	struct handle *from = handle_get(m->files, fi),
		      *to = handle_get(m->files, fi2);
	struct iovec iov[SHOWN_PARTS];
	struct buf bytes;
	int n;

	if (kview_is_outside(ino) || kview_is_outside(ino2)) { /* not so */
		reply_errno(req, -EOPNOTSUPP);
		return;
	}
	if (from == NULL || to == NULL || handle_lost(m->files, from)) {
		reply_errno(req, -EIO);
		return;
	}
	n = read_parts(m->files, from, &(const struct read){req, (uint64_t)off, size}, iov);
	if (n >= 0 && is_cut(from, (uint64_t)off, size))
		n = -EINVAL;
	if (n < 0) {
		reply_errno(req, n);
		return;
	}
	buf_init(&bytes, 2 * LIMIT_FILE_MAX);
	for (int i = 0; i < n; i++)
		buf_raw(&bytes, iov[i].iov_base, iov[i].iov_len);
	fi2->flags = to->flags;
	if (bytes.len == 0)
		fuse_reply_write(req, 0);
	else
		op_write(req, ino2, (const char *)bytes.ptr, bytes.len, off2,
		    fi2);
	buf_fini(&bytes);
}
