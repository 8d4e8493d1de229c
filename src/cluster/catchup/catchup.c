/*
 * catchup.c: a checkpoint of another host's on its way to this one.
 */
#include "config.h"

#include "catchup/catchup.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/disk_trouble.h"
#include "base/fault.h"
#include "base/fullio.h"
#include "base/limits.h"
#include "base/log.h"

/* What has come and isn't on the disk; what is asked for counts as well. */
#define WAITING_BYTES LIMIT_BULK_QUEUE
/* The connection, or the other host, is another one by then. */
#define AGAIN_MS 1000
/* So often a member that isn't the leader is asked in vain. */
#define PATIENCE 2
/* What an earlier process has left is looked at in such parts: it may have to end. */
#define LOOK_BYTES (UINT64_C(16) << 20)
/* After a failure; somebody may have made room on the disk. */
#define RETRY_MS 5000

static bool open_file(struct catchup *);
static void ask_pieces_anew(struct catchup *);
static bool other_file(struct catchup *, uint64_t index, uint64_t size);
static void begin_at(struct catchup *, const struct archive_part *);
static void keep_pieces(struct catchup *);
static void keep_work(uv_work_t *);
static int look_at_left(struct catchup *);
static int write_more(struct catchup *);
static int verify_whole(struct catchup *);
static void keep_done(uv_work_t *, int);
static void go_on_from_left(struct catchup *);
static void block_damaged(struct catchup *);
static void giver_silent(struct catchup *);
static void ask_another(struct catchup *);
static uint64_t another_member(struct catchup *);
static void file_arrived(struct catchup *);
static void give_transfer_up(struct catchup *, const char *what, int err);
static void end_transfer(struct catchup *);
static void clear_up(struct catchup *);
static uint64_t index_of_left(struct catchup *);
static const char *host_name(struct catchup *, uint64_t member);

static void
incoming_path(const struct catchup *c, char ret[sizeof(c->dir) + 32])
{
	snprintf(ret, sizeof(c->dir) + 32, "%s/checkpoints/incoming", c->dir);
}

/* ---- what is asked for ---- */

void
catchup_begin(struct catchup *c, uint64_t leader, uint64_t have)
{
	if (c->closed || leader == 0 || c->leader == leader || clock_now_ns() < c->retry_ns)
		return;
	c->have = have;
	if (c->leader == 0) {
		log_info("engine: fetching a checkpoint from %s",
		    host_name(c, leader));
		if (!open_file(c))
			return;
	}
	c->leader = c->from = leader;
	c->n_bad = 0;
	if (!c->resumes)
		ask_pieces_anew(c);
}

/* What an earlier process has left in it is looked at first. */
static bool
open_file(struct catchup *c)
{
	char path[sizeof(c->dir) + 32];
	struct stat st;

	snprintf(path, sizeof(path), "%s/checkpoints", c->dir);
	(void)mkdir(path, 0700);
	incoming_path(c, path);
	c->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (c->fd < 0 || fstat(c->fd, &st) != 0) {
		const int err = -errno;

		log_warn("engine: %s: %s", path, strerror(-err));
		c->lacks_room = disk_trouble_is_full(c->dir, err);
		if (c->fd >= 0)
			(void)close(c->fd);
		return false;
	}
	c->looked = true;
	c->left = 0;
	begin_at(c, &(struct archive_part){0});
	c->size = (uint64_t)st.st_size;
	buf_init(&c->came, WAITING_BYTES);
	buf_init(&c->writing, WAITING_BYTES);
	share_begin(&c->share);
	c->resumes = c->size > 0;
	if (c->resumes)
		keep_pieces(c);
	return true;
}

/* As much as the link, the disk and what is known of the pieces allow. */
static void
ask_pieces(struct catchup *c)
{
	uint64_t now = clock_now_ns();
	struct catchup_ask piece = {.index = c->index, .have = c->have};

	while (share_may(&c->share) && (c->step != 0 || c->share.n == 0)) {
		uint64_t next = c->come + c->share.n * c->step;

		if ((c->size != 0 && next >= c->size) ||
		    next + c->step > c->kept + WAITING_BYTES)
			return;
		piece.offset = next;
		if (c->ops->ask(c->ctx, c->from, &piece) != 0)
			return; /* again in a second */
		if (c->share.n == 0)
			c->heard_ns = now; /* the disk may have taken long */
		share_asked(&c->share, now);
	}
}

/* What was under way is lost, or of no use. */
static void
ask_pieces_anew(struct catchup *c)
{
	c->heard_ns = clock_now_ns();
	c->step = 0;
	share_lost(&c->share);
	ask_pieces(c);
}

void
catchup_tick(struct catchup *c)
{
	uint64_t now = clock_now_ns();

	if (c->leader == 0)
		clear_up(c);
	if (c->leader == 0 || c->busy || now - c->heard_ns < AGAIN_MS * NS_PER_MS)
		return;
	if (++c->n_again > PATIENCE && c->from != c->leader)
		giver_silent(c);
	else
		ask_pieces_anew(c);
}

void
catchup_piece(struct catchup *c, uint64_t member, struct reader *r)
{
	uint64_t index = reader_u64(r), size = reader_u64(r);
	uint64_t offset = reader_u64(r);
	struct slice bytes = reader_rest(r);

	if (!reader_ok(r) || c->leader == 0 || member != c->from || c->resumes ||
	    index == 0 || index < c->have || offset > size || bytes.len == 0 ||
	    bytes.len > size - offset)
		return;
	if (index < c->index && member == c->given)
		return; /* asked for before it said that there is a newer one */
	if ((index != c->index || size != c->size) &&
	    !other_file(c, index, size))
		return;
	if (offset != c->come || c->share.n == 0)
		return; /* asked for twice */
	c->heard_ns = clock_now_ns();
	c->n_again = 0;
	share_came(&c->share, c->heard_ns);
	if (c->step == 0)
		c->step = bytes.len;
	buf_raw(&c->came, bytes.ptr, bytes.len);
	if (c->came.len > 0 && fault_take(FAULT_net_flip))
		c->came.ptr[c->came.len - 1] ^= 1;
	if (buf_error(&c->came) != 0) {
		c->came.error = 0;
		return; /* no memory: again in a second */
	}
	c->come += bytes.len;
	keep_pieces(c);
	ask_pieces(c);
}

/* The first, or that one is gone there: all begins anew. */
static bool
other_file(struct catchup *c, uint64_t index, uint64_t size)
{
	bool first = c->index == 0;

	if (c->busy)
		return false; /* again in a second */
	begin_at(c, &(struct archive_part){0});
	c->index = index;
	c->given = c->from;
	c->size = size;
	if (first)
		return true;
	log_info("engine: the sending host %s now has a different checkpoint; restarting the "
	    "transfer",
	    host_name(c, c->from));
	ask_pieces_anew(c);
	return false;
}

/* So much of the file is right, and all that is known. */
static void
begin_at(struct catchup *c, const struct archive_part *part)
{
	assert(!c->busy);
	c->part = *part;
	c->index = part->index;
	c->given = 0;
	c->come = c->kept = c->written = c->synced = part->good;
	buf_reset(&c->came);
}

/* 0: nothing is known of it yet. */
int
catchup_percent(const struct catchup *c)
{
	if (c->leader == 0)
		return -1;
	return c->size == 0 ? 0 : (int)(c->come * 100 / c->size);
}

/* ---- what has come ---- */

/* The thread takes all that is there. */
static void
keep_pieces(struct catchup *c)
{
	struct buf came = c->came;

	if (c->busy)
		return;
	c->came = c->writing;
	c->writing = came;
	c->work.data = c;
	c->busy = uv_queue_work(c->loop, &c->work, keep_work, keep_done) == 0;
	assert(c->busy);
}

static void
keep_work(uv_work_t *work)
{
	struct catchup *c = work->data;

	c->status = c->resumes ? look_at_left(c) : write_more(c);
	if (c->resumes)
		return;
	if (c->status == 0)
		c->status = archive_part_look(c->fd, c->written, &c->part);
	if (c->status == 0 && c->written == c->size)
		c->status = c->part.good == c->size ? verify_whole(c) : -EUCLEAN;
}

/* Where the last process has ended there is no block. */
static int
look_at_left(struct catchup *c)
{
	uint64_t end = 0;
	int err = 0;

	while (err == 0 && end < c->size && !atomic_load(&c->progress.stop)) {
		end = c->size - end < LOOK_BYTES ? c->size : end + LOOK_BYTES;
		err = archive_part_look(c->fd, end, &c->part);
	}
	return err == -EUCLEAN ? 0 : err;
}

/*
 * The blocks are taken at first, so that a disk without room for all says so at once.
 * It gets no more at a time than its writes for others can wait for.
 */
static int
write_more(struct catchup *c)
{
	struct slice s = buf_slice(&c->writing);
	int err;

	if (c->written == 0 && ftruncate(c->fd, (off_t)c->size) != 0)
		return -errno;
	if (c->written == 0) {
		err = fallocate(c->fd, 0, 0, (off_t)c->size) != 0 ? errno : 0;
		if (err != 0 && err != EOPNOTSUPP)
			return -err;
	}
	err = full_pwrite(c->fd, s.ptr, s.len, c->written);
	if (err != 0)
		return err;
	c->written += s.len;
	if (c->written - c->synced < LIMIT_ARCHIVE_PAUSE)
		return 0;
	c->synced = c->written;
	return fdatasync(c->fd) != 0 ? -errno : 0;
}

/* Its blocks are right: is what they say? */
static int
verify_whole(struct catchup *c)
{
	int err = fsync(c->fd) != 0 || lseek(c->fd, 0, SEEK_SET) != 0 ? -errno :
	    archive_open(c->fd, "incoming", &c->archive);

	return err != 0 ? err : archive_verify(c->archive, &c->progress);
}

static void
keep_done(uv_work_t *work, int status)
{
	struct catchup *c = work->data;
	char why[ARCHIVE_WHY_BYTES];

	c->busy = false;
	c->kept = c->written;
	buf_reset(&c->writing);
	if (c->closed) {
		archive_close(c->archive);
		end_transfer(c);
		c->closed_cb(c->closed_arg);
	} else if (c->resumes) {
		go_on_from_left(c);
	} else if (c->archive != NULL && c->status == 0) {
		file_arrived(c);
	} else if (c->archive != NULL) {
		snprintf(why, sizeof(why), "%s", archive_why(c->archive));
		give_transfer_up(c, why, c->status);
	} else if (c->status == -EUCLEAN) {
		block_damaged(c);
	} else if (c->status != 0) {
		give_transfer_up(c, "cannot save the received checkpoint to this host's "
		    "disk", c->status);
	} else {
		if (c->came.len > 0)
			keep_pieces(c);
		ask_pieces(c);
	}
}

/* From where the last process has ended; one that is too old is none. */
static void
go_on_from_left(struct catchup *c)
{
	struct archive_part part = c->part;

	c->resumes = false;
	if (c->status != 0 || part.good == 0 || part.index < c->have) {
		part = (struct archive_part){0};
		c->size = 0;
	}
	begin_at(c, &part);
	if (c->come > 0)
		log_info("engine: resuming the checkpoint transfer at %d %%",
		    catchup_percent(c));
	if (c->come > 0 && c->come == c->size)
		keep_pieces(c);
	else
		ask_pieces_anew(c);
}

/* On its way, perhaps; else on that host's disk, and another one may have the same. */
static void
block_damaged(struct catchup *c)
{
	const char *from = host_name(c, c->from);
	struct archive_part part = c->part;
	uint64_t index = c->index;

	begin_at(c, &part);
	c->index = index;
	c->given = c->from;
	if (c->n_bad > 0 && c->bad_at == part.good) {
		log_warn("engine: %s's checkpoint is damaged at byte %llu; check that host's disk",
		    from, (unsigned long long)part.good);
		ask_another(c);
		return;
	}
	log_info("engine: a block of %s's checkpoint arrived damaged; requesting it again", from);
	c->n_bad = 1;
	c->bad_at = part.good;
	c->bad_from = c->from;
	ask_pieces_anew(c);
}

/* A member has no checkpoint, or is gone. */
static void
giver_silent(struct catchup *c)
{
	if (c->n_bad > 0 && c->bad_at == c->part.good) {
		ask_another(c);
		return;
	}
	c->from = c->leader;
	ask_pieces_anew(c);
}

static void
ask_another(struct catchup *c)
{
	c->n_again = 0;
	c->from = another_member(c);
	c->n_bad++;
	if (c->from != 0) {
		ask_pieces_anew(c);
		return;
	}
	/* The leader makes a newer one when it is asked for that. */
	c->from = c->leader;
	c->have = c->index + 1;
	begin_at(c, &(struct archive_part){0});
	ask_pieces_anew(c);
	give_transfer_up(c, "no host has an intact checkpoint to send to this host (check the "
	    "voters' disks and run 'gov checkpoint' on the leader)", -EUCLEAN);
}

/* Each of them once; 0: nobody is left. */
static uint64_t
another_member(struct catchup *c)
{
	unsigned k = 0;
	uint64_t id;

	for (unsigned i = 0; (id = c->ops->other(c->ctx, i)) != 0; i++) {
		if (id != c->bad_from && ++k == c->n_bad)
			return id;
	}
	return 0;
}

static void
file_arrived(struct catchup *c)
{
	struct archive *a = NULL;

	archive_close(c->archive);
	c->archive = NULL;
	c->told = 0;
	c->lacks_room = false;
	if (lseek(c->fd, 0, SEEK_SET) != 0 ||
	    archive_open(c->fd, "incoming", &a) != 0) {
		archive_close(a);
		give_transfer_up(c, "cannot read the received checkpoint from this host's "
		    "disk", -EIO);
		return;
	}
	archive_take_fd(a);
	c->fd = -1;
	end_transfer(c);
	c->ops->arrived(c->ctx, a);
}

static void
give_transfer_up(struct catchup *c, const char *what, int err)
{
	if (err != c->told)
		log_warn("engine: %s: %s; trying again", what, strerror(-err));
	c->told = err;
	c->lacks_room = err != -EUCLEAN && disk_trouble_is_full(c->dir, err);
	c->retry_ns = clock_now_ns() + RETRY_MS * NS_PER_MS;
	archive_close(c->archive);
	end_transfer(c);
	catchup_remove(c);
}

/* ---- the end ---- */

static void
end_transfer(struct catchup *c)
{
	if (c->fd >= 0)
		(void)close(c->fd);
	buf_fini(&c->came);
	buf_fini(&c->writing);
	c->archive = NULL;
	c->leader = c->from = 0;
}

static const char *
host_name(struct catchup *c, uint64_t member)
{
	return c->ops->name(c->ctx, member);
}

void
catchup_close(struct catchup *c, void (*cb)(void *), void *arg)
{
	c->closed = true;
	c->closed_cb = cb;
	c->closed_arg = arg;
	atomic_store(&c->progress.stop, true);
	if (c->busy)
		return;
	if (c->leader != 0)
		end_transfer(c);
	cb(arg);
}

/* What an earlier process has left is of no use when the log has come that far. */
static void
clear_up(struct catchup *c)
{
	if (!c->looked)
		c->left = index_of_left(c);
	c->looked = true;
	if (c->left == 0)
		return;
	if (c->ops->applied(c->ctx) >= c->left)
		catchup_remove(c);
}

static uint64_t
index_of_left(struct catchup *c)
{
	char path[sizeof(c->dir) + 32];
	struct archive *a;
	uint64_t index = 0;
	int fd;

	incoming_path(c, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	if (archive_open(fd, path, &a) == 0)
		index = archive_header(a)->index;
	archive_close(a);
	(void)close(fd);
	if (index == 0)
		catchup_remove(c);
	return index;
}

void
catchup_remove(struct catchup *c)
{
	char path[sizeof(c->dir) + 32];

	incoming_path(c, path);
	(void)unlink(path);
	c->left = 0;
}
