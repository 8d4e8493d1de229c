/*
 * bootstrap.c: from an archive to a checkpoint, and a log behind it.
 */
#include "config.h"

#include "bootstrap/bootstrap.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "archive/checkpoints.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/marks.h"
#include "logbase/logbase.h"
#include "wal/wal.h"

static int load_tree(const char *path, const char *store_dir, struct store **ret);
static int keep_tree(const struct bootstrap *, struct store *, struct archive_header *);
static int begin_log(const struct bootstrap *, const struct archive_header *);

int
bootstrap_begin(const struct bootstrap *f)
{
	char path[LIMIT_PATH], dir[LIMIT_PATH];
	struct archive_header header = {0};
	struct store *store = NULL;
	int err;

	(void)snprintf(path, sizeof(path), "%s/" BOOTSTRAP_NAME, f->state_dir);
	(void)snprintf(dir, sizeof(dir), "%s/" BOOTSTRAP_NAME ".store", f->state_dir);
	if (access(path, F_OK) != 0)
		return 0;
	(void)store_remove_lmdb(dir); /* what an earlier try has left */
	err = load_tree(path, dir, &store);
	if (err == 0)
		err = forget_cluster(store);
	if (err == 0)
		err = invitation_take(f->state_dir, store);
	if (err == 0)
		err = keep_tree(f, store, &header);
	store_close(store);
	(void)store_remove_lmdb(dir);
	if (err == 0)
		err = begin_log(f, &header);
	if (err == 0 && unlink(path) != 0)
		err = -errno;
	if (err == 0)
		(void)mark_put(f->state_dir, BOOTSTRAP_INVITATION, NULL);
	if (err == 0)
		log_info("bootstrap: starting a new cluster from restored data; the new cluster's "
		    "revisions begin at %llu",
		    (unsigned long long)header.rev);
	else
		log_error("bootstrap: %s: %s", path, strerror(-err));
	return err;
}

uint64_t
bootstrap_leap(uint64_t rev, uint64_t time_ns)
{
	uint64_t now = clock_wall_ns();

	return rev + LIMIT_LEAP +
	    (now > time_ns ? (now - time_ns) / NS_PER_S * LIMIT_LEAP_SECOND : 0);
}

static int
load_tree(const char *path, const char *store_dir, struct store **ret)
{
	struct archive_progress progress = {0};
	struct archive *a = NULL;
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int err = fd == -1 ? -errno : archive_open(fd, path, &a);

	if (err == 0)
		err = store_open_lmdb(store_dir, LIMIT_MAP_BYTES, ret);
	if (err == 0)
		err = archive_load(a, *ret, &progress);
	if (a != NULL && *archive_why(a) != '\0')
		log_error("bootstrap: %s", archive_why(a));
	archive_close(a);
	if (fd != -1)
		(void)close(fd);
	return err;
}

static int
keep_tree(const struct bootstrap *f, struct store *store, struct archive_header *header)
{
	struct archive_progress progress = {0};
	struct buf members;
	int err;

	buf_init(&members, LIMIT_ARCHIVE_MEMBERS);
	err = logbase_alone(0, 0, f->member, f->address, NULL, &members);
	memcpy(header->cluster, f->cluster, sizeof(header->cluster));
	header->members = buf_slice(&members);
	if (err == 0)
		err = checkpoints_make(f->state_dir, store_begin(store, STORE_READ), header,
		    &progress);
	buf_fini(&members);
	return err;
}

/* The group finds there that its log is to begin behind the checkpoint. */
static int
begin_log(const struct bootstrap *f, const struct archive_header *header)
{
	struct wal_conf conf = {.member = f->member};
	struct wal_recovery found;
	struct buf logbase, members;
	char dir[LIMIT_PATH];
	struct wal *wal;
	uv_loop_t loop;
	int err;

	(void)snprintf(dir, sizeof(dir), "%s/wal", f->state_dir);
	conf.dir = dir;
	memcpy(conf.cluster, f->cluster, sizeof(conf.cluster));
	buf_init(&members, LIMIT_ARCHIVE_MEMBERS);
	buf_init(&logbase, WAL_LOGBASE_BYTES);
	uv_loop_init(&loop);
	err = logbase_alone(header->index, header->term, f->member, f->address, &logbase,
	    &members);
	if (err == 0)
		err = wal_open(&loop, &conf, &wal, &found);
	if (err == 0) {
		err = wal_keep_logbase(wal, buf_slice(&logbase));
		if (err == 0) /* no later one may be older */
			err = wal_set_term_vote(wal, header->term, 0);
		wal_stop(wal, NULL, NULL);
	}
	(void)uv_run(&loop, UV_RUN_DEFAULT);
	assert(uv_loop_close(&loop) == 0);
	buf_fini(&logbase);
	buf_fini(&members);
	return err;
}
