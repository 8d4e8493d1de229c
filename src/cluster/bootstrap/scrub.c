/*
 * scrub.c: see scrub.h.
 */
#include "config.h"

#include "bootstrap/scrub.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "archive/checkpoints.h"
#include "archive/tail.h"
#include "base/inherit.h"
#include "base/log.h"
#include "base/marks.h"
#include "base/watchdog.h"
#include "logbase/logbase.h"
#include "wal/wal.h"

/* Entries are copied in batches, because each write to the log is synchronous. */
enum { BATCH_ENTRIES = 1024, BATCH_BYTES = 1 << 20 };

struct scrub {
	const char *state_dir;
	bool is_observer;
	const char *step;	     /* for the error message */
	struct wal_conf wal_conf;    /* without the directory */
	uint64_t index;		     /* of the checkpoint that is kept */
	char checkpoint[LIMIT_PATH]; /* its path */
	struct buf logbase;	     /* for a log that starts after it; empty on an observer */
	uv_loop_t loop;
	struct wal *new_log;
	struct wal_entry batch[BATCH_ENTRIES];
	size_t n_batched;
	struct buf payloads; /* of the batch, back to back */
	char abandoned[NAME_MAX + 1]; /* a directory whose checkpoints are not scrubbed; or "" */
};

static const char *
state_path(const struct scrub *s, const char *name, char ret[LIMIT_PATH])
{
	(void)snprintf(ret, LIMIT_PATH, "%s/%s", s->state_dir, name);
	return ret;
}

/* `keep' is NULL, or a list that ends with NULL. */
static bool
is_kept(const char *name, const char *const *keep)
{
	for (; keep != NULL && *keep != NULL; keep++) {
		if (strcmp(name, *keep) == 0)
			return true;
	}
	return strcmp(name, ".") == 0 || strcmp(name, "..") == 0;
}

static int
remove_files_except(const char *path, const char *const *keep)
{
	DIR *dir = opendir(path);
	const struct dirent *d;
	int err = 0;

	if (dir == NULL)
		return errno == ENOENT ? 0 : -errno;
	while (err == 0 && (d = readdir(dir)) != NULL) {
		if (!is_kept(d->d_name, keep) && unlinkat(dirfd(dir), d->d_name, 0) != 0)
			err = -errno;
	}
	if (err == 0 && fsync(dirfd(dir)) != 0)
		err = -errno;
	(void)closedir(dir);
	return err;
}

/* Validators keep rejected content in refused/UID; see checker/keep.c. */
static int
remove_rejected_files(const struct scrub *s)
{
	char top[LIMIT_PATH], path[LIMIT_PATH + sizeof(((struct dirent *)NULL)->d_name)];
	DIR *dir = opendir(state_path(s, "refused", top));
	const struct dirent *d;
	int err = 0;

	if (dir == NULL)
		return errno == ENOENT ? 0 : -errno;
	while (err == 0 && (d = readdir(dir)) != NULL) {
		(void)snprintf(path, sizeof(path), "%s/%s", top, d->d_name);
		if (d->d_name[0] != '.')
			err = remove_files_except(path, NULL);
	}
	(void)closedir(dir);
	return err;
}

/* This checkpoint is about to become the only one, so all of it is read first. */
static int
verify_checkpoint(struct scrub *s)
{
	struct archive_progress progress = {0};
	struct archive *a = NULL;
	int fd, err;

	s->step = "verify the newest checkpoint";
	checkpoints_path(s->state_dir, s->index, s->checkpoint);
	fd = open(s->checkpoint, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	err = archive_open(fd, s->checkpoint, &a);
	if (err == 0 && archive_header(a)->members.len > 0)
		err = logbase_of_checkpoint(s->index, archive_header(a)->term,
		    archive_header(a)->members, &s->logbase);
	if (err == 0)
		err = archive_verify(a, &progress);
	archive_close(a);
	(void)close(fd);
	return err;
}

/* ---- the log ---- */

static void
on_batch_written(struct wal_req *req, int status)
{
	*(int *)req->ctx = status;
}

static int
write_batch(struct scrub *s)
{
	int status = 1;
	struct wal_req req = {.done = on_batch_written, .ctx = &status};

	if (s->n_batched == 0 || buf_error(&s->payloads) != 0)
		return buf_error(&s->payloads);
	for (size_t i = 0, at = 0; i < s->n_batched; at += s->batch[i++].payload.len)
		s->batch[i].payload.ptr = s->payloads.ptr + at;
	wal_append(s->new_log, &req, s->batch, s->n_batched);
	wal_flush(s->new_log);
	while (status == 1)
		(void)uv_run(&s->loop, UV_RUN_ONCE);
	s->n_batched = 0;
	buf_reset(&s->payloads);
	watchdog_alive();
	return status;
}

static int
copy_entry(void *scrub, uint64_t index, const struct wal_entry *entry)
{
	struct scrub *s = scrub;

	if (index <= s->index)
		return 0;
	s->batch[s->n_batched++] = *entry;
	buf_raw(&s->payloads, entry->payload.ptr, entry->payload.len);
	return s->n_batched < BATCH_ENTRIES && s->payloads.len < BATCH_BYTES ? 0 : write_batch(s);
}

/* Raft needs the term, the vote and every entry after the checkpoint, committed or not. */
static int
fill_new_log(struct scrub *s, struct wal *old, const struct wal_recovery *found)
{
	struct logbase base;
	int err;

	/* The host was installing a checkpoint or changing its role when it stopped. */
	if (s->logbase.len == 0 || found->first_index > s->index + 1 ||
	    found->last_index < s->index ||
	    (logbase_decode(wal_logbase(old), &base) == 0 && base.begins))
		return -EAGAIN;
	err = wal_begin_at(s->new_log, s->index + 1);
	if (err == 0)
		err = wal_keep_logbase(s->new_log, buf_slice(&s->logbase));
	if (err == 0)
		err = wal_set_term_vote(s->new_log, found->term, found->vote);
	if (err == 0)
		err = wal_read_all(old, s->index + 1, copy_entry, s);
	if (err == 0)
		err = write_batch(s);
	if (err == 0 && found->commit_index > s->index)
		wal_note_commit(s->new_log, found->commit_index);
	return err;
}

static int
copy_log(struct scrub *s, const char *from, const char *to)
{
	struct wal_conf conf = s->wal_conf;
	struct wal_recovery found, empty;
	struct wal *old = NULL;
	int err = uv_loop_init(&s->loop);

	if (err != 0)
		return err;
	conf.dir = from;
	err = wal_open(&s->loop, &conf, &old, &found);
	conf.dir = to;
	if (err == 0)
		err = wal_open(&s->loop, &conf, &s->new_log, &empty);
	if (err == 0)
		err = fill_new_log(s, old, &found);
	wal_stop(old, NULL, NULL);
	wal_stop(s->new_log, NULL, NULL);
	(void)uv_run(&s->loop, UV_RUN_DEFAULT);
	(void)uv_loop_close(&s->loop);
	return err;
}

/* A new directory, because recycled segments keep old entries after their last record. */
static int
rewrite_log(struct scrub *s, int state_fd)
{
	char live[LIMIT_PATH], other[LIMIT_PATH];
	int err = remove_files_except(state_path(s, "wal.scrub", other), NULL), cleanup;

	s->step = "rewrite the Raft log";
	if (err != 0 || (faccessat(state_fd, "wal/vote", F_OK, 0) != 0 && errno == ENOENT))
		return err;
	(void)state_path(s, "wal", live);
	/* A demoted host has left the Raft group: like any observer, it needs no log. */
	if (!s->is_observer)
		err = copy_log(s, live, other);
	if (err == 0 &&
	    renameat2(AT_FDCWD, live, AT_FDCWD, other, s->is_observer ? 0 : RENAME_EXCHANGE) != 0)
		err = -errno;
	/* Appending to a log that a crash could swap back would lose acknowledged entries. */
	if (err == 0 && fsync(state_fd) != 0)
		log_fatal("scrub: cannot sync %s: %s; check the disk", s->state_dir,
		    strerror(errno));
	cleanup = remove_files_except(other, NULL);
	(void)rmdir(other);
	return err != 0 ? err : cleanup;
}

/* ---- all parts ---- */

/* Those checkpoints may be the only copy of lost writes, so the operator has to delete them. */
static int
find_abandoned(struct scrub *s)
{
	DIR *dir = opendir(s->state_dir);
	const struct dirent *entry;

	s->step = "list the state directory";
	if (dir == NULL)
		return -errno;
	while ((entry = readdir(dir)) != NULL) {
		if (slice_begins(slice_str(entry->d_name), ABANDONED_PREFIX))
			(void)snprintf(s->abandoned, sizeof(s->abandoned), "%s", entry->d_name);
	}
	(void)closedir(dir);
	return 0;
}

/* The open store holds the lock that keeps another govfsd out. */
static int
scrub_parts(struct scrub *s, int state_fd)
{
	char path[LIMIT_PATH];
	struct store *store = NULL;
	int err = store_open_lmdb(state_path(s, "store", path), LIMIT_MAP_BYTES, &store);

	if (err == 0)
		err = verify_checkpoint(s);
	if (err == 0)
		err = rewrite_log(s, state_fd);
	if (err == 0) {
		s->step = "remove older checkpoints";
		err = remove_files_except(state_path(s, "checkpoints", path),
		    (const char *[]){strrchr(s->checkpoint, '/') + 1, TAIL_FILE, NULL});
	}
	if (err == 0) {
		s->step = "rewrite checkpoints/" TAIL_FILE;
		err = tail_trim(s->state_dir, s->wal_conf.cluster, s->index);
	}
	if (err == 0) {
		s->step = "remove the files that validators rejected";
		err = remove_rejected_files(s);
	}
	if (err == 0) {
		s->step = "rewrite the local database";
		err = store_rewrite_lmdb(store);
	}
	if (err == 0)
		err = find_abandoned(s);
	if (err == 0 && s->abandoned[0] == '\0' &&
	    renameat(state_fd, MARK_SCRUB_DUE, state_fd, MARK_SCRUB_DONE) != 0)
		err = -errno;
	store_close(store);
	return err;
}

void
scrub_if_due(const char *state_dir, const uint8_t cluster[16], uint64_t member, bool is_observer)
{
	struct scrub s = {.state_dir = state_dir, .wal_conf.member = member,
	    .is_observer = is_observer, .step = "open the local database"};
	struct checkpoint kept[CHECKPOINTS_KEPT];
	char count[24];
	int fd, err;

	if (!mark_get(state_dir, MARK_SCRUB_DUE, count, sizeof(count)) ||
	    checkpoints_list(state_dir, kept) <= 0)
		return;
	if (inherit_has() && kept[0].bytes > LIMIT_AUDIT_HANDOVER) {
		log_warn("scrub: %s is too large to rewrite while programs wait for the mount; "
		    "stop and start govfsd to erase forgotten contents (see 'gov "
		    "forget')", state_dir);
		return;
	}
	s.index = kept[0].index;
	memcpy(s.wal_conf.cluster, cluster, sizeof(s.wal_conf.cluster));
	buf_init(&s.logbase, WAL_LOGBASE_BYTES);
	buf_init(&s.payloads, SIZE_MAX);
	fd = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	err = fd < 0 ? -errno : scrub_parts(&s, fd);
	if (err == 0 && s.abandoned[0] != '\0')
		log_error("scrub: forgotten contents may remain in %s/%s; delete every "
		    ABANDONED_PREFIX "N there, and restart govfsd", state_dir, s.abandoned);
	else if (err == 0)
		log_info("scrub: erased forgotten contents from the Raft log, the checkpoints and "
		    "the local database");
	else
		log_error("scrub: forgotten contents remain in %s: cannot %s: %s; run 'gov "
		    "checkpoint' and restart govfsd to retry", state_dir, s.step, strerror(-err));
	if (fd >= 0)
		(void)close(fd);
	buf_fini(&s.logbase);
	buf_fini(&s.payloads);
}
