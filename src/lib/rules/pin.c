/*
 * pin.c: see pin.h.
 */
#include "config.h"

#include "rules/pin.h"

#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/fullio.h"
#include "base/limits.h"
#include "base/reader.h"
#include "rules/zone.h"

/* TZif files (RFC 8536) are below 4 KiB in practice. */
enum { TZIF_BYTES = 16384, TZIF_TYPE_BYTES = 6 };

struct tzif {
	struct slice times, indexes, types; /* of the transitions */
};

static uint64_t
big_endian(struct slice bytes, size_t at, size_t len)
{
	uint64_t n = 0;

	for (size_t i = at; i < at + len && i < bytes.len; i++)
		n = n << 8 | ((const uint8_t *)bytes.ptr)[i];
	return n;
}

static bool
read_tzif_block(struct reader *r, size_t time_bytes, struct tzif *ret)
{
	struct slice head = reader_raw(r, 44);
	size_t n_flags = big_endian(head, 20, 4) + big_endian(head, 24, 4);
	size_t n_leaps = big_endian(head, 28, 4), n_times = big_endian(head, 32, 4);
	size_t n_types = big_endian(head, 36, 4), n_chars = big_endian(head, 40, 4);

	ret->times = reader_raw(r, n_times * time_bytes);
	ret->indexes = reader_raw(r, n_times);
	ret->types = reader_raw(r, n_types * TZIF_TYPE_BYTES);
	(void)reader_raw(r, n_chars + n_leaps * (time_bytes + 4) + n_flags);
	return reader_ok(r) && slice_begins(head, "TZif");
}

/* The file's TZ string applies after its last listed transition, and may be wrong before. */
static bool
predicts_transitions(const struct zone *zone, const struct tzif *f, int64_t now_s)
{
	int32_t before = (int32_t)big_endian(f->types, 0, 4);
	int64_t until_s;

	for (size_t i = 0; i < f->indexes.len; i++) {
		int64_t at_s = (int64_t)big_endian(f->times, 8 * i, 8);
		size_t type = big_endian(f->indexes, i, 1);
		int32_t after = (int32_t)big_endian(f->types, type * TZIF_TYPE_BYTES, 4);

		if (at_s > now_s && at_s <= UINT32_MAX) {
			if (zone_offset(zone, now_s, &until_s) != before || until_s < at_s ||
			    zone_offset(zone, at_s, &until_s) != after)
				return false;
			now_s = at_s;
		}
		before = after;
	}
	return true;
}

static const char *
pin_zone(const char *name, struct buf *value, uint64_t now_s)
{
	const char *dir = getenv("TZDIR");
	uint8_t bytes[TZIF_BYTES];
	char path[LIMIT_PATH];
	struct slice text;
	struct reader r;
	struct zone zone;
	struct tzif f;
	ssize_t n;

	snprintf(path, sizeof(path), "%s/%s", dir != NULL ? dir : "/usr/share/zoneinfo", name);
	n = strchr(name, '.') != NULL ? 0 : full_load(AT_FDCWD, path, bytes, sizeof(bytes));
	reader_init(&r, slice_of(bytes, n > 0 ? (size_t)n : 0));
	if (!read_tzif_block(&r, 4, &f) || !read_tzif_block(&r, 8, &f) || reader_u8(&r) != '\n')
		return "gov.freeze ends in a word that is not a time zone known to this host; use "
		    "a name such as Europe/Berlin, and check that tzdata is installed";
	text = reader_raw(&r, reader_left(&r) - 1);
	if (text.len == 0 || !zone_parse(text, &zone) ||
	    !predicts_transitions(&zone, &f, (int64_t)now_s))
		return "the time zone in gov.freeze changes its clocks on irregular dates; use an "
		    "offset such as +01:00";
	buf_u8(value, '[');
	buf_raw(value, text.ptr, text.len);
	buf_u8(value, ']');
	return NULL;
}

/* Not getgrnam(3): the daemon's event loop must not wait for a directory server. */
static const char *
pin_group(const char *name, struct buf *value)
{
	FILE *file = fopen("/etc/group", "re");
	size_t len = strlen(name), cap = 0;
	char *line = NULL;
	bool found = false;
	unsigned gid = 0;

	/* Nor fgetgrent(3), whose buffer the threads that compile change sets would share. */
	while (file != NULL && !found && getline(&line, &cap, file) > 0) {
		const char *field = NULL;

		if (strncmp(line, name, len) == 0 && line[len] == ':')
			field = strchr(line + len + 1, ':');
		found = field != NULL && field[1] >= '0' && field[1] <= '9';
		if (found)
			gid = (unsigned)strtoul(field + 1, NULL, 10);
	}
	free(line);
	if (file != NULL)
		(void)fclose(file);
	if (!found)
		return "the group in gov.approve is not in this host's /etc/group; give its number "
		    "instead, as shown by 'getent group NAME'";
	buf_printf(value, "[%u]", gid);
	return NULL;
}

static bool
has_byte_order_mark(const struct buf *value)
{
	return slice_begins(buf_slice(value), "\xef\xbb\xbf");
}

/* Removes what editors add to a value that was saved in a file. */
static void
strip_file_marks(struct buf *value)
{
	size_t len = 0, i = has_byte_order_mark(value) ? 3 : 0;

	for (; i < value->len; i++) {
		if (value->ptr[i] != '\r')
			value->ptr[len++] = value->ptr[i];
	}
	while (len > 0 && isspace(value->ptr[len - 1]))
		len--;
	value->len = len;
}

/* date(1) prints an offset as +0100, and the rule's syntax has +01:00. */
static void
separate_offset(struct buf *value)
{
	const uint8_t *word = value->len > 6 ? value->ptr + value->len - 6 : NULL;
	char minutes[3] = "";

	if (word == NULL || word[0] != ' ' || (word[1] != '+' && word[1] != '-'))
		return;
	for (int i = 2; i < 6; i++) {
		if (!isdigit(word[i]))
			return;
	}
	memcpy(minutes, word + 4, 2);
	value->len -= 2;
	buf_printf(value, ":%s", minutes);
}

static const char *
pin_last_word(enum rule_kind kind, struct buf *value, uint64_t now_s)
{
	const uint8_t *blank = value->len == 0 ? NULL : memrchr(value->ptr, ' ', value->len);
	char name[LIMIT_NAME + 1];
	struct slice head;

	if (blank == NULL || rule_mistake(kind, buf_slice(value)) == NULL)
		return NULL;
	head = slice_of(value->ptr, (size_t)(blank - value->ptr));
	snprintf(name, sizeof(name), "%.*s", (int)(value->len - head.len - 1),
	    (const char *)blank + 1);
	if (kind == RULE_FREEZE && name[0] >= 'A' && rule_mistake(kind, head) == NULL)
		return pin_zone(name, value, now_s);
	if (kind == RULE_APPROVE && memmem(head.ptr, head.len, " from", 5) != NULL)
		return pin_group(name, value);
	return NULL;
}

const char *
rule_pin(enum rule_kind kind, struct buf *value, uint64_t now_s)
{
	/* A byte-order mark would pass as the start of a pattern. */
	if (rule_mistake(kind, buf_slice(value)) == NULL && !has_byte_order_mark(value))
		return NULL;
	strip_file_marks(value);
	if (kind == RULE_FREEZE)
		separate_offset(value);
	return pin_last_word(kind, value, now_s);
}
