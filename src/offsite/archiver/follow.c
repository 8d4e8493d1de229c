/*
 * follow.c: from the bucket to a host that stands by.
 *
 * It leaves one segment at a time in the state directory, or a checkpoint where no segments lead
 * on; the daemon removes each when it is done with it (mirror/mirror.h).  Nothing is written to
 * the bucket: its credentials need only read.
 */
#include "config.h"

#include "archiver/archiver.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fullio.h"
#include "base/marks.h"

#define TAKEN_MS 20
#define PATIENCE_MS 2000
/* Lists cost ten times what an object does, and are long. */
#define LIST_NS (5 * NS_PER_S)
#define FENCE_NS (2 * NS_PER_S)
/* After so long without a change, the head and the fence are polled less often. */
#define IDLE_NS (30 * NS_PER_S)
#define IDLE_POLL_MS 2000
#define IDLE_FENCE_NS (10 * NS_PER_S)
/* How often a silent head is checked against a listing, except just after a fence was found. */
#define DOUBT_NS (60 * NS_PER_S)

struct follower {
	struct daemon host;
	struct vault vault;
	bool entered;
	struct head head;
	struct catalog catalog; /* what is known to lead on */
	struct buf segment;
	uint64_t beaten_ns, listed_ns, fence_ns;
	uint64_t fenced_ns;	     /* when the fence was found */
	uint64_t newest, doubted_ns; /* the newest entry that a listing has shown, and when */
};

static void
next_path(const struct follower *f, const char *name, char ret[LIMIT_PATH])
{
	snprintf(ret, LIMIT_PATH, "%s/%s", f->host.call->state, name);
}

static bool
is_left(const struct follower *f, const char *name)
{
	char path[LIMIT_PATH];

	next_path(f, name, path);
	return access(path, F_OK) == 0;
}

static int
enter_archive(struct follower *f)
{
	const struct call *call = f->host.call;
	int err;

	vault_close(&f->vault);
	err = vault_open(&f->vault, call->url, &call->conf, PATIENCE_MS);
	if (err == 0)
		err = vault_enter(&f->vault);
	if (err == 0 && memcmp(f->vault.cluster, f->host.id.cluster, sizeof(f->vault.cluster)) != 0)
		return vault_fail(&f->vault, -EEXIST, "this archive now belongs to another "
		    "cluster; to mirror it, run 'gov init --follow' with a new state directory");
	return err != 0 ? err : vault_check_current(&f->vault);
}

static bool
is_quiet(const struct follower *f)
{
	return clock_now_ns() - f->host.applied_ns > IDLE_NS;
}

/* The uploader may have stored segments, and then failed to write the head. */
static int
look_beyond_head(struct follower *f)
{
	uint64_t now = clock_now_ns();
	bool promoting = f->fenced_ns != 0 && now - f->fenced_ns < DOUBT_NS;
	int err = 0;

	if (promoting ? now - f->doubted_ns > LIST_NS :
	    f->host.silent_s > UINT64_C(2) * LIMIT_HEAD_S && now - f->doubted_ns > DOUBT_NS) {
		f->doubted_ns = now;
		err = vault_check_current(&f->vault);
		if (err == 0)
			err = vault_newest_listed(&f->vault, &f->newest);
	}
	if (f->newest > f->head.last)
		f->head.last = f->newest;
	return err;
}

static int
look_at_head(struct follower *f)
{
	uint64_t was_ms = f->head.time_ms, now = clock_now_ns();
	struct fence fence;
	int err = vault_get_head(&f->vault, &f->head);

	if (err != 0)
		return err;
	if (f->head.time_ms != was_ms || f->beaten_ns == 0)
		f->beaten_ns = now;
	f->host.archive_rev = f->head.rev;
	f->host.silent_s = (now - f->beaten_ns) / NS_PER_S;
	memcpy(f->host.by, f->head.name, sizeof(f->host.by));
	if (f->fenced_ns == 0 && now - f->fence_ns >= (is_quiet(f) ? IDLE_FENCE_NS : FENCE_NS)) {
		f->fence_ns = now;
		if (vault_get_fence(&f->vault, &fence) == 0) {
			f->fenced_ns = now;
			fence_describe(fence.name, fence.time_s, true, f->host.fence,
			    sizeof(f->host.fence));
		}
	}
	err = look_beyond_head(f);
	if (err == 0 && f->head.epoch == 0 && f->head.last <= f->host.index)
		return vault_fail(&f->vault, -ENOENT, "no host uploads to this archive; run 'gov "
		    "health' on the source cluster");
	return err;
}

/* A tree becomes one of the host's checkpoints: so it is on the disk. */
static int
bring_object(struct follower *f, const struct object *o)
{
	char name[BUCKET_NAME_BYTES], coming[LIMIT_PATH], path[LIMIT_PATH];
	bool is_tree = o->kind == OBJECT_TREE;
	struct segment s;
	int fd, err, kept;

	next_path(f, "next.coming", coming);
	next_path(f, is_tree ? NEXT_TREE : NEXT_SEGMENT, path);
	object_name(o, name);
	fd = open(coming, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd < 0)
		return vault_fail(&f->vault, -EIO, "%s: %s", coming, strerror(errno));
	err = is_tree ? vault_get_file(&f->vault, name, fd) :
	    vault_get_segment(&f->vault, o, &f->segment, &s);
	if (err == 0) {
		kept = !is_tree ? full_write(fd, f->segment.ptr, f->segment.len) :
		    fsync(fd) != 0 ? -errno : 0;
		if (kept == 0 && rename(coming, path) != 0)
			kept = -errno;
		if (kept != 0)
			err = vault_fail(&f->vault, -EIO, "%s: %s", coming, strerror(-kept));
	}
	close(fd);
	if (err != 0)
		(void)unlink(coming);
	return err;
}

/* Segments where they are the shorter way, since they have each event. */
static struct object *
choose_object(const struct follower *f, bool listed)
{
	struct object *tree = catalog_tree(&f->catalog, UINT64_MAX, UINT64_MAX);
	struct object *next = catalog_next(&f->catalog, OBJECT_SEGMENT, f->host.index);
	size_t n = 0;

	if (tree == NULL || tree->index <= f->host.index || !listed)
		return next;
	if (next != NULL)
		(void)catalog_reach(&f->catalog, f->host.index, &n);
	return next == NULL || n > (size_t)4 * LIMIT_SEGMENTS_BEHIND ? tree : next;
}

/* A checkpoint may come a moment before the entries that are in it, and they are better. */
static bool
lacks_any(const struct follower *f)
{
	return f->host.index < f->head.last || (f->host.index < f->head.tree.index &&
	    f->host.silent_s >= LIMIT_TAKE_OVER_MS / 1000);
}

/* 1: something was left for the daemon. */
static int
bring_next(struct follower *f)
{
	struct object *o = choose_object(f, false);
	bool listed = false;
	int err = 0;

	if ((o == NULL || !lacks_any(f)) && (err = look_at_head(f)) == 0) {
		catalog_fini(&f->catalog);
		err = head_catalog(&f->head, &f->catalog);
	}
	while (err == 0 && lacks_any(f)) {
		o = choose_object(f, listed);
		if (o == NULL && (listed || clock_now_ns() - f->listed_ns < LIST_NS))
			return f->host.index >= f->head.last ? 0 : vault_fail(&f->vault, -ENOENT,
			    "the changes after revision %llu are missing or corrupt; this mirror "
			    "waits for the next checkpoint", (unsigned long long)f->host.rev);
		if (o == NULL) {
			listed = true;
			f->listed_ns = clock_now_ns();
			err = vault_list(&f->vault, &f->head, &f->catalog);
			continue;
		}
		err = bring_object(f, o);
		if (err == 0)
			return 1;
		o->bad = err == -ENOENT || err == -EUCLEAN;
		err = o->bad ? 0 : err;
	}
	return err;
}

int
follow_main(const struct call *call)
{
	static struct follower f;

	daemon_begin(&f.host, call);
	buf_init(&f.segment, SEGMENT_MAX);
	for (unsigned n = 1;; n++) {
		bool busy = is_left(&f, NEXT_SEGMENT) || is_left(&f, NEXT_TREE);
		int err = 0;

		/* It is told that we are there, also while it takes long. */
		if ((busy && n % (LIMIT_SHIP_MS / TAKEN_MS) != 0) || !daemon_ask(&f.host) || busy) {
			(void)poll(NULL, 0, TAKEN_MS);
			continue;
		}
		if (!f.entered)
			err = enter_archive(&f);
		if (err == 0)
			err = bring_next(&f);
		f.entered = err >= 0;
		if (err == 0)
			err = vault_check_key_file(&f.vault);
		daemon_trouble(&f.host, err < 0 ? f.vault.why : "");
		(void)poll(NULL, 0, err > 0 ? TAKEN_MS : err < 0 ? LIMIT_SHIP_MS :
		    is_quiet(&f) ? IDLE_POLL_MS : LIMIT_SHIP_MS / 2);
	}
}
