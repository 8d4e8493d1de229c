/*
 * text.c: what marks an encoding, and what ends a line.
 */
#include "config.h"

#include "base/text.h"

#include <errno.h>

enum encoding { UTF_8, UTF_16LE, UTF_16BE };

static enum encoding encoding_of(struct slice *);
static uint32_t next_char(struct slice *, enum encoding);
static uint32_t next_unit(struct slice *, enum encoding);
static size_t put_utf8(uint32_t, char ret[4]);

int
text_decode(struct slice bytes, char *ret, size_t size, size_t *ret_len)
{
	enum encoding encoding = encoding_of(&bytes);
	uint32_t c, before = 0;
	char out[4];
	size_t n;

	*ret_len = 0;
	for (; bytes.len > 0; before = c) {
		c = next_char(&bytes, encoding);
		if (c == 0)
			return -EILSEQ;
		if (c == '\n' && before == '\r')
			continue;
		if (encoding == UTF_8) {
			out[0] = (char)(c == '\r' ? '\n' : c);
			n = 1;
			/* U+00A0, in two bytes */
			if (c == 0xa0 && before == 0xc2) {
				ret[*ret_len - 1] = ' ';
				continue;
			}
		} else {
			n = put_utf8(c == '\r' ? '\n' : c == 0xa0 ? ' ' : c,
			    out);
		}
		if (*ret_len + n >= size)
			return -EFBIG;
		memcpy(ret + *ret_len, out, n);
		*ret_len += n;
	}
	ret[*ret_len] = '\0';
	return 0;
}

bool
text_ends(struct slice text, const char *suffix)
{
	const size_t len = strlen(suffix);

	return text.len >= len && memcmp((const char *)text.ptr + text.len - len, suffix, len) == 0;
}

/* By its mark, which is dropped; or, since a configuration is mostly ASCII, by
 * where the zero bytes are. */
static enum encoding
encoding_of(struct slice *s)
{
	static const struct {
		const char *mark;
		size_t len;
		enum encoding encoding;
	} marks[] = {{"\xef\xbb\xbf", 3, UTF_8}, {"\xff\xfe", 2, UTF_16LE},
	    {"\xfe\xff", 2, UTF_16BE}};
	const uint8_t *p = s->ptr;

	for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
		if (s->len < marks[i].len ||
		    memcmp(p, marks[i].mark, marks[i].len) != 0)
			continue;
		*s = slice_of(p + marks[i].len, s->len - marks[i].len);
		return marks[i].encoding;
	}
	if (s->len >= 4 && p[0] != 0 && p[1] == 0 && p[2] != 0 && p[3] == 0)
		return UTF_16LE;
	if (s->len >= 4 && p[0] == 0 && p[1] != 0 && p[2] == 0 && p[3] != 0)
		return UTF_16BE;
	return UTF_8;
}

/* Of UTF-8 a byte: the parser looks at nothing above ASCII.  0: an error. */
static uint32_t
next_char(struct slice *s, enum encoding encoding)
{
	uint32_t c = next_unit(s, encoding), low;

	if (encoding == UTF_8 || c < 0xd800 || c > 0xdfff)
		return c;
	if (c > 0xdbff || s->len < 2)
		return 0;
	low = next_unit(s, encoding);
	if (low < 0xdc00 || low > 0xdfff)
		return 0;
	return 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
}

static uint32_t
next_unit(struct slice *s, enum encoding encoding)
{
	const uint8_t *p = s->ptr;
	size_t n = encoding == UTF_8 ? 1 : 2;

	if (s->len < n) { /* half of one */
		s->len = 0;
		return 0;
	}
	*s = slice_of(p + n, s->len - n);
	if (encoding == UTF_8)
		return p[0];
	return encoding == UTF_16LE ? (uint32_t)(p[0] | p[1] << 8)
				    : (uint32_t)(p[0] << 8 | p[1]);
}

static size_t
put_utf8(uint32_t c, char ret[4])
{
	size_t n = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
	static const uint8_t first[] = {0, 0, 0xc0, 0xe0, 0xf0};

	for (size_t i = n - 1; i > 0; i--, c >>= 6)
		ret[i] = (char)(0x80 | (c & 0x3f));
	ret[0] = (char)(first[n] | c);
	return n;
}
