/*
 * wal_salvage.c: the entries that a damaged log still has.
 *
 * Each record is under its own checksum and knows its place, so that those behind a
 * damaged one can be found.
 */
#include "config.h"

#include "wal/wal_internal.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

/* Entries that are missing between two that are there: more is another life. */
#define SALVAGE_GAP 65536u

struct salvage {
	struct wal w; /* its directory and segments */
	uint64_t from;
	uint64_t *places; /* positions of entries from `from` on; 0: missing */
	size_t n_places, cap;
	uint64_t seen;
};

static int list_segments(struct salvage *);
static int read_segment(struct salvage *, uint64_t seq);
static int take_record(struct salvage *, const struct wal_record *);
static int hand_over_entries(struct salvage *,
    int (*)(void *, uint64_t, const struct wal_entry *), void *, uint64_t *ret);

int
wal_salvage(const char *dir, uint64_t from,
    int (*fn)(void *, uint64_t, const struct wal_entry *), void *ctx,
    struct wal_salvaged *ret)
{
	struct salvage s = {.from = from,
	    .w.dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
	int err;

	if (s.w.dir_fd < 0)
		return -errno;
	err = list_segments(&s);
	for (size_t i = 0; err == 0 && i < s.w.n_segments; i++)
		err = read_segment(&s, s.w.segments[i].seq);
	ret->seen = s.seen;
	if (err == 0)
		err = hand_over_entries(&s, fn, ctx, &ret->last);
	free(s.places);
	free(s.w.segments);
	close(s.w.dir_fd);
	return err;
}

static int
list_segments(struct salvage *s)
{
	int fd = openat(s->w.dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	struct dirent *de;
	int err = 0;

	if (dir == NULL)
		return -errno;
	while (err == 0 && (de = readdir(dir)) != NULL) {
		if (strncmp(de->d_name, "wal-", 4) == 0)
			err = wal_segment_add(&s->w, strtoul(de->d_name + 4, NULL, 16));
	}
	closedir(dir);
	return err;
}

static int
read_segment(struct salvage *s, uint64_t seq)
{
	struct wal_record rec;
	uint8_t *ptr = NULL;
	struct slice bytes;
	char name[24];
	size_t len = 0;
	int err;

	wal_segment_name(seq, name);
	err = wal_file_load(&s->w, name, &ptr, &len);
	bytes = slice_of(ptr, len);
	for (size_t at = WAL_BLOCK; err == 0 && at + WAL_RECORD_HEADER <= len;) {
		if (!wal_record_read(bytes, seq, at, &rec)) {
			at += 8;
			continue;
		}
		err = take_record(s, &rec);
		at += wal_record_size(rec.payload.len);
	}
	free(ptr);
	return err == -EIO ? 0 : err; /* what can't be read is missing */
}

/* An entry takes the place of an older one of that index, and of all behind it. */
static int
take_record(struct salvage *s, const struct wal_record *rec)
{
	size_t n = rec->index >= s->from ? (size_t)(rec->index - s->from) : 0;
	uint64_t *places;

	if (rec->commit > s->seen)
		s->seen = rec->commit;
	if (rec->kind == WAL_RESET || rec->kind == WAL_TRUNCATE)
		s->n_places = rec->kind == WAL_RESET ? 0 :
		    n < s->n_places ? n : s->n_places;
	if (rec->kind != WAL_ENTRY)
		return 0;
	if (rec->index > s->seen)
		s->seen = rec->index;
	if (rec->index < s->from) {
		s->n_places = 0;
		return 0;
	}
	if (n > s->n_places + SALVAGE_GAP)
		return 0;
	if (n >= s->cap) {
		places = realloc(s->places, 2 * (n + 512) * sizeof(*places));
		if (places == NULL)
			return -ENOMEM;
		s->places = places;
		s->cap = 2 * (n + 512);
	}
	for (size_t i = s->n_places; i < n; i++)
		s->places[i] = 0;
	s->places[n] = rec->pos;
	s->n_places = n + 1;
	return 0;
}

static int
hand_over_entries(struct salvage *s,
    int (*fn)(void *, uint64_t, const struct wal_entry *), void *ctx,
    uint64_t *ret)
{
	struct wal_window window = {0};
	struct wal_entry entry;
	size_t i;
	int err = 0;

	for (i = 0; err == 0 && i < s->n_places && s->places[i] != 0; i++) {
		if (fn == NULL)
			continue;
		err = wal_entry_at(&s->w, &window, s->places[i], &entry);
		if (err != 0)
			break;
		err = fn(ctx, s->from + i, &entry);
	}
	free(window.segment);
	*ret = s->from + i - 1;
	return err;
}
