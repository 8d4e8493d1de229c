/*
 * wal_file.c: the files of a log's directory, and the vote among them.
 */
#include "config.h"

#include "wal/wal_internal.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/fault.h"
#include "base/fullio.h"
#include "base/log.h"

#define VOTE_BYTES ((size_t)WAL_SLOTS * WAL_BLOCK)
#define ZERO_BYTES (256u << 10) /* written at a time */
/* Between them, where there is time: a segment takes 0.6 s, and small writes fill none in less. */
#define ZERO_RESTS 4
#define ZERO_REST_MS 5

static bool slot_newest(struct wal *, const uint8_t *);

/*
 * Writes go around the page cache and are durable when they return: that is quicker
 * than fdatasync(2) behind them, one system call, and leaves nothing dirty to guess
 * about.  File systems without O_DIRECT get O_DSYNC.
 */
int
wal_file_open(struct wal *w, const char *name, int *ret_fd, size_t *ret_size)
{
	int flags = O_RDWR | O_DSYNC | O_CLOEXEC, fd, err;
	struct stat st;

	fd = openat(w->dir_fd, name, flags | O_DIRECT);
	if (fd < 0 && errno == EINVAL)
		fd = openat(w->dir_fd, name, flags);
	if (fd < 0)
		return -errno;
	if (fstat(fd, &st) != 0) {
		err = -errno;
		close(fd);
		return err;
	}
	*ret_fd = fd;
	*ret_size = (size_t)st.st_size;
	return 0;
}

/* Else the log's writes would wait behind zeros all the time that those take. */
static void
rest_between(const atomic_bool *rests)
{
	for (unsigned i = 0; i < ZERO_RESTS && rests != NULL && atomic_load(rests); i++)
		uv_sleep(ZERO_REST_MS);
}

/* A durable file of real zeros: an extent merely reserved would cost a journal
 * write at the first touch of each block (286 instead of 194 us). */
int
wal_file_zero(struct wal *w, const char *name, size_t size, const atomic_bool *rests)
{
	static _Alignas(WAL_BLOCK) uint8_t zeros[ZERO_BYTES];
	size_t at = 0, n;
	int fd, err = 0;

	if (fault_get(FAULT_wal_write_enospc) != 0)
		return -ENOSPC;
	fd = openat(w->dir_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
	    0600);
	if (fd < 0)
		return -errno;
	/* Else all would go to the disk at once, ahead of the log's next write, from pages that
	 * its writes have to throw out one by one. */
	if (size % WAL_BLOCK == 0)
		(void)fcntl(fd, F_SETFL, O_DIRECT);
	for (; err == 0 && at < size; at += n) {
		if (at > 0)
			rest_between(rests);
		n = size - at < sizeof(zeros) ? size - at : sizeof(zeros);
		err = full_pwrite(fd, zeros, n, at);
	}
	if (err == 0 && fsync(fd) != 0)
		err = -errno;
	if (close(fd) != 0 && err == 0)
		err = -errno;
	if (err != 0)
		unlinkat(w->dir_fd, name, 0);
	return err == -EDQUOT ? -ENOSPC : err;
}

int
wal_file_reserve(struct wal *w, const char *name, size_t size)
{
	int fd, err = 0;

	if (fault_get(FAULT_wal_write_enospc) != 0)
		return -ENOSPC;
	fd = openat(w->dir_fd, name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	if (fallocate(fd, 0, 0, (off_t)size) != 0)
		err = -errno;
	close(fd);
	if (err == -EOPNOTSUPP)
		return wal_file_zero(w, name, size, NULL);
	if (err != 0)
		unlinkat(w->dir_fd, name, 0);
	return err == -EDQUOT ? -ENOSPC : err;
}

void
wal_segment_name(uint64_t seq, char ret[static 24])
{
	snprintf(ret, 24, "wal-%08" PRIx64, seq);
}

void
wal_spare_name(unsigned i, char ret[static 24])
{
	snprintf(ret, 24, "spare-%u", i);
}

int
wal_spare_make(struct wal *w, unsigned i, size_t size)
{
	char tmp[24], name[24];
	int err;

	snprintf(tmp, sizeof(tmp), "tmp-%u", i);
	wal_spare_name(i, name);
	err = wal_file_zero(w, tmp, size, &w->work_rests);
	if (err == 0 && renameat(w->dir_fd, tmp, w->dir_fd, name) != 0)
		err = -errno;
	return err;
}

/*
 * The header is durable before the file has its name, and the name before any
 * record: a file named wal-N without a valid header is damage, never a crash.
 */
int
wal_segment_begin(struct wal *w, const char *from, size_t size)
{
	struct wal_tail *t = &w->tail;
	struct wal_segment_header h = {.seq = t->seq,
		.first_index = t->next_index, .chain = t->chain,
		.member = w->member};
	char name[24];
	uint8_t *block;
	int err;

	assert(size >= 2 * WAL_BLOCK && size % WAL_BLOCK == 0);
	memcpy(h.cluster, w->cluster, sizeof(h.cluster));
	block = aligned_alloc(WAL_BLOCK, WAL_BLOCK);
	if (block == NULL)
		return -ENOMEM;
	wal_header_write(&h, block);
	wal_segment_name(t->seq, name);
	err = wal_file_open(w, from, &t->fd, &t->size);
	if (err == 0)
		err = full_pwrite(t->fd, block, WAL_BLOCK, 0);
	free(block);
	if (err == 0 && (renameat(w->dir_fd, from, w->dir_fd, name) != 0 ||
			    fsync(w->dir_fd) != 0))
		err = -errno;
	t->offset = WAL_BLOCK;
	w->fill = 0;
	return err;
}

int
wal_slot_load(struct wal *w, struct wal_recovery *info, bool *ret_found)
{
	uint8_t *bytes;
	size_t size;
	int err;

	err = wal_file_open(w, "vote", &w->vote_fd, &size);
	*ret_found = err == 0;
	if (err == -ENOENT)
		return 0;
	if (err != 0)
		return err;
	bytes = aligned_alloc(WAL_BLOCK, VOTE_BYTES);
	if (bytes == NULL)
		return -ENOMEM;
	err = size < VOTE_BYTES ? -EUCLEAN :
	    full_pread(w->vote_fd, bytes, VOTE_BYTES, 0);
	if (err == 0 && !slot_newest(w, bytes))
		err = -EUCLEAN;
	free(bytes);
	if (err == -EUCLEAN) {
		snprintf(info->file, sizeof(info->file), "vote");
		snprintf(info->text, sizeof(info->text),
		    "vote: no intact copy of the Raft term and vote");
	}
	return err;
}

static bool
slot_newest(struct wal *w, const uint8_t *bytes)
{
	struct wal_slot slots[WAL_SLOTS];
	bool good[WAL_SLOTS];
	unsigned best = WAL_SLOTS;

	for (unsigned i = 0; i < WAL_SLOTS; i++) {
		good[i] = wal_slot_read(slice_of(bytes + i * WAL_BLOCK,
			WAL_BLOCK), &slots[i]);
		if (good[i] && (best == WAL_SLOTS ||
			slots[i].counter > slots[best].counter))
			best = i;
	}
	if (best == WAL_SLOTS)
		return false;
	if (!good[best ^ 1])
		log_warn("group: vote: the copy of the Raft term and vote at offset %u is damaged; "
		    "repaired from the second copy",
		    (best ^ 1) * WAL_BLOCK);
	w->slot = slots[best];
	return true;
}

int
wal_slot_create(struct wal *w)
{
	size_t size;
	int err;

	err = wal_file_zero(w, "tmp-vote", VOTE_BYTES, NULL);
	if (err == 0)
		err = wal_file_open(w, "tmp-vote", &w->vote_fd, &size);
	if (err != 0)
		return err;
	memcpy(w->slot.cluster, w->cluster, sizeof(w->cluster));
	w->slot.member = w->member;
	err = wal_slot_save(w);
	if (err == 0 &&
	    (renameat(w->dir_fd, "tmp-vote", w->dir_fd, "vote") != 0 ||
		fsync(w->dir_fd) != 0))
		err = -errno;
	return err;
}
