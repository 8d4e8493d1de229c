/*
 * restore.c: the paths of a restore.
 */
#include "config.h"

#include "command/command.h"

#include <errno.h>

void
restore_add(struct buf *b, uint64_t rev, struct slice path)
{
	buf_u64(b, rev);
	buf_slice16(b, path);
}

/* Names that the tree could have, and single slashes between them. */
bool
path_valid(struct slice path)
{
	const char *name = path.ptr, *end = name + path.len, *slash;

	if (path.len == 0 || memchr(name, '\0', path.len) != NULL)
		return false;
	for (;; name = slash + 1) {
		slash = memchr(name, '/', (size_t)(end - name));
		struct slice one = slice_of(name, (size_t)((slash == NULL ? end : slash) - name));

		if (one.len == 0 || one.len > LIMIT_NAME || slice_eq(one, slice_str(".")) ||
		    slice_eq(one, slice_str("..")))
			return false;
		if (slash == NULL)
			return true;
	}
}

struct slice
path_next(struct slice *path)
{
	const char *p = path->ptr;
	struct slice name;
	size_t len = 0;

	while (path->len > 0 && *p == '/')
		*path = slice_of(++p, path->len - 1);
	while (len < path->len && p[len] != '/')
		len++;
	name = slice_of(p, len);
	*path = slice_of(p + len, path->len - len);
	return name;
}

int
restore_next(struct reader *r, uint64_t *ret_rev, struct slice *ret_path)
{
	struct slice path;
	uint64_t rev;

	if (reader_done(r))
		return 0;
	rev = reader_u64(r);
	path = reader_slice16(r, LIMIT_PATH);
	if (!reader_ok(r) || !path_valid(path))
		return -EBADMSG;
	*ret_rev = rev;
	*ret_path = path;
	return 1;
}
