/*
 * formats.c: is it JSON, YAML, XML or an INI file?  By the libraries that many read them with.
 */
#include "config.h"

#include <expat.h>
#include <jansson.h>
#include <stdio.h>
#include <yaml.h>

#include "checker/checker.h"

static bool
wrong_at(size_t line, size_t column, const char *what)
{
	printf("line %zu, column %zu: %s\n", line, column, what);
	return false;
}

/* Of two equal keys programs take one, and don't say which. */
static bool
check_json(struct slice text)
{
	json_error_t e;
	json_t *all = json_loadb(text.len != 0 ? text.ptr : "", text.len, JSON_DECODE_ANY |
	    JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, &e);

	if (slice_begins(text, "\xef\xbb\xbf"))
		return wrong_at(1, 1, "JSON must not start with a byte-order mark");
	if (all == NULL)
		return wrong_at((size_t)e.line, (size_t)e.column, e.text);
	json_decref(all);
	return true;
}

static bool
wrong_in_yaml(const yaml_parser_t *p, struct slice text)
{
	size_t line = 1, column = 1;

	if (p->error != YAML_READER_ERROR)
		return wrong_at(p->problem_mark.line + 1, p->problem_mark.column + 1,
		    p->problem != NULL ? p->problem : "out of memory");
	for (size_t i = 0; i < p->problem_offset && i < text.len; i++) {
		bool ends = ((const char *)text.ptr)[i] == '\n';

		line += ends;
		column = ends ? 1 : column + 1;
	}
	return wrong_at(line, column, p->problem);
}

/* All its documents; they are composed, so that an alias has to have its anchor. */
static bool
check_yaml(struct slice text)
{
	yaml_document_t document;
	yaml_parser_t p;
	bool good = true, more = true;

	if (!yaml_parser_initialize(&p))
		return wrong_at(1, 1, "out of memory");
	yaml_parser_set_input_string(&p, text.len != 0 ? text.ptr : "", text.len);
	while (more && (good = yaml_parser_load(&p, &document))) {
		more = yaml_document_get_root_node(&document) != NULL;
		yaml_document_delete(&document);
	}
	if (!good)
		(void)wrong_in_yaml(&p, text);
	yaml_parser_delete(&p);
	return good;
}

#if XML_MAJOR_VERSION == 2 && XML_MINOR_VERSION < 9
#define XML_GetCurrentLineNumber64 XML_GetCurrentLineNumber
#define XML_GetCurrentColumnNumber64 XML_GetCurrentColumnNumber
#endif

/* Well-formed; nothing outside of it is read. */
static bool
check_xml(struct slice text)
{
	XML_Parser p = XML_ParserCreate(NULL);
	bool good;

	if (p == NULL)
		return wrong_at(1, 1, "out of memory");
	good = XML_Parse(p, text.ptr, (int)text.len, XML_TRUE) == XML_STATUS_OK;
	if (!good)
		(void)wrong_at(XML_GetCurrentLineNumber64(p), XML_GetCurrentColumnNumber64(p) + 1,
		    XML_ErrorString(XML_GetErrorCode(p)));
	XML_ParserFree(p);
	return good;
}

/* NULL: it is a line that most dialects have. */
static const char *
wrong_in_ini(const char *p, size_t len, bool *has_key)
{
	size_t blanks = 0;

	while (blanks < len && (p[blanks] == ' ' || p[blanks] == '\t' || p[blanks] == '\r'))
		blanks++;
	if (memchr(p, '\0', len) != NULL)
		return "NUL byte in a text file";
	if (blanks == len || p[blanks] == ';' || p[blanks] == '#' || (blanks > 0 && *has_key))
		return NULL;
	*has_key = p[blanks] != '[';
	if (!*has_key)
		return memchr(p, ']', len) != NULL ? NULL : "missing ] after the section name";
	if (p[blanks] == '=')
		return "missing key before =";
	return memchr(p, '=', len) != NULL || memchr(p, ':', len) != NULL ? NULL :
	    "invalid INI line: expected [section], key = value or a comment";
}

/* Not by inih, which takes a line of more than 200 bytes for two. */
static bool
check_ini(struct slice text)
{
	const char *p = text.ptr;
	size_t at = slice_begins(text, "\xef\xbb\xbf") ? 3 : 0;
	bool has_key = false;

	for (size_t line = 1; at < text.len; line++) {
		const char *end = memchr(p + at, '\n', text.len - at);
		size_t len = end != NULL ? (size_t)(end - p) - at : text.len - at;
		const char *what = wrong_in_ini(p + at, len, &has_key);

		if (what != NULL)
			return wrong_at(line, 1, what);
		at += len + 1;
	}
	return true;
}

format_fn *
format_find(struct slice check)
{
	static const struct {
		const char *name;
		format_fn *fn;
	} formats[] = {{"ini", check_ini}, {"json", check_json}, {"xml", check_xml},
	    {"yaml", check_yaml}};

	for (size_t i = 0; i < sizeof(formats) / sizeof(*formats); i++) {
		if (slice_eq(check, slice_str(formats[i].name)))
			return formats[i].fn;
	}
	return NULL;
}
