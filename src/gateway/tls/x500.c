/*
 * x500.c: see x500.h.
 *
 * A name is a sequence of RDNs, an RDN a set of attributes, and an attribute an OID with a value.
 * GnuTLS's iterator reports an empty RDN as the end of the name, so this file reads the DER itself.
 */
#include "config.h"

#include "tls/x500.h"

#include <inttypes.h>

#include "base/reader.h"

enum der_tag {
	DER_OID = 6,
	DER_UTF8 = 12,
	DER_PRINTABLE = 19,
	DER_TELETEX = 20,
	DER_IA5 = 22,
	DER_GENERAL = 27,
	DER_UNIVERSAL = 28,
	DER_BMP = 30,
	DER_SEQUENCE = 48,
	DER_SET = 49,
};

enum { MAX_RDNS = 128 };

struct der {
	uint8_t tag;
	struct slice content;
	struct slice whole; /* with the tag and the length */
};

static bool
has_more(const struct reader *r)
{
	return reader_ok(r) && reader_left(r) > 0;
}

static struct der
read_der(struct reader *r)
{
	const uint8_t *start = r->ptr;
	struct der d = {.tag = reader_u8(r)};
	size_t len = reader_u8(r);

	if (len == 0x81) {
		len = reader_u8(r);
	} else if (len == 0x82) {
		len = (size_t)reader_u8(r) << 8;
		len |= reader_u8(r);
	} else if (len >= 0x80) {
		reader_fail(r);
	}
	if ((d.tag & 0x1f) == 0x1f) /* a tag of several bytes */
		reader_fail(r);
	d.content = reader_raw(r, len);
	d.whole = slice_of(start, (size_t)(r->ptr - start));
	return d;
}

/* Starts to read the content of the next element, which must have this tag. */
static struct reader
enter(struct reader *outer, enum der_tag tag)
{
	const struct der d = read_der(outer);
	struct reader inner;

	reader_init(&inner, d.content);
	if (!reader_ok(outer) || d.tag != tag)
		reader_fail(&inner);
	return inner;
}

static uint64_t
read_arc(struct reader *oid)
{
	uint64_t arc = 0;
	uint8_t byte;

	do {
		if (arc > UINT64_MAX >> 7)
			reader_fail(oid);
		byte = reader_u8(oid);
		arc = arc << 7 | (byte & 0x7f);
	} while (byte >= 0x80);
	return arc;
}

static bool
put_oid(struct buf *out, struct reader *oid)
{
	const uint64_t pair = read_arc(oid), first = pair < 80 ? pair / 40 : 2;

	buf_printf(out, "%" PRIu64 ".%" PRIu64, first, pair - 40 * first);
	while (has_more(oid))
		buf_printf(out, ".%" PRIu64, read_arc(oid));
	return reader_done(oid);
}

/* Java has keywords only for the types that RFC 2253 lists. */
static const char *
find_keyword(struct reader oid)
{
	static const char *const keywords[][2] = {
	    {"\x55\x04\x03", "CN"},
	    {"\x55\x04\x06", "C"},
	    {"\x55\x04\x07", "L"},
	    {"\x55\x04\x08", "ST"},
	    {"\x55\x04\x09", "STREET"},
	    {"\x55\x04\x0a", "O"},
	    {"\x55\x04\x0b", "OU"},
	    {"\x09\x92\x26\x89\x93\xf2\x2c\x64\x01\x01", "UID"},
	    {"\x09\x92\x26\x89\x93\xf2\x2c\x64\x01\x19", "DC"},
	};
	const struct slice bytes = reader_rest(&oid);

	for (size_t i = 0; i < sizeof(keywords) / sizeof(*keywords); i++)
		if (slice_eq(bytes, slice_str(keywords[i][0])))
			return keywords[i][1];
	return NULL;
}

static bool
is_text(uint8_t tag)
{
	static const uint8_t tags[] = {DER_UTF8, DER_PRINTABLE, DER_TELETEX, DER_IA5, DER_GENERAL,
	    DER_BMP};

	return memchr(tags, tag, sizeof(tags)) != NULL;
}

/*
 * GnuTLS spells the bytes of a UniversalString, or of a TeletexString that is not printable ASCII,
 * in hex.  The result looks like the text "#e9", and omits the type.  Stored ACLs have these
 * spellings, so each one stays with the type whose ordinary values give it; 0 stands for text.
 */
static uint8_t
type_of_hex(struct slice value)
{
	const uint8_t *bytes = value.ptr;

	if (value.len > 0 && value.len % 4 == 0 && bytes[0] == 0)
		return DER_UNIVERSAL;
	for (size_t i = 0; i < value.len; i++)
		if (bytes[i] >= 0xa0)
			return DER_TELETEX;
	return 0;
}

static unsigned
read_char(struct reader *text, uint8_t tag)
{
	const unsigned high = tag == DER_BMP ? reader_u8(text) : 0;

	return high << 8 | reader_u8(text);
}

static unsigned
read_hex_digit(struct reader *text, uint8_t tag)
{
	const unsigned c = read_char(text, tag);

	if (c >= 'a' && c <= 'f')
		return c - 'a' + 10;
	if (c < '0' || c > '9')
		reader_fail(text);
	return c - '0';
}

/* Whether this text is the spelling of a value of another type. */
static bool
imitates_hex(const struct der *value)
{
	struct reader text;
	struct buf bytes;
	bool found;

	reader_init(&text, value->content);
	if (read_char(&text, value->tag) != '#')
		return false;
	buf_init(&bytes, value->content.len);
	while (has_more(&text)) {
		const unsigned high = read_hex_digit(&text, value->tag);

		buf_u8(&bytes, (uint8_t)(high << 4 | read_hex_digit(&text, value->tag)));
	}
	found = reader_ok(&text) && (buf_error(&bytes) != 0 || type_of_hex(buf_slice(&bytes)) != 0);
	buf_fini(&bytes);
	return found;
}

/* Java 17 reads every text as UTF-8, and Java 25 by its type.  They agree on ASCII. */
static bool
put_text(struct buf *out, const struct der *value)
{
	const uint8_t *text = value->content.ptr;
	size_t start = 0, end = value->content.len; /* without the spaces around the text */

	if (value->tag == DER_BMP || imitates_hex(value))
		return false;
	while (start < end && text[start] == ' ')
		start++;
	while (end > start && text[end - 1] == ' ')
		end--;
	for (size_t i = 0; i < value->content.len; i++) {
		if (text[i] >= 0x80 && value->tag != DER_UTF8)
			return false;
		if (text[i] == '\0') {
			buf_printf(out, "\\00");
			continue;
		}
		if (i < start || i >= end || strchr(",=+<>#;\"\\", text[i]) != NULL)
			buf_u8(out, '\\');
		buf_u8(out, text[i]);
	}
	return true;
}

static bool
put_attribute(struct buf *out, struct reader *rdn)
{
	struct reader attribute = enter(rdn, DER_SEQUENCE), oid = enter(&attribute, DER_OID);
	const struct der value = read_der(&attribute);
	const char *keyword = find_keyword(oid);

	if (!reader_done(&attribute))
		return false;
	if (keyword != NULL)
		buf_printf(out, "%s", keyword);
	else if (!put_oid(out, &oid))
		return false;
	buf_u8(out, '=');
	if (keyword != NULL && is_text(value.tag))
		return put_text(out, &value);
	buf_u8(out, '#');
	for (size_t i = 0; i < value.whole.len; i++)
		buf_printf(out, "%02x", ((const uint8_t *)value.whole.ptr)[i]);
	return true;
}

static bool
put_rdn(struct buf *out, struct reader *rdn)
{
	while (put_attribute(out, rdn)) {
		if (reader_done(rdn))
			return true;
		buf_u8(out, '+');
	}
	return false;
}

/* GnuTLS omits a final NUL or odd byte, and spells invalid UTF-16 in hex. */
static bool
is_plain_bmp(struct slice value)
{
	struct reader text;
	unsigned c = ' ';

	for (reader_init(&text, value); has_more(&text);) {
		c = read_char(&text, DER_BMP);
		if ((c & 0xfc00) == 0xdc00)
			return false;
		if ((c & 0xfc00) == 0xd800 && (read_char(&text, DER_BMP) & 0xfc00) != 0xdc00)
			return false;
	}
	return reader_ok(&text) && c != 0;
}

static bool
is_printable_ascii(struct slice value)
{
	const uint8_t *bytes = value.ptr;

	for (size_t i = 0; i < value.len; i++)
		if (bytes[i] < ' ' || bytes[i] > '~')
			return false;
	return true;
}

static bool
has_own_spelling(const struct der *value)
{
	if (value->tag == DER_UNIVERSAL ||
	    (value->tag == DER_TELETEX && !is_printable_ascii(value->content)))
		return type_of_hex(value->content) == value->tag;
	if (value->tag == DER_BMP && !is_plain_bmp(value->content))
		return false;
	return !imitates_hex(value);
}

bool
x500_is_spelled_in_full(struct slice subject)
{
	struct reader all, name;

	reader_init(&all, subject);
	for (name = enter(&all, DER_SEQUENCE); has_more(&name);) {
		struct reader rdn = enter(&name, DER_SET);

		do {
			struct reader attribute = enter(&rdn, DER_SEQUENCE);
			struct der value;

			(void)enter(&attribute, DER_OID);
			value = read_der(&attribute);
			if (!reader_done(&attribute) || !has_own_spelling(&value))
				return false;
		} while (has_more(&rdn));
	}
	return reader_done(&name);
}

bool
x500_format_java(struct slice subject, struct buf *ret)
{
	struct reader all, name, rdns[MAX_RDNS];
	size_t n = 0;

	reader_init(&all, subject);
	name = enter(&all, DER_SEQUENCE);
	do
		rdns[n++] = enter(&name, DER_SET);
	while (n < MAX_RDNS && has_more(&name));
	if (!reader_done(&all) || !reader_done(&name))
		return false;
	/* RFC 2253 lists the RDNs in reverse. */
	while (n > 0) {
		if (!put_rdn(ret, &rdns[--n]))
			return false;
		if (n > 0)
			buf_u8(ret, ',');
	}
	return buf_error(ret) == 0;
}
