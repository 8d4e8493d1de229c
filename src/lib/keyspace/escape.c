/*
 * escape.c: see escape.h.
 */
#include "config.h"

#include "keyspace/escape.h"

#include <ctype.h>
#include <sodium.h>

#include "base/hex.h"
#include "command/deal.h"

enum {
	HEAD_MAX = LIMIT_NAME - KEY_DIGITS,
	HEAD_SHOWN = 200, /* bytes of a long name that stay readable */
	HASH_BYTES = 16,
	HASH_DIGITS = 2 * HASH_BYTES,
};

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
	uint8_t c = ((const uint8_t *)name.ptr)[i];

	return c == '%' || c == '/' || c < ' ' || c == 0x7f || (i == name.len - 1 && c == '~') ||
	    (i == 0 && (c == '.' || c == '#' || slice_eq(name, slice_str("4913"))));
}

size_t
gate_escape(struct slice name, char ret[GATE_NAME_BYTES], struct slice *ret_label)
{
	const uint8_t *p = name.ptr;
	size_t head = name.len - count_digits(name), len = 0, shown = 0;
	uint8_t hash[32];

	*ret_label = SLICE_EMPTY;
	if (name.len == 0)
		return 0;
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
		if (head > LIMIT_KEY_NAME ||
		    crypto_hash_sha256(hash, p, head) != 0)
			return 0;
		*ret_label = slice_of(p, head);
		len = shown + slice_copy(ret + shown, slice_str(LONG_MARK)).len;
		hex_print(hash, HASH_BYTES, ret + len);
		len += HASH_DIGITS;
	}
	return len + slice_copy(ret + len, slice_of(p + head, name.len - head)).len;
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

/* Escaping the result again ensures that no two files stand for the same name. */
bool
gate_unescape(struct slice file, struct slice label, struct buf *ret)
{
	const char *mark = memmem(file.ptr, file.len, LONG_MARK, strlen(LONG_MARK));
	size_t at = ret->len, digits_at, len;
	char again[GATE_NAME_BYTES];

	if (mark == NULL) {
		unescape_name(file, ret);
	} else {
		digits_at = (size_t)(mark - (const char *)file.ptr) + strlen(LONG_MARK) +
		    HASH_DIGITS;
		buf_raw(ret, label.ptr, label.len);
		if (digits_at < file.len)
			buf_raw(ret, (const char *)file.ptr + digits_at, file.len - digits_at);
	}
	if (buf_error(ret) != 0 || ret->len == at)
		return false;
	len = gate_escape(slice_of(ret->ptr + at, ret->len - at), again, &label);
	return slice_eq(file, slice_of(again, len));
}
