/*
 * xml.c: the little that is wanted of S3's answers.
 */
#include "config.h"

#include "bucket/bucket_internal.h"

#include <errno.h>
#include <expat.h>
#include <stdio.h>

struct reading {
	struct buf *elements;
	char text[2048]; /* a key has 1,024 bytes at most, a token little more */
	size_t len;
};

static void
on_xml_begin(void *ctx, const char *name, const char **attributes)
{
	((struct reading *)ctx)->len = 0;
}

static void
on_xml_text(void *ctx, const char *text, int len)
{
	struct reading *r = ctx;
	size_t room = sizeof(r->text) - 1 - r->len, n = (size_t)len < room ? (size_t)len : room;

	memcpy(r->text + r->len, text, n);
	r->len += n;
}

static void
on_xml_end(void *ctx, const char *name)
{
	struct reading *r = ctx;

	r->text[r->len] = '\0';
	buf_raw(r->elements, name, strlen(name) + 1);
	buf_raw(r->elements, r->text, r->len + 1);
	r->len = 0;
}

static bool
is_early_end(enum XML_Error error)
{
	switch (error) {
	case XML_ERROR_NO_ELEMENTS:
	case XML_ERROR_UNCLOSED_TOKEN:
	case XML_ERROR_PARTIAL_CHAR:
	case XML_ERROR_UNCLOSED_CDATA_SECTION:
		return true;
	default:
		return false;
	}
}

/* Who takes long over an answer sends blanks meanwhile, where XML allows none. */
int
xml_flatten(struct slice bytes, struct buf *ret)
{
	struct reading r = {.elements = ret};
	XML_Parser parser = XML_ParserCreate(NULL);
	const char *text = (const char *)bytes.ptr;
	int err = 0;

	if (parser == NULL)
		return -ENOMEM;
	for (; bytes.len > 0 && (*text == ' ' || *text == '\n'); bytes.len--)
		text++;
	XML_SetUserData(parser, &r);
	XML_SetElementHandler(parser, on_xml_begin, on_xml_end);
	XML_SetCharacterDataHandler(parser, on_xml_text);
	if (XML_Parse(parser, text, (int)bytes.len, 1) != XML_STATUS_OK)
		err = is_early_end(XML_GetErrorCode(parser)) ? -ENODATA : -EPROTO;
	XML_ParserFree(parser);
	return buf_error(ret) != 0 ? -EPROTO : err;
}

bool
xml_read(struct slice list, xml_element_fn *element, void *ctx)
{
	if (list.len == 0 || ((const char *)list.ptr)[list.len - 1] != '\0')
		return false;
	for (size_t at = 0; at < list.len;) {
		const char *name = (const char *)list.ptr + at, *text;

		at += strlen(name) + 1;
		if (at == list.len)
			return false;
		text = (const char *)list.ptr + at;
		at += strlen(text) + 1;
		element(ctx, name, text);
	}
	return true;
}

struct search {
	const char *name;
	char *ret;
	size_t size;
};

static void
on_searched(void *ctx, const char *name, const char *text)
{
	const struct search *s = ctx;

	if (strcmp(name, s->name) == 0)
		snprintf(s->ret, s->size, "%s", text);
}

void
xml_find(struct slice bytes, const char *name, char *ret, size_t size)
{
	*ret = '\0';
	(void)xml_read(bytes, on_searched, &(struct search){name, ret, size});
}
