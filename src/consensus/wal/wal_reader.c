/*
 * wal_reader.c: follows the chain of records, and notes where entries are.
 */
#include "config.h"

#include "wal/wal_reader.h"

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "wal/wal_internal.h"

/* Read at first, for a record; then twice as much each time. */
#define STEP_BYTES (128u << 10)

struct place {
	uint64_t pos, term;
};

struct wal_reader {
	int dir_fd;
	uint64_t pos, chain; /* of the next record that is to be looked at */
	uint64_t first;	     /* index of places[0] */
	struct place *places;
	size_t n_places, cap;
	size_t n_reached, n_given;
	/* A segment, of which the bytes from `from' up to `to' have been read. */
	uint64_t seq;
	uint8_t *bytes;
	size_t size, from, to;
};

/* Around the page cache, as the writer goes: he would have to clear it each time. */
static int
read_range(struct wal_reader *r, uint64_t seq, size_t from, size_t len)
{
	char name[24];
	struct stat st;
	ssize_t n = -1;
	int fd, err;

	wal_segment_name(seq, name);
	r->seq = 0;
	fd = openat(r->dir_fd, name, O_RDONLY | O_DIRECT | O_CLOEXEC);
	if (fd < 0 && errno == EINVAL)
		fd = openat(r->dir_fd, name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) == 0 && (size_t)st.st_size != r->size) {
		free(r->bytes);
		r->bytes = aligned_alloc(WAL_BLOCK, (size_t)st.st_size);
		r->size = r->bytes != NULL ? (size_t)st.st_size : 0;
	}
	r->from = from / WAL_BLOCK * WAL_BLOCK;
	errno = EUCLEAN;
	if (r->bytes != NULL && r->from <= r->size)
		n = pread(fd, r->bytes + r->from, len < r->size - r->from ? len : r->size - r->from,
		    (off_t)r->from);
	err = n < 0 ? -errno : 0;
	close(fd);
	if (err == 0) {
		r->seq = seq;
		r->to = r->from + (size_t)n;
	}
	return err;
}

/* -EAGAIN: there is none. */
static int
read_record(struct wal_reader *r, uint64_t pos, struct wal_record *ret)
{
	uint64_t seq = pos >> 32;
	size_t at = (uint32_t)pos, len = STEP_BYTES;
	int err = 0;

	for (bool fresh = false; err == 0; fresh = true, len *= 2) {
		if (r->seq == seq && at >= r->from && at + WAL_RECORD_HEADER <= r->to &&
		    wal_record_read(slice_of(r->bytes, r->to), seq, at, ret))
			return 0;
		if (fresh && r->to - r->from < len / 2)
			return -EAGAIN;
		err = read_range(r, seq, at, len);
	}
	return err;
}

static int
read_header(struct wal_reader *r, uint64_t seq, struct wal_segment_header *ret)
{
	int err = read_range(r, seq, 0, WAL_BLOCK);

	if (err == 0 && (r->to < WAL_BLOCK ||
	    !wal_header_read(slice_of(r->bytes, WAL_BLOCK), ret) || ret->seq != seq))
		err = -EUCLEAN;
	return err;
}

/* The newest segment that began before our first entry. */
static int
find_begin(struct wal_reader *r)
{
	int fd = openat(r->dir_fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *dir = fd < 0 ? NULL : fdopendir(fd);
	struct wal_segment_header h;
	struct dirent *de;

	if (dir == NULL)
		return -errno;
	while ((de = readdir(dir)) != NULL) {
		uint64_t seq = strncmp(de->d_name, "wal-", 4) == 0 ?
		    strtoul(de->d_name + 4, NULL, 16) : 0;

		if (seq > r->pos >> 32 && read_header(r, seq, &h) == 0 &&
		    h.first_index <= r->first) {
			r->pos = wal_pos(seq, WAL_BLOCK);
			r->chain = h.chain;
		}
	}
	closedir(dir);
	return r->pos == 0 ? -ENOENT : 0;
}

int
wal_reader_open(const char *dir, uint64_t after, struct wal_reader **ret)
{
	struct wal_reader *r = calloc(1, sizeof(*r));
	int err;

	if (r == NULL)
		return -ENOMEM;
	r->first = after + 1;
	r->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	err = r->dir_fd < 0 ? -errno : find_begin(r);
	if (err != 0) {
		wal_reader_close(r);
		return err;
	}
	*ret = r;
	return 0;
}

void
wal_reader_close(struct wal_reader *r)
{
	if (r == NULL)
		return;
	if (r->dir_fd >= 0)
		close(r->dir_fd);
	free(r->places);
	free(r->bytes);
	free(r);
}

static int
note_record(struct wal_reader *r, const struct wal_record *rec)
{
	size_t n = rec->index > r->first ? (size_t)(rec->index - r->first) : 0;

	if (rec->kind == WAL_RESET && n > 0)
		return -ENOENT;
	if (rec->kind == WAL_OPEN || rec->kind == WAL_NOTE)
		return 0;
	if (n < r->n_reached)
		return -EUCLEAN;
	if (n < r->n_places)
		r->n_places = n;
	if (rec->kind != WAL_ENTRY || rec->index < r->first)
		return 0;
	if (n > r->n_places)
		return -ENOENT;
	if (n == r->cap) {
		struct place *more = reallocarray(r->places, 2 * n + 512, sizeof(*more));

		if (more == NULL)
			return -ENOMEM;
		r->places = more;
		r->cap = 2 * n + 512;
	}
	r->places[r->n_places++] = (struct place){rec->pos, rec->term};
	return 0;
}

/* Whether there is a next segment is asked first: then this one is complete. */
static int
step_record(struct wal_reader *r)
{
	struct wal_segment_header next;
	struct wal_record rec;
	int err = read_record(r, r->pos, &rec);

	if (err == -EAGAIN || (err == 0 && rec.prev != r->chain)) {
		err = read_header(r, (r->pos >> 32) + 1, &next);
		if (err != 0)
			return err == -ENOENT ? -EAGAIN : err;
		if (next.chain == r->chain) {
			r->pos = wal_pos(next.seq, WAL_BLOCK);
			return 0;
		}
		err = read_record(r, r->pos, &rec);
		if (err != 0 || rec.prev != r->chain)
			return -EUCLEAN;
	}
	if (err != 0)
		return err;
	r->pos += wal_record_size(rec.payload.len);
	r->chain = rec.sum;
	return note_record(r, &rec);
}

int
wal_reader_reach(struct wal_reader *r, uint64_t index, uint64_t term)
{
	size_t n;
	int err = 0;

	if (r->n_given > 0)
		memmove(r->places, r->places + r->n_given,
		    (r->n_places - r->n_given) * sizeof(*r->places));
	r->first += r->n_given;
	r->n_places -= r->n_given;
	r->n_reached -= r->n_given;
	r->n_given = 0;
	if (index < r->first + r->n_reached)
		return 0;
	n = (size_t)(index - r->first);
	while (err == 0 && (n >= r->n_places || r->places[n].term != term))
		err = step_record(r);
	if (err == 0)
		r->n_reached = n + 1;
	return err;
}

int
wal_reader_next(struct wal_reader *r, uint64_t *ret_index, struct wal_entry *ret)
{
	struct wal_record rec;
	int err;

	if (r->n_given == r->n_reached)
		return 0;
	err = read_record(r, r->places[r->n_given].pos, &rec);
	if (err != 0 || rec.kind != WAL_ENTRY || rec.index != r->first + r->n_given ||
	    rec.term != r->places[r->n_given].term)
		return err == 0 || err == -EAGAIN ? -EUCLEAN : err;
	r->n_given++;
	*ret_index = rec.index;
	*ret = (struct wal_entry){.term = rec.term, .type = rec.type, .payload = rec.payload};
	return 1;
}
