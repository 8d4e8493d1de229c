/*
 * begin.c: what a host begins with: its store, or else a checkpoint.
 */
#include "config.h"

#include "replica/replica_internal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "archive/checkpoints.h"
#include "base/clock.h"
#include "base/log.h"
#include "tree/tree.h"

static int open_store(const char *dir, struct store **ret);
static int load_checkpoint(const char *dir, const uint8_t cluster[16],
    const struct checkpoint *, struct store **io, bool *ret_unusable);
static int use_archive(const char *dir, int fd, const char *path,
    const uint8_t cluster[16], struct store **io, bool *ret_unusable);

/*
 * Checkpoints are older than the store that they are made from; but for one that came
 * from another host, when the process ended before the store was that far: the log has
 * nothing of what is between the two.
 */
int
replica_begin(const char *dir, const uint8_t cluster[16], struct store **ret, bool *ret_kept)
{
	struct checkpoint kept[CHECKPOINTS_KEPT];
	int err = open_store(dir, ret), n;
	uint64_t applied;

	if (err != 0)
		return err;
	applied = tree_applied_index(*ret);
	n = checkpoints_list(dir, kept);
	if (n <= 0 || kept[0].index <= applied) {
		*ret_kept = applied != 0;
		return n < 0 ? n : 0;
	}
	for (int i = 0; i < n && kept[i].index > applied; i++) {
		bool unusable = false;

		err = load_checkpoint(dir, cluster, &kept[i], ret, &unusable);
		if (*ret == NULL || !unusable)
			return err;
	}
	log_error("replica: no usable checkpoint; rebuilding the local database from the Raft log "
	    "alone");
	return 0;
}

static int
open_store(const char *dir, struct store **ret)
{
	char path[LIMIT_PATH];

	if (snprintf(path, sizeof(path), "%s/store", dir) >= (int)sizeof(path))
		return -ENAMETOOLONG;
	return store_open_lmdb(path, LIMIT_MAP_BYTES, ret);
}

static int
open_empty(const char *dir, struct store **io)
{
	int err = store_doubt(*io);

	if (err != 0)
		return err;
	store_close(*io);
	*io = NULL;
	return open_store(dir, io);
}

static bool
is_damage(int err)
{
	return err == -EUCLEAN || err == -EMEDIUMTYPE || err == -EIO || err == -ENOENT;
}

/*
 * ret_unusable: the error, which is logged, lies in this checkpoint, so another one may do.  After
 * an error of the local database, the next start tries the same checkpoint again.
 */
static int
load_checkpoint(const char *dir, const uint8_t cluster[16], const struct checkpoint *c,
    struct store **io, bool *ret_unusable)
{
	char path[LIMIT_PATH];
	int fd, err;

	checkpoints_path(dir, c->index, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		err = -errno;
		log_error("replica: %s: %s", path, strerror(-err));
		*ret_unusable = is_damage(err);
		return err;
	}
	err = use_archive(dir, fd, path, cluster, io, ret_unusable);
	(void)close(fd);
	return err;
}

/* An old tree is better than none: it stays until the other one is known to be whole.
 * Where there is none the first look at it is enough. */
static int
use_archive(const char *dir, int fd, const char *path, const uint8_t cluster[16],
    struct store **io, bool *ret_unusable)
{
	uint64_t began_ns = clock_now_ns();
	struct archive_progress progress = {0};
	struct archive *a = NULL;
	int err = archive_open(fd, path, &a);

	if (err == 0 && memcmp(archive_header(a)->cluster, cluster, 16) != 0) {
		log_error("replica: %s: the checkpoint belongs to another cluster", path);
		archive_close(a);
		*ret_unusable = true;
		return -EMEDIUMTYPE;
	}
	if (err == 0 && tree_applied_index(*io) != 0) {
		err = archive_verify(a, &progress);
		if (err == 0)
			err = open_empty(dir, io);
		if (err == 0 && lseek(fd, 0, SEEK_SET) != 0)
			err = -errno;
		if (err == 0) {
			archive_close(a);
			err = archive_open(fd, path, &a);
		}
		progress = (struct archive_progress){0};
	}
	if (err == 0) {
		err = archive_load(a, *io, &progress);
		/* What came of it until then is of no use. */
		if (err == -EUCLEAN && open_empty(dir, io) != 0)
			err = -EIO;
	}
	if (err == 0)
		log_info("replica: loaded a checkpoint, %llu keys in %llu ms; replaying the Raft "
		    "log after entry %llu",
		    (unsigned long long)progress.n_keys,
		    (unsigned long long)((clock_now_ns() - began_ns) / NS_PER_MS),
		    (unsigned long long)archive_header(a)->index);
	else if (*archive_why(a) != '\0')
		log_error("replica: skipping an unusable checkpoint: %s",
		    archive_why(a));
	*ret_unusable = is_damage(err) && *archive_why(a) != '\0';
	archive_close(a);
	return err;
}
