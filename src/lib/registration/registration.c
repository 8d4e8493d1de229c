/*
 * registration.c: see registration.h.
 */
#include "config.h"

#include "registration/registration.h"

#include <sys/param.h>

#include <arpa/inet.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/line.h"
#include "registration/nacos_file.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define BYTE_ORDER_MARK "\xef\xbb\xbf"
#define NO_BREAK_SPACE "\xc2\xa0" /* comes with text that is pasted from a web page */

enum { DNS_LABEL_MAX = 63 };

static struct slice
skip_bytes(struct slice text, size_t n)
{
	return n < text.len ? slice_of((const char *)text.ptr + n, text.len - n) : slice_str("");
}

/* Like strspn(3). */
static size_t
span_of(struct slice text, const char *accepted)
{
	const char *p = text.ptr;
	size_t len = 0;

	while (len < text.len && p[len] != '\0' && strchr(accepted, p[len]) != NULL)
		len++;
	return len;
}

/* A last label of digits is a mistyped IP address. */
bool
address_is_host_name(const char *name)
{
	for (;;) {
		const size_t len = strspn(name, LETTERS DIGITS "-_");

		if (len == 0 || len > DNS_LABEL_MAX || *name == '-')
			return false;
		if (name[len] != '.' && name[len] != '\0')
			return false;
		if (name[len] == '\0' || name[len + 1] == '\0') /* a dot ends an absolute name */
			return strspn(name, DIGITS) != len;
		name += len + 1;
	}
}

/* nginx would take "unix:80" for the path of a socket. */
bool
address_parse(struct slice text, struct address *a)
{
	struct in6_addr ip;
	const char *colon;
	bool is_v6;

	*a = (struct address){0};
	if (text.len >= sizeof(a->text) || span_of(text, LETTERS DIGITS "-_.:[]") != text.len)
		return false;
	(void)slice_copy(a->text, text);
	colon = strrchr(a->text, ':');
	if (colon == NULL || colon[1] < '1' || colon[1 + strspn(colon + 1, DIGITS)] != '\0' ||
	    strtoul(colon + 1, NULL, 10) > UINT16_MAX)
		return false;
	is_v6 = a->text[0] == '[' && colon[-1] == ']';
	memcpy(a->host, a->text + is_v6, (size_t)(colon - a->text) - (is_v6 ? 2 : 0));
	a->is_ip = inet_pton(is_v6 ? AF_INET6 : AF_INET, a->host, &ip) == 1;
	return a->is_ip ||
	    (!is_v6 && address_is_host_name(a->host) && strcasecmp(a->host, "unix") != 0);
}

/* Of the white space character at the start; 0: there is none. */
static size_t
blank_length(struct slice text)
{
	if (slice_begins(text, NO_BREAK_SPACE))
		return strlen(NO_BREAK_SPACE);
	return span_of(slice_of(text.ptr, MIN(text.len, 1)), " \t\r\n");
}

/* Takes a word off the text.  Empty at the end. */
static struct slice
next_word(struct slice *rest)
{
	struct slice word;

	for (size_t n; (n = blank_length(*rest)) != 0;)
		*rest = skip_bytes(*rest, n);
	for (word = slice_of(rest->ptr, 0); rest->len != 0 && blank_length(*rest) == 0; word.len++)
		*rest = skip_bytes(*rest, 1);
	return word;
}

/* Returns the first word, and in *ret_rest the text after it. */
static struct slice
first_word(const struct registration *r, struct slice *ret_rest)
{
	*ret_rest = slice_of(r->content.ptr, MIN(r->content.len, LIMIT_INSTANCE_CONTENT));
	if (slice_begins(*ret_rest, BYTE_ORDER_MARK))
		*ret_rest = skip_bytes(*ret_rest, strlen(BYTE_ORDER_MARK));
	return next_word(ret_rest);
}

/* May the word before `rest' continue beyond the limit? */
static bool
is_cut_short(const struct registration *r, struct slice rest)
{
	return rest.len == 0 && (r->is_truncated || r->content.len > LIMIT_INSTANCE_CONTENT);
}

enum instance_state
registration_state(const struct registration *r, const char **ret_cause)
{
	enum instance_state state = INSTANCE_LOST;
	struct nacos_name name;
	json_t *settings;

	*ret_cause = NULL;
	if (!r->root->has_nacos_settings)
		return INSTANCE_UP;
	if (nacos_instance_read(r->content, &settings) != NULL)
		*ret_cause = "invalid-content";
	else if (!nacos_flag(settings, "enabled", true))
		state = INSTANCE_DISABLED;
	else if (!nacos_name_parse(r->name, &name))
		*ret_cause = "invalid-name";
	else if (!nacos_flag(settings, "healthy", true))
		*ret_cause = "unhealthy";
	else
		state = INSTANCE_UP;
	json_decref(settings);
	return state;
}

static bool
nacos_address(struct slice file, struct address *ret)
{
	char text[LIMIT_NAME + sizeof("[]")];
	struct nacos_name name;
	bool needs_brackets;

	if (!nacos_name_parse(file, &name))
		return false;
	needs_brackets = !slice_begins(name.ip, "[") && memchr(name.ip.ptr, ':', name.ip.len);
	snprintf(text, sizeof(text), needs_brackets ? "[%.*s]:%d" : "%.*s:%d", (int)name.ip.len,
	    (const char *)name.ip.ptr, name.port);
	return address_parse(slice_str(text), ret);
}

bool
registration_address(const struct registration *r, struct address *ret)
{
	struct slice word, rest;

	if (r->root->has_nacos_settings)
		return nacos_address(r->name, ret);
	word = first_word(r, &rest);
	return !is_cut_short(r, rest) && address_parse(word, ret);
}

/* 0 unless the text begins with KEY=. */
static size_t
key_length(struct slice text)
{
	const size_t len = span_of(text, LETTERS DIGITS "_.-/");

	return len <= LABEL_KEY_MAX && slice_begins(skip_bytes(text, len), "=") ? len : 0;
}

static bool
is_number(struct slice value)
{
	char text[LIMIT_INSTANCE_CONTENT + 1], *end;

	if (value.len == 0 || span_of(value, DIGITS "+-.eE") != value.len)
		return false;
	text[slice_copy(text, value).len] = '\0';
	return isfinite(strtod(text, &end)) && *end == '\0';
}

static bool
add_label(json_t *labels, struct slice word)
{
	const struct slice key = slice_of(word.ptr, key_length(word));
	const struct slice value = skip_bytes(word, key.len + 1);

	if (key.len == 0 || !line_valid(value))
		return false;
	if (slice_eq(key, slice_str("weight")) && !is_number(value))
		return false;
	return json_object_setn_new(labels, key.ptr, key.len,
	    json_stringn(value.ptr, value.len)) == 0;
}

static json_t *
nacos_labels(struct slice content)
{
	json_t *settings, *labels, *value;
	const char *key;
	void *next;

	(void)nacos_instance_read(content, &settings);
	labels = json_incref(json_object_get(settings, "metadata"));
	/* Clients refuse a whole reply that has a NUL character. */
	json_object_foreach_safe(labels, next, key, value) {
		if (memchr(json_string_value(value), '\0', json_string_length(value)) != NULL)
			(void)json_object_del(labels, key);
	}
	json_object_set_new(labels, "weight",
	    json_sprintf("%.15g", nacos_number(settings, "weight", 1)));
	json_decref(settings);
	return labels;
}

json_t *
registration_labels(const struct registration *r, json_t *ignored)
{
	struct slice word, rest;
	struct address address;
	json_t *labels;

	if (r->root->has_nacos_settings)
		return nacos_labels(r->content);
	labels = json_object();
	if (!address_parse(first_word(r, &rest), &address))
		return labels; /* free text */
	while ((word = next_word(&rest)).len != 0) {
		char clean[LIMIT_INSTANCE_CONTENT];

		if ((is_cut_short(r, rest) || !add_label(labels, word)) && ignored != NULL)
			json_array_append_new(ignored,
			    json_stringn(clean, line_clean(word, clean, sizeof(clean))));
	}
	return labels;
}

bool
label_selector_valid(const char *selector)
{
	return key_length(slice_str(selector)) != 0 && strchr(selector, ' ') == NULL &&
	    line_valid(slice_str(selector));
}

bool
label_selector_matches(const char *selector, const json_t *labels)
{
	for (struct slice rest = slice_str(selector); rest.len != 0;) {
		const size_t key = key_length(rest);
		const json_t *label = json_object_getn(labels, rest.ptr, key);
		struct slice value;

		rest = skip_bytes(rest, key + 1);
		for (value = slice_of(rest.ptr, 0); rest.len != 0; value.len++) {
			const bool is_comma = slice_begins(rest, ",");

			rest = skip_bytes(rest, 1);
			if (is_comma && key_length(rest) != 0)
				break;
		}
		if (label == NULL ||
		    !slice_eq(value, slice_of(json_string_value(label), json_string_length(label))))
			return false;
	}
	return true;
}
