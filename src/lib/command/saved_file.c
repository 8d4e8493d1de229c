/*
 * saved_file.c: see saved_file.h.
 */
#include "config.h"

#include "command/saved_file.h"

#include <sys/stat.h>

#include <string.h>

void
saved_file_add_content(struct buf *b, struct slice content)
{
	buf_slice32(b, content);
}

void
saved_file_add_xattr(struct buf *b, struct slice name, struct slice value)
{
	buf_slice16(b, name);
	buf_slice32(b, value);
}

struct slice
saved_file_content(struct reader *r)
{
	return reader_slice32(r, LIMIT_FILE_MAX);
}

bool
saved_file_next_xattr(struct reader *r, struct slice *ret_name, struct slice *ret_value)
{
	if (reader_left(r) == 0)
		return false;
	*ret_name = reader_slice16(r, LIMIT_XATTR_NAME);
	*ret_value = reader_slice32(r, LIMIT_FILE_MAX);
	return reader_ok(r);
}

static bool
is_c_string(struct slice text)
{
	return text.len != 0 && memchr(text.ptr, '\0', text.len) == NULL;
}

bool
saved_file_valid(struct slice data, uint32_t mode)
{
	struct slice content, name, value;
	unsigned n_xattrs = 0;
	struct reader r;

	if (!S_ISREG(mode) && !S_ISLNK(mode))
		return false;
	reader_init(&r, data);
	content = saved_file_content(&r);
	if (S_ISLNK(mode) && (content.len > LIMIT_SYMLINK || !is_c_string(content)))
		return false;
	while (saved_file_next_xattr(&r, &name, &value)) {
		if (!is_c_string(name) || ++n_xattrs > LIMIT_XATTRS)
			return false;
	}
	return reader_done(&r);
}
