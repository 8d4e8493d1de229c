/*
 * names.c: see names.h.
 */
#include "config.h"

#include "zk/names.h"

#include "keyspace/escape.h"

enum { SPACE_BYTES = 16 }; /* of the tree's paths are before the space's */

/* The character at *at, which moves behind it; 0: that is no UTF-8 of 16 bits. */
static uint32_t
next_character(const uint8_t **at, const uint8_t *end)
{
	static const uint32_t least[] = {0, 0x80, 0x800};
	uint32_t c = *(*at)++;
	int more = c < 0x80 ? 0 : (c & 0xe0) == 0xc0 ? 1 : (c & 0xf0) == 0xe0 ? 2 : -1;

	if (more < 0 || end - *at < more)
		return 0;
	c &= more == 0 ? 0x7f : 0x3fu >> more;
	for (int i = 0; i < more; i++) {
		if ((**at & 0xc0) != 0x80)
			return 0;
		c = c << 6 | (*(*at)++ & 0x3fu);
	}
	return c < least[more] ? 0 : c;
}

/* As ZooKeeper's PathUtils has it. */
static bool
name_valid(struct slice name)
{
	const uint8_t *at = name.ptr, *end = at + name.len;

	if (name.len == 0 || slice_eq(name, slice_str(".")) || slice_eq(name, slice_str("..")))
		return false;
	while (at < end) {
		uint32_t c = next_character(&at, end);

		if (c < 0x20 || c == '/' || (c >= 0x7f && c <= 0x9f) ||
		    (c >= 0xd800 && c <= 0xf8ff) || c >= 0xfff0)
			return false;
	}
	return true;
}

bool
znode_to_file(struct slice path, struct znode_file *ret)
{
	const char *at = path.ptr, *end = at + path.len;

	ret->len = ret->parent_len = 0;
	ret->label = SLICE_EMPTY;
	if (path.len == 0 || *at != '/')
		return false;
	while (path.len > 1 && at < end) {
		const char *slash = memchr(at + 1, '/', (size_t)(end - at - 1));
		struct slice name = slice_of(at + 1,
		    (size_t)((slash != NULL ? slash : end) - at - 1));
		char file[GATE_NAME_BYTES];
		size_t len = name_valid(name) ? gate_escape(name, file, &ret->label) : 0;

		if (len == 0 || ret->len + 1 + len > sizeof(ret->path) - SPACE_BYTES)
			return false;
		ret->parent_len = ret->len;
		if (ret->len > 0)
			ret->path[ret->len++] = '/';
		ret->len += slice_copy(ret->path + ret->len, slice_of(file, len)).len;
		at += 1 + name.len;
	}
	return true;
}

bool
znode_of_file(struct slice name, struct slice label, struct buf *ret)
{
	size_t at = ret->len;

	return gate_unescape(name, label, ret) &&
	    name_valid(slice_of(ret->ptr + at, ret->len - at));
}
