/*
 * formats.c: is it JSON, YAML, XML or an INI file?  By the libraries that many read them with.
 */
#include "config.h"

#include <ctype.h>
#include <expat.h>
#include <iconv.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <yaml.h>

#include "checker/checker.h"
#include "base/properties.h"
#include "rules/validators.h"

static bool
wrong_at(size_t line, size_t column, const char *what)
{
	printf("line %zu, column %zu: %s\n", line, column, what);
	return false;
}

static bool
wrong_at_byte(struct slice text, size_t offset, const char *what)
{
	size_t line = 1, column = 1;

	for (size_t i = 0; i < offset && i < text.len; i++) {
		bool ends = ((const char *)text.ptr)[i] == '\n';

		line += ends;
		column = ends ? 1 : column + 1;
	}
	return wrong_at(line, column, what);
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
	/* Jansson can take a NUL byte for the end of the text. */
	return strnlen(text.ptr, text.len) == text.len ||
	    wrong_at_byte(text, strnlen(text.ptr, text.len), "NUL byte in a text file");
}

static bool
wrong_in_yaml(const yaml_parser_t *p, struct slice text)
{
	if (p->error == YAML_SCANNER_ERROR && p->unread > 0 && *p->buffer.pointer == '\t')
		return wrong_at(p->problem_mark.line + 1, p->problem_mark.column + 1,
		    "a tab is not allowed here; indent with spaces");
	if (p->error != YAML_READER_ERROR)
		return wrong_at(p->problem_mark.line + 1, p->problem_mark.column + 1,
		    p->problem != NULL ? p->problem : "out of memory");
	return wrong_at_byte(text, p->problem_offset, p->problem);
}

/* Unquoted, 1 and true are not the same keys as "1" and "true". */
static bool
is_typed_scalar(const yaml_node_t *key)
{
	static const char *const words[] = {"~", "null", "true", "false", "yes", "no", "on", "off"};
	const char *text = (const char *)key->data.scalar.value;
	char *end;

	if (key->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
		return false;
	for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++) {
		if (strcasecmp(text, words[i]) == 0)
			return true;
	}
	(void)strtod(text, &end);
	return *end == '\0';
}

/* `seen' maps the mapping's earlier keys to their lines.  Loaders accept repeated merge keys. */
static bool
is_new_key(json_t *seen, const yaml_node_t *key)
{
	const json_t *first;
	char what[160], *id;
	const char *text;

	if (key->type != YAML_SCALAR_NODE)
		return true;
	text = (const char *)key->data.scalar.value;
	if (strcmp(text, "<<") == 0 || strlen(text) != key->data.scalar.length)
		return true;
	if (asprintf(&id, "%d%s %s", is_typed_scalar(key), (const char *)key->tag, text) < 0)
		return wrong_at(1, 1, "out of memory");
	first = json_object_get(seen, id);
	if (first != NULL)
		snprintf(what, sizeof(what), "duplicate key \"%.80s\", first used on line %lld",
		    text, (long long)json_integer_value(first));
	else if (json_object_set_new_nocheck(seen, id,
	    json_integer((json_int_t)key->start_mark.line + 1)) != 0)
		snprintf(what, sizeof(what), "out of memory");
	else
		*what = '\0';
	free(id);
	return *what == '\0' ||
	    wrong_at(key->start_mark.line + 1, key->start_mark.column + 1, what);
}

static bool
has_unique_keys(yaml_document_t *doc)
{
	bool unique = true;

	for (const yaml_node_t *n = doc->nodes.start; unique && n != doc->nodes.top; n++) {
		json_t *seen;

		if (n->type != YAML_MAPPING_NODE)
			continue;
		seen = json_object();
		for (const yaml_node_pair_t *pair = n->data.mapping.pairs.start;
		    unique && pair != n->data.mapping.pairs.top; pair++)
			unique = is_new_key(seen, yaml_document_get_node(doc, pair->key));
		json_decref(seen);
	}
	return unique;
}

/* Jansson has a limit of its own, and INI and properties files do not nest. */
enum { DEPTH_MAX = 256 };
#define TOO_DEEP "nested more than 256 levels deep"

/* LibYAML takes quadratic time on nested input.  Syntax errors are left to the loader. */
static bool
has_shallow_yaml(struct slice text)
{
	yaml_event_t e;
	yaml_parser_t p;
	unsigned depth = 0;
	bool good = true, more = true;

	if (!yaml_parser_initialize(&p))
		return wrong_at(1, 1, "out of memory");
	yaml_parser_set_input_string(&p, text.len != 0 ? text.ptr : "", text.len);
	while (good && more && yaml_parser_parse(&p, &e)) {
		depth += e.type == YAML_SEQUENCE_START_EVENT || e.type == YAML_MAPPING_START_EVENT;
		depth -= e.type == YAML_SEQUENCE_END_EVENT || e.type == YAML_MAPPING_END_EVENT;
		more = e.type != YAML_STREAM_END_EVENT;
		if (depth > DEPTH_MAX)
			good = wrong_at(e.start_mark.line + 1, e.start_mark.column + 1, TOO_DEEP);
		yaml_event_delete(&e);
	}
	yaml_parser_delete(&p);
	return good;
}

/* All its documents; they are composed, so that an alias has to have its anchor. */
static bool
check_yaml(struct slice text)
{
	yaml_document_t document;
	yaml_parser_t p;
	bool good = true, more = true, unique = true;

	if (!has_shallow_yaml(text))
		return false;
	if (!yaml_parser_initialize(&p))
		return wrong_at(1, 1, "out of memory");
	yaml_parser_set_input_string(&p, text.len != 0 ? text.ptr : "", text.len);
	while (more && unique && (good = yaml_parser_load(&p, &document))) {
		more = yaml_document_get_root_node(&document) != NULL;
		unique = has_unique_keys(&document);
		yaml_document_delete(&document);
	}
	if (!good)
		(void)wrong_in_yaml(&p, text);
	yaml_parser_delete(&p);
	return good && unique;
}

#if XML_MAJOR_VERSION == 2 && XML_MINOR_VERSION < 9
#define XML_GetCurrentLineNumber64 XML_GetCurrentLineNumber
#define XML_GetCurrentColumnNumber64 XML_GetCurrentColumnNumber
#endif

enum { ENCODING_NAME = 64 };

static int
note_encoding(void *ret, const XML_Char *name, XML_Encoding *info)
{
	(void)info;
	snprintf(ret, ENCODING_NAME, "%s", name);
	return XML_STATUS_ERROR;
}

struct xml_nesting {
	XML_Parser parser;
	unsigned depth;
};

static void
enter_element(void *nesting, const XML_Char *name, const XML_Char **attributes)
{
	struct xml_nesting *n = nesting;

	if (++n->depth > DEPTH_MAX)
		(void)XML_StopParser(n->parser, XML_FALSE);
}

static void
leave_element(void *nesting, const XML_Char *name)
{
	((struct xml_nesting *)nesting)->depth--;
}

/* If Expat does not know the declared encoding, nothing is printed and `ret_unknown' is set. */
static bool
parse_xml(struct slice text, const char *encoding, char ret_unknown[ENCODING_NAME])
{
	XML_Parser p = XML_ParserCreate(encoding);
	struct xml_nesting nesting = {p, 0};
	bool good;

	*ret_unknown = '\0';
	if (p == NULL)
		return wrong_at(1, 1, "out of memory");
	XML_SetUserData(p, &nesting);
	XML_SetElementHandler(p, enter_element, leave_element);
	XML_SetUnknownEncodingHandler(p, note_encoding, ret_unknown);
	good = XML_Parse(p, text.ptr, (int)text.len, XML_TRUE) == XML_STATUS_OK;
	if (!good && *ret_unknown == '\0')
		(void)wrong_at(XML_GetCurrentLineNumber64(p), XML_GetCurrentColumnNumber64(p) + 1,
		    XML_GetErrorCode(p) == XML_ERROR_ABORTED ? TOO_DEEP :
		    XML_ErrorString(XML_GetErrorCode(p)));
	XML_ParserFree(p);
	return good;
}

/* Well-formed; nothing outside of it is read. */
static bool
check_xml(struct slice text)
{
	char encoding[ENCODING_NAME], *in = (char *)(uintptr_t)text.ptr, *utf8, *out;
	size_t in_left = text.len, out_left = 4 * text.len;
	bool good = parse_xml(text, NULL, encoding);
	iconv_t converter;

	if (*encoding == '\0')
		return good;
	converter = iconv_open("UTF-8", encoding);
	if (converter == (iconv_t)-1)
		return wrong_at(1, 1, "unknown encoding; 'iconv --list' shows the known ones");
	out = utf8 = malloc(out_left);
	if (utf8 == NULL)
		good = wrong_at(1, 1, "out of memory");
	else if (iconv(converter, &in, &in_left, &out, &out_left) == (size_t)-1)
		good = wrong_at_byte(text, text.len - in_left,
		    "the byte is not valid in the declared encoding");
	else
		good = parse_xml(slice_of(utf8, (size_t)(out - utf8)), "UTF-8", encoding);
	free(utf8);
	(void)iconv_close(converter);
	return good;
}

struct ini_state {
	size_t key_indent; /* lines that are indented further continue the value; SIZE_MAX: none */
	bool continued;	   /* the previous line ended with a backslash */
	bool in_section;
};

/* One word, such as MySQL's skip-name-resolve, and perhaps a comment. */
static bool
is_bare_key(const char *p, size_t len)
{
	size_t i = 0;

	while (i < len && (isalnum((unsigned char)p[i]) || strchr("_-.", p[i]) != NULL))
		i++;
	while (i < len && isblank((unsigned char)p[i]))
		i++;
	return i == len || p[i] == '#' || p[i] == ';';
}

/* NULL: it is a line that most dialects have. */
static const char *
wrong_in_ini(const char *p, size_t len, struct ini_state *state)
{
	bool continues = state->continued;
	size_t indent = 0;

	if (memchr(p, '\0', len) != NULL)
		return "NUL byte in a text file; if the file is UTF-16, save it as UTF-8";
	while (len > 0 && isspace((unsigned char)p[len - 1]))
		len--;
	for (; len > 0 && isspace((unsigned char)*p); p++, len--)
		indent++;
	/* '!' starts a comment in .properties files, and an include in my.cnf. */
	if (len > 0 && strchr(";#!", *p) != NULL)
		return NULL;
	state->continued = len > 0 && p[len - 1] == '\\';
	if (len == 0 || continues || indent > state->key_indent)
		return NULL;
	state->key_indent = *p == '[' ? SIZE_MAX : indent;
	state->in_section |= *p == '[';
	if (*p == '[')
		return memchr(p, ']', len) != NULL ? NULL : "missing ] after the section name";
	if (*p == '=')
		return "missing key before =";
	if (memchr(p, '=', len) != NULL || memchr(p, ':', len) != NULL ||
	    (state->in_section && is_bare_key(p, len)))
		return NULL;
	return "invalid INI line: expected [section], key = value or a comment";
}

/* Not by inih, which takes a line of more than 200 bytes for two. */
static bool
check_ini(struct slice text)
{
	const char *p = text.ptr;
	size_t at = slice_begins(text, "\xef\xbb\xbf") ? 3 : 0;
	struct ini_state state = {.key_indent = SIZE_MAX};

	for (size_t line = 1; at < text.len; line++) {
		const char *end = memchr(p + at, '\n', text.len - at);
		size_t len = end != NULL ? (size_t)(end - p) - at : text.len - at;
		const char *what = wrong_in_ini(p + at, len, &state);

		if (what != NULL)
			return wrong_at(line, 1, what);
		at += len + 1;
	}
	return true;
}

/* `echo "$unset" > file' leaves a newline, which is as useless as nothing. */
static bool
check_nonempty(struct slice text)
{
	for (size_t i = slice_begins(text, "\xef\xbb\xbf") ? 3 : 0; i < text.len; i++) {
		if (!isspace(((const unsigned char *)text.ptr)[i]))
			return true;
	}
	puts("the file is empty or contains only white space");
	return false;
}

static bool
check_properties(struct slice text)
{
	struct properties_error error;
	json_t *values = properties_parse(text, &error);

	if (values == NULL)
		return wrong_at(error.line, 1, error.reason);
	json_decref(values);
	return true;
}

format_fn *
format_find(struct slice check)
{
	static format_fn *const formats[] = {[VALIDATOR_INI] = check_ini,
	    [VALIDATOR_JSON] = check_json, [VALIDATOR_NONEMPTY] = check_nonempty,
	    [VALIDATOR_PROPERTIES] = check_properties,
	    [VALIDATOR_XML] = check_xml, [VALIDATOR_YAML] = check_yaml, [VALIDATOR_PROGRAM] = NULL};

	return formats[validator_kind(check)];
}
