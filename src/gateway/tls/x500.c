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

/* Java 17 reads every text as UTF-8, and Java 25 by its type.  They agree on ASCII. */
static bool
put_text(struct buf *out, const struct der *value)
{
	const uint8_t *text = value->content.ptr;
	size_t start = 0, end = value->content.len; /* without the spaces around the text */

	if (value->tag == DER_BMP)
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

static bool
ends_in_bmp_nul(const struct der *value)
{
	const uint8_t *text = value->content.ptr;
	const size_t len = value->content.len;

	return value->tag == DER_BMP && len >= 2 && memcmp(text + len - 2, "\0\0", 2) == 0;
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
			if (!reader_done(&attribute) || ends_in_bmp_nul(&value))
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
