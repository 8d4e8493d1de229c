/*
 * roster.c: a list of hosts as text, under a checksum: a bit that has changed could make
 * it another host's key.
 */
#include "config.h"

#include "net/roster.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <xxhash.h>

#include "base/fullio.h"
#include "base/hex.h"
#include "base/text.h"

enum { SUM = 17, TEXT_BYTES = 1024 + LIMIT_MEMBERS * 256 };

#define OBSERVES " observes"
#define LEFT " has left"
#define MET " is at "
#define SHARED "In [cluster]: "

static const char title[] = "The hosts of this cluster: member id, key, name, address.\n";
static const char sealed_text[] = "Who has none of these keys is no host of it.\n";

void
roster_print(const struct roster *r, struct buf *out)
{
	char key[2 * sizeof(r->hosts[0].key) + 1];
	size_t at = out->len;

	buf_raw(out, title, sizeof(title) - 1);
	if (r->sealed)
		buf_raw(out, sealed_text, sizeof(sealed_text) - 1);
	buf_printf(out, "As of %016" PRIx64 "\n", r->at_ns);
	for (unsigned i = 0; i < r->n; i++) {
		const struct roster_host *h = &r->hosts[i];

		hex_print(h->key, sizeof(h->key), key);
		buf_printf(out, "%016" PRIx64 " %s %s %s%s\n", h->id, key, h->name, h->address,
		    h->observes ? OBSERVES : "");
	}
	for (unsigned i = 0; i < r->n; i++)
		if (r->hosts[i].met[0] != '\0')
			buf_printf(out, "%016" PRIx64 MET "%s\n", r->hosts[i].id, r->hosts[i].met);
	for (unsigned i = 0; i < r->n_left; i++)
		buf_printf(out, "%016" PRIx64 LEFT "\n", r->left[i]);
	for (const char *s = r->shared; *s != '\0'; s += strcspn(s, "\n") + 1) {
		buf_raw(out, SHARED, strlen(SHARED));
		buf_raw(out, s, strcspn(s, "\n") + 1);
	}
	if (buf_error(out) == 0)
		buf_printf(out, "%016" PRIx64 "\n",
		    (uint64_t)XXH3_64bits(out->ptr + at, out->len - at));
}

/* Behind all hosts.  An older release passes over such lines, and over those below. */
static void
add_met(struct roster *r, const char *line)
{
	char place[sizeof(r->hosts[0].met)] = "";
	uint64_t id;

	if (sscanf(line, "%16" SCNx64 MET "%63s", &id, place) != 2)
		return;
	for (unsigned i = 0; i < r->n; i++)
		if (r->hosts[i].id == id)
			memcpy(r->hosts[i].met, place, sizeof(place));
}

static void
add_shared(struct roster *r, const char *line, const char *end)
{
	size_t len = strlen(r->shared), more = (size_t)(end - line);

	if (len + more < sizeof(r->shared))
		memcpy(r->shared + len, line, more); /* all behind it is 0 */
}

/* Its lines end in front of the sum's; another cluster may have sent it. */
int
roster_parse(struct slice bytes, struct roster *ret)
{
	char text[TEXT_BYTES + 1], key[65];
	const char *line, *last, *end;

	*ret = (struct roster){0};
	if (bytes.len < SUM || bytes.len > TEXT_BYTES)
		return -EUCLEAN;
	memcpy(text, bytes.ptr, bytes.len);
	text[bytes.len] = '\0';
	last = text + bytes.len - SUM;
	if (strtoull(last, NULL, 16) != XXH3_64bits(text, (size_t)(last - text)) ||
	    strlen(text) != bytes.len || last == text || last[-1] != '\n')
		return -EUCLEAN;
	ret->sealed = strstr(text, sealed_text) != NULL;
	for (line = text; line < last && ret->n <= LIMIT_MEMBERS; line = end + 1) {
		struct roster_host *h = &ret->hosts[ret->n];

		end = strchr(line, '\n');
		if (strncmp(line, SHARED, strlen(SHARED)) == 0)
			add_shared(ret, line + strlen(SHARED), end + 1);
		(void)sscanf(line, "As of %16" SCNx64, &ret->at_ns);
		add_met(ret, line);
		if (text_ends(slice_of(line, (size_t)(end - line)), LEFT) &&
		    ret->n_left < 2 * LIMIT_MEMBERS)
			ret->left[ret->n_left++] = strtoull(line, NULL, 16);
		h->observes = text_ends(slice_of(line, (size_t)(end - line)), OBSERVES);
		ret->n += sscanf(line, "%16" SCNx64 " %64[0-9a-f] %63s %63s", &h->id,
		    key, h->name, h->address) == 4 && h->id != 0 &&
		    hex_parse(key, h->key, sizeof(h->key)) == 0;
	}
	return 0;
}

int
roster_load(const char *state_dir, struct roster *ret)
{
	char path[LIMIT_PATH], text[TEXT_BYTES];
	ssize_t n;

	snprintf(path, sizeof(path), "%s/members", state_dir);
	n = full_load(AT_FDCWD, path, text, sizeof(text));
	return n < 0 ? (int)n : roster_parse(slice_of(text, (size_t)n), ret);
}

static void
has_left(struct roster *r, uint64_t id)
{
	if (roster_knew(r, id))
		return;
	if (r->n_left == 2 * LIMIT_MEMBERS) /* the oldest is forgotten */
		memmove(r->left, r->left + 1, --r->n_left * sizeof(r->left[0]));
	r->left[r->n_left++] = id;
}

int
roster_save(const char *state_dir, const struct roster *now)
{
	struct roster before, all = *now, *r = &all;
	int dir = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), err;
	struct buf b;

	if (dir < 0)
		return -errno;
	r->shared[0] = '\0';
	if (roster_load(state_dir, &before) == 0) {
		for (unsigned i = 0; i < before.n_left; i++)
			has_left(r, before.left[i]);
		for (unsigned i = 0; i < before.n; i++)
			has_left(r, before.hosts[i].id);
	}
	buf_init(&b, TEXT_BYTES);
	roster_print(r, &b);
	err = buf_error(&b);
	if (err == 0)
		err = full_replace(dir, "members", b.ptr, b.len);
	buf_fini(&b);
	(void)close(dir);
	return err;
}

const struct roster_host *
roster_find(const struct roster *r, uint64_t id)
{
	for (unsigned i = 0; i < r->n; i++) {
		if (r->hosts[i].id == id)
			return &r->hosts[i];
	}
	return NULL;
}

bool
roster_knew(const struct roster *r, uint64_t id)
{
	unsigned i = 0;

	while (i < r->n_left && r->left[i] != id)
		i++;
	return i < r->n_left || roster_find(r, id) != NULL;
}
