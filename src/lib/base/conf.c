/*
 * conf.c: the parser of govfs.conf, driven by conf.def.  What a value may be is
 * said in conf_value.c.
 */
#include "config.h"

#include "base/conf.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <ini.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/conf_value.h"
#include "base/hex.h"
#include "base/text.h"

enum { FILE_BYTES = 65536 }; /* a configuration, not data */

static const struct conf_key keys[] = {
#define CONF(section, key, field, type, value, min, max, text) \
	{#section, #key, value, CONF_##type, offsetof(struct conf, field), \
	    min, max},
#include "base/conf.def"
#undef CONF
};

enum { N_KEYS = sizeof(keys) / sizeof(keys[0]) };

struct parse {
	struct conf conf;
	const char *path;
	const char *next;  /* the text not yet read */
	unsigned line;	   /* that the parser is at */
	bool seen[N_KEYS]; /* given in the file */
	char why[256];	   /* "": nothing wrong so far */
	int err;
};

static int read_file(const char *path, char *ret, size_t len);
static int parse_text(struct parse *, char *ret_why, size_t why_len);
static char *next_line(char *ret, int len, void *parse);
static int take_line(void *parse, const char *section, const char *name,
    const char *value);
static void take_member(struct parse *, const char *name, const char *value);
static const struct conf_key *find_key(const char *section, const char *name);
static void complain_of_key(struct parse *, const char *section,
    const char *name);
static bool known_section(const char *);
static int unquote_value(char *);
static void check_whole(struct parse *);
static int check_listen(const struct conf *, const struct conf_member *,
    char *ret_why, size_t why_len);
static void parse_fail(struct parse *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/* name is "" if this host's own would not do. */
static void
set_defaults(struct conf *ret)
{
	char host[256] = "";
	int err;

	memset(ret, 0, sizeof(*ret));
	for (size_t i = 0; i < N_KEYS; i++) {
		if (keys[i].value[0] == '\0')
			continue;
		err = conf_value_set(ret, &keys[i], keys[i].value);
		assert(err == 0);
	}
	if (gethostname(host, sizeof(host) - 1) == 0)
		(void)conf_value_name(host, ret->name);
}

int
conf_load(const char *path, struct conf *ret, char *ret_why, size_t why_len)
{
	bool must = path != NULL;
	struct parse *p;
	char *text;
	int err;

	text = malloc(FILE_BYTES);
	p = calloc(1, sizeof(*p));
	if (text == NULL || p == NULL) {
		(void)snprintf(ret_why, why_len, "out of memory");
		err = -ENOMEM;
		goto out;
	}
	text[0] = '\0';
	p->path = must ? path : CONF_DEFAULT_PATH;
	p->next = text;
	set_defaults(&p->conf);
	err = read_file(p->path, text, FILE_BYTES);
	if (err == -ENOENT) {
		*ret = p->conf;
		err = must ? err : 0;
	}
	if (err != 0) {
		(void)snprintf(ret_why, why_len, "%s: %s", p->path,
		    err == -EILSEQ ? "not a text file; save it as UTF-8" :
		    strerror(-err));
		goto out;
	}
	err = parse_text(p, ret_why, why_len);
	if (err == 0)
		*ret = p->conf;
out:
	free(p);
	free(text);
	return err;
}

const struct conf_member *
conf_member(const struct conf *conf, uint64_t id)
{
	for (unsigned i = 0; i < conf->n_members; i++) {
		if (conf->members[i].id == id)
			return &conf->members[i];
	}
	return NULL;
}

static int
read_file(const char *path, char *ret, size_t len)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	char *raw = malloc(len);
	size_t used = 0, ret_len;
	ssize_t n = 0;
	int err = 0;

	if (fd < 0 || raw == NULL) {
		err = -errno;
		goto out;
	}
	while (used < len && (n = read(fd, raw + used, len - used)) > 0)
		used += (size_t)n;
	if (n < 0)
		err = -errno;
	else if (used == len)
		err = -EFBIG;
	else
		err = text_decode(slice_of(raw, used), ret, len, &ret_len);
out:
	if (fd >= 0)
		(void)close(fd);
	free(raw);
	return err;
}

/*
 * The parser answers with the first line that it could not read or that we
 * refused; what it could not read has no sentence from us.
 */
static int
parse_text(struct parse *p, char *ret_why, size_t why_len)
{
	int line;

	ini_max_line = LIMIT_PATH + 64;
	ini_allow_multiline = false;
	ini_inline_comment_prefixes = (char *)(uintptr_t) "";
	line = ini_parse_stream(next_line, p, take_line, p);
	if (p->err == 0 && line != 0) {
		(void)snprintf(ret_why, why_len,
		    "%s:%d: expected [section] or key = value", p->path, line);
		return -EINVAL;
	}
	if (p->err == 0)
		check_whole(p);
	if (p->err != 0)
		(void)snprintf(ret_why, why_len, "%s", p->why);
	return p->err;
}

/* fgets(3) over the text, counting lines; stops at the first complaint. */
static char *
next_line(char *ret, int len, void *parse)
{
	struct parse *p = parse;
	size_t n = strcspn(p->next, "\n");

	if (p->next[0] == '\0' || p->err != 0)
		return NULL;
	p->line++;
	if (n + 2 > (size_t)len) {
		parse_fail(p, "the line is too long");
		return NULL;
	}
	memcpy(ret, p->next, n);
	ret[n] = '\0';
	p->next += p->next[n] == '\n' ? n + 1 : n;
	return ret;
}

/* A path may hold a `#' without quotes, if that one exists; those of a command are the
 * shell's. */
static bool
is_as_it_stands(const struct conf_key *key, const char *value)
{
	return key != NULL && (key->type == CONF_COMMAND ||
	    (key->type == CONF_PATH && access(value, F_OK) == 0));
}

static int
take_line(void *parse, const char *section, const char *name, const char *given)
{
	struct parse *p = parse;
	const struct conf_key *key = find_key(section, name);
	char value[LIMIT_PATH + 64]; /* as long as a line */

	(void)snprintf(value, sizeof(value), "%s", given);
	if (!is_as_it_stands(key, value) && unquote_value(value) != 0)
		parse_fail(p, "a quote is not closed, or text follows the closing quote");
	else if (strcasecmp(section, "members") == 0)
		take_member(p, name, value);
	else if (key == NULL)
		complain_of_key(p, section, name);
	else if (p->seen[key - keys])
		parse_fail(p, "%s is given twice", name);
	else if (conf_value_set(&p->conf, key, value) != 0)
		parse_fail(p, "%s must be %s, not `%s'", name,
		    conf_value_kind(key), value);
	else
		p->seen[key - keys] = true;
	return p->err == 0;
}

/* Where it would be right, if anywhere. */
static void
complain_of_key(struct parse *p, const char *section, const char *name)
{
	const struct conf_key *other = NULL;

	for (size_t i = 0; i < N_KEYS && other == NULL; i++) {
		if (strcasecmp(keys[i].name, name) == 0)
			other = &keys[i];
	}
	if (section[0] == '\0')
		parse_fail(p, "%s is outside any section: put a line [%s] above it",
		    name, other != NULL ? other->section :
		    "members");
	else if (!known_section(section))
		parse_fail(p, "there is no section [%s]", section);
	else if (other != NULL)
		parse_fail(p, "[%s] has no key %s: it belongs below [%s]",
		    section, name, other->section);
	else
		parse_fail(p, "[%s] has no key %s", section, name);
}

/* Takes away quotes around it, and a comment behind a blank. */
static int
unquote_value(char *value)
{
	char quote = value[0], *end;

	if (quote == '"' || quote == '\'') {
		end = strchr(value + 1, quote);
		if (end == NULL)
			return -EINVAL;
		end[0] = '\0';
		end += 1 + strspn(end + 1, " \t");
		memmove(value, value + 1, strlen(value));
		return *end == '\0' || *end == '#' || *end == ';' ? 0 : -EINVAL;
	}
	for (end = value; *end != '\0'; end++) {
		if ((end == value || end[-1] == ' ' || end[-1] == '\t') &&
		    (*end == '#' || *end == ';'))
			break;
	}
	while (end > value && (end[-1] == ' ' || end[-1] == '\t'))
		end--;
	*end = '\0';
	return 0;
}

static void
take_member(struct parse *p, const char *name, const char *value)
{
	struct conf_member m = {0};
	char id[17] = "", address[CONF_ADDRESS_BYTES] = "", more;
	uint16_t port;

	if (conf_value_name(name, m.name) != 0) {
		parse_fail(p, "`%s' is not a valid host name", name);
		return;
	}
	if (sscanf(value, "%16s %63s %c", id, address, &more) != 2 ||
	    hex_parse_u64(id, &m.id) != 0 || m.id == 0 ||
	    conf_split_address(address, NULL, 0, &port) != 0 || port == 0) {
		parse_fail(p, "a member must be written as NAME = HEXID ADDRESS:PORT");
		return;
	}
	if (p->conf.n_members == LIMIT_MEMBERS) {
		parse_fail(p, "[members] can list at most %d members", LIMIT_MEMBERS);
		return;
	}
	if (conf_member(&p->conf, m.id) != NULL) {
		parse_fail(p, "two members cannot have the same id");
		return;
	}
	for (unsigned i = 0; i < p->conf.n_members; i++) {
		if (strcmp(p->conf.members[i].name, m.name) == 0) {
			parse_fail(p, "two members cannot be called %s", m.name);
			return;
		}
		if (strcasecmp(p->conf.members[i].address, address) == 0) {
			parse_fail(p, "%s and %s cannot both be at %s",
			    p->conf.members[i].name, m.name, address);
			return;
		}
	}
	memcpy(m.address, address, sizeof(m.address));
	p->conf.members[p->conf.n_members++] = m;
}

/* The id is told anyway, and max_file is the tree's. */
static bool
is_shared(const struct conf_key *key)
{
	return strcmp(key->section, "cluster") == 0 && key->type == CONF_TIME;
}

void
conf_shared(const struct conf *c, char ret[CONF_SHARED_BYTES])
{
	size_t len = 0;

	ret[0] = '\0';
	for (size_t i = 0; i < N_KEYS; i++) {
		uint32_t value;

		if (!is_shared(&keys[i]))
			continue;
		memcpy(&value, (const char *)c + keys[i].offset, sizeof(value));
		if (value != strtoul(keys[i].value, NULL, 10))
			len += (size_t)snprintf(ret + len, CONF_SHARED_BYTES - len,
			    "%s = %" PRIu32 "\n", keys[i].name, value);
		assert(len < CONF_SHARED_BYTES);
	}
}

void
conf_shared_take(const char *lines, char ret[CONF_SHARED_BYTES])
{
	char name[32], value[32];
	struct conf *c = malloc(sizeof(*c));

	ret[0] = '\0';
	if (c == NULL)
		return;
	set_defaults(c);
	for (; *lines != '\0'; lines += strcspn(lines, "\n"), lines += *lines == '\n') {
		const struct conf_key *key = sscanf(lines, "%31s = %31s", name, value) == 2 ?
		    find_key("cluster", name) : NULL;

		if (key != NULL && is_shared(key))
			(void)conf_value_set(c, key, value);
	}
	if (c->heartbeat_ms <= c->election_ms / 3)
		conf_shared(c, ret);
	free(c);
}

static const struct conf_key *
find_key(const char *section, const char *name)
{
	for (size_t i = 0; i < N_KEYS; i++) {
		if (strcasecmp(keys[i].section, section) == 0 &&
		    strcasecmp(keys[i].name, name) == 0)
			return &keys[i];
	}
	return NULL;
}

static bool
known_section(const char *section)
{
	for (size_t i = 0; i < N_KEYS; i++) {
		if (strcasecmp(keys[i].section, section) == 0)
			return true;
	}
	return false;
}

static void
check_whole(struct parse *p)
{
	struct conf *c = &p->conf;
	char text[256];

	p->line = 0;
	for (size_t i = 0; i < N_KEYS; i++) {
		c->has_listen |= p->seen[i] &&
		    keys[i].offset == offsetof(struct conf, listen);
		c->has_max_file |= p->seen[i] &&
		    keys[i].offset == offsetof(struct conf, max_file);
	}
	if (c->name[0] == '\0')
		parse_fail(p,
		    "the system host name is not a valid govfs host name: set name in [host]");
	/* Two lost heartbeats are no reason for an election. */
	else if (c->heartbeat_ms > c->election_ms / 3)
		parse_fail(p, "heartbeat_ms must be at most a third of "
			    "election_ms");
	else if (c->session_min_ms > c->session_max_ms)
		parse_fail(p, "session_min_ms must not be more than session_max_ms");
	else if (c->tls_certificate[0] == '\0' && (c->tls_key[0] != '\0' || c->tls_ca[0] != '\0'))
		parse_fail(p, "tls_key and tls_ca need a tls_certificate");
	else if (c->web_certificate[0] == '\0' && c->web_key[0] != '\0')
		parse_fail(p, "web_key needs a web_certificate");
	for (unsigned i = 0; i < c->n_members; i++) {
		if (strcmp(c->members[i].name, c->name) == 0 &&
		    check_listen(c, &c->members[i], text, sizeof(text)) != 0)
			parse_fail(p, "%s", text);
	}
}

int
conf_set_self(struct conf *c, uint64_t id, char *ret_why, size_t why_len)
{
	const struct conf_member *self = conf_member(c, id);

	if (c->n_members == 0)
		return 0;
	if (self == NULL) {
		(void)snprintf(ret_why, why_len, "this host's id %016" PRIx64 " (from the identity "
		    "file in its state directory) is not in [members]; correct the configuration "
		    "or the identity file", id);
		return -EINVAL;
	}
	if (!c->has_listen)
		memcpy(c->listen, self->address, sizeof(c->listen));
	return check_listen(c, self, ret_why, why_len);
}

/* All interfaces are fine, and a name may stand for any address. */
static int
check_listen(const struct conf *c, const struct conf_member *self,
    char *ret_why, size_t why_len)
{
	char ours[CONF_ADDRESS_BYTES], theirs[CONF_ADDRESS_BYTES];
	uint8_t a[16], b[16], any[16] = {0};
	uint16_t port, their_port;
	int family = AF_INET;

	if (!c->has_listen)
		return 0;
	(void)conf_split_address(c->listen, ours, sizeof(ours), &port);
	(void)conf_split_address(self->address, theirs, sizeof(theirs),
	    &their_port);
	if (strchr(ours, ':') != NULL)
		family = AF_INET6;
	if (port == their_port && (inet_pton(family, ours, a) != 1 ||
	    inet_pton(family, theirs, b) != 1 ||
	    memcmp(a, b, family == AF_INET ? 4 : 16) == 0 ||
	    memcmp(a, any, family == AF_INET ? 4 : 16) == 0))
		return 0;
	(void)snprintf(ret_why, why_len, "listen is %s, but [members] has %s at %s; make them "
	    "match so that other hosts can connect", c->listen, self->name, self->address);
	return -EINVAL;
}

/* The first complaint is the one to tell; line 0 is the file as a whole. */
static void
parse_fail(struct parse *p, const char *fmt, ...)
{
	va_list ap;
	int n;

	if (p->err != 0)
		return;
	p->err = -EINVAL;
	if (p->line != 0)
		n = snprintf(p->why, sizeof(p->why), "%s:%u: ", p->path,
		    p->line);
	else
		n = snprintf(p->why, sizeof(p->why), "%s: ", p->path);
	if (n < 0 || (size_t)n >= sizeof(p->why))
		return;
	va_start(ap, fmt);
	(void)vsnprintf(p->why + n, sizeof(p->why) - (size_t)n, fmt, ap);
	va_end(ap);
}
