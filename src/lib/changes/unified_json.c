/*
 * unified_json.c: a diff as a JSON string, in which different contents never look the same.
 */
#include "config.h"

#include "changes/unified_json.h"

#include <stdlib.h>

#include "changes/unified.h"

static uint32_t
utf16_unit(const uint8_t *p, bool is_big_endian)
{
	return is_big_endian ? (uint32_t)p[0] << 8 | p[1] : (uint32_t)p[1] << 8 | p[0];
}

size_t
utf8_put(char *out, uint32_t c)
{
	static const uint8_t leads[] = {0, 0x00, 0xc0, 0xe0, 0xf0};
	const size_t len = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;

	for (size_t i = len - 1; i > 0; i--, c >>= 6)
		out[i] = (char)(0x80 | (c & 0x3f));
	out[0] = (char)(leads[len] | c);
	return len;
}

struct decoded_text
decode_utf16(struct slice content)
{
	const bool is_big_endian = slice_begins(content, "\xfe\xff");
	const uint8_t *p = content.ptr;
	size_t len = 0;
	char *out;

	if ((!is_big_endian && !slice_begins(content, "\xff\xfe")) || content.len % 2 != 0)
		return (struct decoded_text){.text = content};
	out = malloc(content.len / 2 * 3);
	if (out == NULL)
		return (struct decoded_text){.text = content};
	for (size_t at = 2; at < content.len; at += 2) {
		uint32_t c = utf16_unit(p + at, is_big_endian);
		const uint32_t low = at + 2 < content.len ?
		    utf16_unit(p + at + 2, is_big_endian) : 0;

		if ((c & 0xfc00) == 0xd800 && (low & 0xfc00) == 0xdc00) {
			c = 0x10000 + ((c & 0x3ff) << 10 | (low & 0x3ff));
			at += 2;
		}
		len += utf8_put(out + len, c);
	}
	return (struct decoded_text){slice_of(out, len),
	    is_big_endian ? "UTF-16BE" : "UTF-16LE", out};
}

bool
is_utf8_text(const char *p, size_t len)
{
	json_t *text = memchr(p, '\0', len) == NULL ? json_stringn(p, len) : NULL;
	const bool is_valid = text != NULL;

	json_decref(text);
	return is_valid;
}

/* Backslashes are doubled in every line, so that no text can pose as an escaped byte. */
static void
escape_line(const char *line, size_t len, FILE *f)
{
	const bool is_text = is_utf8_text(line, len);

	for (size_t i = 0; i < len; i++) {
		const unsigned char c = (unsigned char)line[i];

		if (c == '\0' || (c >= 0x80 && !is_text))
			fprintf(f, "\\x%02x", c);
		else if (c == '\\' && i > 0)
			fputs("\\\\", f);
		else
			putc(c, f);
	}
}

static json_t *
escaped_string(const char *diff, size_t diff_len)
{
	char *text = NULL;
	size_t len = 0;
	FILE *f = open_memstream(&text, &len);
	json_t *string;

	if (f == NULL)
		return NULL;
	for (size_t at = 0, n; at < diff_len; at += n) {
		const char *end = memchr(diff + at, '\n', diff_len - at);

		n = end != NULL ? (size_t)(end + 1 - diff) - at : diff_len - at;
		escape_line(diff + at, n, f);
	}
	fputs("\\ Not UTF-8: other bytes are shown as \\xNN, and a backslash as \\\\\n", f);
	string = fclose(f) == 0 ? json_stringn(text, len) : NULL;
	free(text);
	return string;
}

json_t *
unified_json(const char *old_path, struct slice old, const char *new_path, struct slice now)
{
	char *text = NULL;
	size_t len = 0;
	const struct diff_output out = {.f = open_memstream(&text, &len)};
	struct decoded_text was, is;
	json_t *diff = NULL;

	if (out.f == NULL)
		return NULL;
	was = decode_utf16(old);
	is = decode_utf16(now);
	unified_print(&out, old_path, was.text, new_path, is.text);
	if (was.encoding != NULL && !slice_eq(old, now))
		fprintf(out.f, "\\ The old version is in %s\n", was.encoding);
	if (is.encoding != NULL && !slice_eq(old, now))
		fprintf(out.f, "\\ The new version is in %s\n", is.encoding);
	if (fclose(out.f) == 0)
		diff = is_utf8_text(text, len) ? json_stringn(text, len) :
		    escaped_string(text, len);
	free(was.converted);
	free(is.converted);
	free(text);
	return diff;
}
