/*
 * names.c: see names.h.
 */
#include "config.h"

#include "zk/names.h"

#include <ctype.h>
#include <openssl/sha.h>

#include "base/hex.h"
#include "command/deal.h"

enum {
	HEAD_MAX = LIMIT_NAME - KEY_DIGITS,
	HEAD_SHOWN = 200, /* of a long one */
	HASH_BYTES = 16,
	SPACE_BYTES = 16, /* of the tree's paths are before the space's */
};
#define LONG_MARK "%+"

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

static size_t
count_digits(struct slice name)
{
	for (size_t i = 1; i <= KEY_DIGITS; i++)
		if (i > name.len || !isdigit(((const uint8_t *)name.ptr)[name.len - i]))
			return 0;
	return KEY_DIGITS;
}

static bool
is_escaped(struct slice name, size_t i)
{
	char c = ((const char *)name.ptr)[i];

	return c == '%' || (i == name.len - 1 && c == '~') ||
	    (i == 0 && (c == '.' || c == '#' || slice_eq(name, slice_str("4913"))));
}

/* ret has room for LIMIT_NAME and an escape.  The length; 0: no file can be that. */
static size_t
file_name(struct slice name, char *ret, struct slice *ret_label)
{
	const uint8_t *p = name.ptr;
	size_t head = name.len - count_digits(name), len = 0, shown = 0;
	uint8_t hash[SHA256_DIGEST_LENGTH];

	*ret_label = SLICE_EMPTY;
	for (size_t i = 0; i < head && len <= HEAD_MAX; i++) {
		if (len <= HEAD_SHOWN && (p[i] & 0xc0) != 0x80)
			shown = len;
		if (!is_escaped(name, i)) {
			ret[len++] = (char)p[i];
			continue;
		}
		ret[len++] = '%';
		ret[len++] = "0123456789ABCDEF"[p[i] >> 4];
		ret[len++] = "0123456789ABCDEF"[p[i] & 15];
	}
	if (len > HEAD_MAX) {
		if (head > LIMIT_XATTR_VALUE)
			return 0;
		*ret_label = slice_of(p, head);
		len = shown + slice_copy(ret + shown, slice_str(LONG_MARK)).len;
		hex_print(SHA256(p, head, hash), HASH_BYTES, ret + len);
		len += 2 * HASH_BYTES;
	}
	return len + slice_copy(ret + len, slice_of(p + head, name.len - head)).len;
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
		char file[LIMIT_NAME + 4];
		size_t len = name_valid(name) ? file_name(name, file, &ret->label) : 0;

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

static void
unescape_name(struct slice name, struct buf *ret)
{
	const char *p = name.ptr;

	for (size_t i = 0; i < name.len; i++) {
		uint8_t c = (uint8_t)p[i];

		if (c == '%' && i + 2 < name.len &&
		    hex_parse((const char[]){p[i + 1], p[i + 2], '\0'}, &c, 1) == 0)
			i += 2;
		buf_u8(ret, c);
	}
}

/* Whatever it seems to stand for: the rules have to lead from that to this name. */
bool
znode_of_file(struct slice name, struct slice label, struct buf *ret)
{
	const char *mark = memmem(name.ptr, name.len, LONG_MARK, strlen(LONG_MARK));
	size_t at = ret->len, digits_at;
	char file[LIMIT_NAME + 4];
	struct slice znode;

	if (mark == NULL) {
		unescape_name(name, ret);
	} else {
		digits_at = (size_t)(mark - (const char *)name.ptr) + strlen(LONG_MARK) +
		    2 * HASH_BYTES;
		buf_raw(ret, label.ptr, label.len);
		if (digits_at < name.len)
			buf_raw(ret, (const char *)name.ptr + digits_at, name.len - digits_at);
	}
	if (buf_error(ret) != 0 || ret->len == at)
		return false;
	znode = slice_of(ret->ptr + at, ret->len - at);
	return name_valid(znode) && slice_eq(name, slice_of(file, file_name(znode, file, &label)));
}
