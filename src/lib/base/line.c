/*
 * line.c: which characters a line may have.
 */
#include "config.h"

#include "base/line.h"

static size_t char_next(struct slice, uint32_t *ret);
static bool char_printed(uint32_t);

bool
line_valid(struct slice s)
{
	uint32_t c;
	size_t n;

	for (; s.len > 0; s = slice_of((const char *)s.ptr + n, s.len - n)) {
		n = char_next(s, &c);
		if (n == 0 || !char_printed(c))
			return false;
	}
	return true;
}

size_t
line_clean(struct slice s, char *ret, size_t size)
{
	size_t n, put, len = 0;
	const char *from;
	uint32_t c;

	for (; s.len > 0; s = slice_of((const char *)s.ptr + n, s.len - n)) {
		n = char_next(s, &c);
		from = n == 0 ? "?" : char_printed(c) ? s.ptr : " ";
		put = from == s.ptr ? n : 1;
		n = n == 0 ? 1 : n;
		if (*from == ' ' && (len == 0 || ret[len - 1] == ' '))
			continue;
		if (len + put > size)
			break;
		memcpy(ret + len, from, put);
		len += put;
	}
	while (len > 0 && ret[len - 1] == ' ')
		len--;
	return len;
}

size_t
line_show(struct slice s, char *ret, size_t size)
{
	const uint8_t *p;
	size_t n, len = 0;
	uint32_t c;

	for (; s.len > 0; s = slice_of((const char *)s.ptr + n, s.len - n)) {
		p = s.ptr;
		n = char_next(s, &c);
		if (n != 0 && char_printed(c)) {
			if (len + n > size)
				break;
			memcpy(ret + len, p, n);
			len += n;
			continue;
		}
		n = 1; /* the rest of a character that isn't shown is no text either */
		if (len + 4 > size)
			break;
		ret[len++] = '\\';
		for (int shift = 6; shift >= 0; shift -= 3)
			ret[len++] = (char)('0' + (*p >> shift & 7));
	}
	return len;
}

/* Bytes of the first character; 0: it isn't UTF-8 (RFC 3629). */
static size_t
char_next(struct slice s, uint32_t *ret)
{
	static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
	const uint8_t *p = s.ptr;
	size_t n = p[0] < 0x80 ? 1 : p[0] < 0xc0 ? 0 : p[0] < 0xe0 ? 2 :
	    p[0] < 0xf0 ? 3 : p[0] < 0xf8 ? 4 : 0;
	uint32_t c = n == 1 ? p[0] : p[0] & (0x7fu >> n);

	if (n == 0 || n > s.len)
		return 0;
	for (size_t i = 1; i < n; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return 0;
		c = c << 6 | (p[i] & 0x3f);
	}
	if (c < least[n] || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff))
		return 0;
	*ret = c;
	return n;
}

/* Not so controls, the ends of lines and paragraphs, and what changes the order in
 * which the text beside it is shown (Unicode's bidirectional embeddings, overrides and
 * isolates). */
static bool
char_printed(uint32_t c)
{
	return c >= 0x20 && (c < 0x7f || c > 0x9f) && (c < 0x2028 || c > 0x202e) &&
	    (c < 0x2066 || c > 0x2069);
}
