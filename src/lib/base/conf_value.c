/*
 * conf_value.c: what the values of govfs.conf may be, by their type.
 */
#include "config.h"

#include "base/conf_value.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/duration.h"
#include "base/hex.h"
#include "base/size.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyz" \
		     "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

static int parse_labels(const char *, char *ret);
static int parse_number(const char *, enum conf_type, uint32_t *ret);

bool
conf_is_anywhere(const char *address)
{
	return strncmp(address, "0.0.0.0:", 8) == 0 || strncmp(address, "[::]:", 5) == 0;
}

int
conf_split_address(const char *address, char *ret_host, size_t host_len,
    uint16_t *ret_port)
{
	const char *colon = strrchr(address, ':');
	size_t len;
	char *end;
	unsigned long port;

	if (colon == NULL || colon[1] < '0' || colon[1] > '9')
		return -EINVAL;
	port = strtoul(colon + 1, &end, 10);
	if (*end != '\0' || end - colon > 6 || port > UINT16_MAX)
		return -EINVAL;
	len = (size_t)(colon - address);
	if (len > 2 && address[0] == '[' && address[len - 1] == ']') {
		address++;
		len -= 2;
	} else if (memchr(address, ':', len) != NULL) {
		return -EINVAL; /* IPv6 without brackets: which colon? */
	}
	if (len == 0 || strcspn(address, " \t[]") < len)
		return -EINVAL;
	if (ret_host != NULL) {
		if (len >= host_len)
			return -EINVAL;
		memcpy(ret_host, address, len);
		ret_host[len] = '\0';
	}
	*ret_port = (uint16_t)port;
	return 0;
}

static bool
is_text_of(enum conf_type type, const char *value)
{
	size_t scheme = strncmp(value, "http://", 7) == 0 ? 7 :
	    strncmp(value, "https://", 8) == 0		  ? 8 : 0;

	if (type == CONF_URL)
		return scheme > 0 && value[scheme] != '\0' && strpbrk(value, " \t") == NULL;
	if (type == CONF_BUCKET)
		return strncmp(value, "s3://", 5) == 0 || strncmp(value, "file:///", 8) == 0;
	if (type == CONF_CONTEXT)
		return strchr(value, ':') != strrchr(value, ':') && strpbrk(value, " \t") == NULL;
	return type == CONF_COMMAND || value[0] == '/';
}

/* Sets an enum to the position of the word. */
static int
parse_choice(enum conf_type type, const char *value, unsigned *ret)
{
	static const char *const words[N_CONF_TYPES][6] = {
	    [CONF_AUTH] = {NULL, "none", "certificate", "password", "local", "common_name"},
	    [CONF_TLS] = {"optional", "required", "certificate"},
	    [CONF_STRIP] = {"nothing", "host", "realm", "both"},
	    [CONF_SWITCH] = {"off", "on"},
	};

	for (unsigned i = 0; i < sizeof(*words) / sizeof(**words); i++) {
		if (words[type][i] != NULL && strcmp(words[type][i], value) == 0) {
			*ret = i;
			return 0;
		}
	}
	return -EINVAL;
}

int
conf_value_set(struct conf *conf, const struct conf_key *key, const char *value)
{
	void *field = (char *)conf + key->offset;
	uint64_t ns;
	uint32_t number;
	uint16_t port;

	switch (key->type) {
	case CONF_NAME:
		return conf_value_name(value, field);
	case CONF_ADDRESS:
		if (strlen(value) >= CONF_ADDRESS_BYTES)
			return -EINVAL;
		strcpy(field, value);
		return conf_split_address(value, NULL, 0, &port);
	case CONF_DOOR:
		if (snprintf(field, CONF_ADDRESS_BYTES, "%s%s", strchr(value, ':') == NULL ?
		    "127.0.0.1:" : "", value) >= CONF_ADDRESS_BYTES)
			return -EINVAL;
		return conf_split_address(field, NULL, 0, &port);
	case CONF_PATH:
	case CONF_COMMAND:
	case CONF_URL:
	case CONF_BUCKET:
	case CONF_CONTEXT:
		if (!is_text_of(key->type, value) || strlen(value) >= LIMIT_PATH)
			return -EINVAL;
		strcpy(field, value);
		return 0;
	case CONF_SPAN:
		/* Read as seconds, "keep = 30" would delete a month of the archive. */
		if (!duration_parse(slice_str(value), DURATION_NEEDS_UNIT, &ns) ||
		    ns < DURATION_S || ns / DURATION_S > UINT32_MAX)
			return -EINVAL;
		*(uint32_t *)field = (uint32_t)(ns / DURATION_S);
		return 0;
	case CONF_AUTH:
	case CONF_TLS:
	case CONF_STRIP:
	case CONF_SWITCH:
		return parse_choice(key->type, value, field);
	case CONF_LABELS:
		return parse_labels(value, field);
	case CONF_LEVEL:
		return log_level_parse(value, field);
	case CONF_CLUSTER:
		conf->has_cluster = true;
		return hex_parse(value, field, sizeof(conf->cluster));
	case CONF_TIME:
	case CONF_SIZE:
	case CONF_COUNT:
		if (parse_number(value, key->type, &number) != 0 ||
		    number < key->min || number > key->max)
			return -EINVAL;
		*(uint32_t *)field = number;
		return 0;
	case N_CONF_TYPES:
		break;
	}
	assert(false);
	return -EINVAL;
}

const char *
conf_value_kind(const struct conf_key *key)
{
	static const char *const texts[N_CONF_TYPES] = {
	    [CONF_NAME] = "up to 63 letters, digits, `.', `_', `-'",
	    [CONF_ADDRESS] = "ADDRESS:PORT",
	    [CONF_DOOR] = "PORT or ADDRESS:PORT",
	    [CONF_AUTH] = "none, local, certificate, common_name or password",
	    [CONF_TLS] = "optional, required or certificate",
	    [CONF_STRIP] = "nothing, host, realm or both",
	    [CONF_SWITCH] = "on or off",
	    [CONF_PATH] = "an absolute path",
	    [CONF_COMMAND] = "a shorter command",
	    [CONF_URL] = "http://HOST:PORT or https://HOST:PORT",
	    [CONF_BUCKET] = "s3://BUCKET/PREFIX or file:///DIRECTORY",
	    [CONF_CONTEXT] = "USER:ROLE:TYPE or USER:ROLE:TYPE:LEVEL",
	    [CONF_SPAN] = "a duration with a unit, for example 36h, 7d or 4w",
	    [CONF_LABELS] =
	    "words of letters, digits, `.', `_', `-', `/', `=', at most 510 bytes in total",
	    [CONF_LEVEL] = "error, warn, info or debug",
	    [CONF_CLUSTER] = "32 hexadecimal digits",
	};
	static char range[64];

	if (texts[key->type] != NULL)
		return texts[key->type];
	if (key->type == CONF_SIZE)
		(void)snprintf(range, sizeof(range), "a size from %uK to %uM",
		    key->min >> 10, key->max >> 20);
	else
		(void)snprintf(range, sizeof(range), "a number from %u to %u%s", key->min,
		    key->max, key->type == CONF_TIME ? ", in milliseconds" : "");
	return range;
}

/* A name becomes a file name below /gov/nodes: no `.' first, no slash. */
int
conf_value_name(const char *text, char *ret)
{
	static const char letters[] = NAME_LETTERS;
	size_t len = strlen(text);

	if (len == 0 || len >= CONF_NAME_BYTES ||
	    strspn(text, letters) != len || text[0] == '.' || text[0] == '-')
		return -EINVAL;
	memcpy(ret, text, len + 1);
	return 0;
}

/* One a line in the file of nodes/, for grep -x: so no blanks inside. */
static int
parse_labels(const char *text, char *ret)
{
	static const char letters[] = NAME_LETTERS "/=", blanks[] = " \t";
	char lines[CONF_LABELS_BYTES] = "";
	size_t len, used = 0;

	for (text += strspn(text, blanks); *text != '\0';
	    text += strspn(text, blanks)) {
		len = strcspn(text, blanks);
		if (strspn(text, letters) < len ||
		    len + 2 > sizeof(lines) - used)
			return -EINVAL;
		memcpy(lines + used, text, len);
		lines[used + len] = '\n';
		used += len + 1;
		text += len;
	}
	memcpy(ret, lines, sizeof(lines));
	return 0;
}

/* With a unit or without, after blanks or at once. */
static int
parse_number(const char *text, enum conf_type type, uint32_t *ret)
{
	uint64_t ns, value;

	if (type == CONF_TIME) {
		if (!duration_parse(slice_str(text), DURATION_MS, &ns) ||
		    ns / DURATION_MS > UINT32_MAX)
			return -EINVAL;
		*ret = (uint32_t)(ns / DURATION_MS);
		return 0;
	}
	if (!(type == CONF_SIZE ? size_parse(text, &value) : size_parse_count(text, &value)) ||
	    value > UINT32_MAX)
		return -EINVAL;
	*ret = (uint32_t)value;
	return 0;
}
