/*
 * mirror.c: an engine whose entries come in files.
 */
#include "config.h"

#include "mirror/mirror.h"

#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "archive/segment.h"
#include "base/busy.h"
#include "base/clock.h"
#include "base/disk_trouble.h"
#include "base/log.h"
#include "base/marks.h"
#include "engine/backend.h"

#define TICK_MS 50
/* Of a turn, for entries: programs go on reading between them. */
#define APPLY_NS (2 * NS_PER_MS)

struct mirror {
	struct backend base;
	struct mirror_conf conf;
	uint64_t since_ns;
	void *bytes; /* of the segment that is being applied, mapped; NULL: none is */
	size_t len;
	struct segment segment;
	bool has_tried; /* the tree that is there */
	int disk_error;
	uint64_t disk_ns; /* when it was tried last */
	char disk_text[512];
	bool closing;
};

static const struct engine_ops mirror_ops;

static void
path_of(const struct mirror *m, const char *name, char ret[LIMIT_PATH])
{
	snprintf(ret, LIMIT_PATH, "%s/%s", m->conf.dir, name);
}

/* ---- entries ---- */

/* Then the next one is brought, by what this host has. */
static void
drop_segment(struct mirror *m)
{
	char path[LIMIT_PATH];

	if (m->bytes != NULL)
		(void)munmap(m->bytes, m->len);
	m->bytes = NULL;
	path_of(m, NEXT_SEGMENT, path);
	(void)unlink(path);
}

static void
take_segment(struct mirror *m)
{
	char path[LIMIT_PATH];
	struct stat st;
	void *bytes;
	int fd;

	path_of(m, NEXT_SEGMENT, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return;
	m->len = fstat(fd, &st) == 0 && st.st_size <= SEGMENT_MAX ? (size_t)st.st_size : 0;
	bytes = mmap(NULL, m->len, PROT_READ, MAP_PRIVATE, fd, 0);
	close(fd);
	m->bytes = bytes == MAP_FAILED ? NULL : bytes;
	if (m->bytes == NULL || segment_open(slice_of(m->bytes, m->len), &m->segment) != 0 ||
	    m->segment.after > replica_index(m->base.replica))
		drop_segment(m);
}

static void
apply_some(struct mirror *m)
{
	uint64_t until_ns = clock_now_ns() + APPLY_NS;
	struct segment_entry e;
	bool more = true;

	while (clock_now_ns() < until_ns && (more = segment_next(&m->segment, &e))) {
		if (e.index <= replica_index(m->base.replica))
			continue;
		backend_entry(&m->base, e.index, e.bytes.len);
		replica_apply(m->base.replica, e.index, e.term, e.bytes);
	}
	replica_publish(m->base.replica);
	if (more && m->disk_error == 0)
		turn_wake_within(&m->base.turn, 0);
	else
		drop_segment(m);
}

static void
on_mirror_applied(void *ctx, const struct replica_applied *r)
{
	backend_publish(ctx, r);
}

static void
on_mirror_published(void *ctx)
{
	engine_publish_turn(&((struct mirror *)ctx)->base.engine);
}

static void
on_mirror_failed(void *ctx, int err)
{
	struct mirror *m = ctx;

	log_error("mirror: cannot write the local database: %s; serving stale data until it is "
	    "writable again", strerror(-err));
	m->disk_error = err;
	m->disk_ns = clock_now_ns();
}

/* ---- a tree that comes as one ---- */

static void
take_tree(struct mirror *m)
{
	char path[LIMIT_PATH];
	struct archive *a = NULL;
	int fd;

	path_of(m, NEXT_TREE, path);
	fd = m->has_tried ? -1 : open(path, O_RDONLY | O_CLOEXEC);
	if (m->has_tried)
		(void)unlink(path);
	m->has_tried = fd >= 0;
	if (fd < 0)
		return;
	if (archive_open(fd, NEXT_TREE, &a) == 0) {
		archive_take_fd(a);
		backend_arrived(m, a);
		return;
	}
	archive_close(a);
	close(fd);
}

/* A start that finds an older tree loads this checkpoint. */
static void
on_tree_ready(void *ctx, const struct archive_header *header, struct replica_next *next)
{
	struct mirror *m = ctx;
	char from[LIMIT_PATH], to[LIMIT_PATH];
	int err;

	if (m->base.stopping)
		return;
	path_of(m, "checkpoints", to);
	(void)mkdir(to, 0700);
	path_of(m, NEXT_TREE, from);
	path_of(m, "checkpoints/incoming", to);
	err = rename(from, to) != 0 ? -errno :
	    checkpoint_adopt(&m->base.checkpointer, header->index);
	m->has_tried = err != 0;
	if (err != 0)
		log_error("mirror: cannot save the received checkpoint: %s", strerror(-err));
	else
		backend_jump(&m->base, next);
}

static uint64_t
on_mirror_index(void *ctx)
{
	return replica_index(((struct mirror *)ctx)->base.replica);
}

/* ---- the order of a turn ---- */

static void
mirror_turn(void *ctx)
{
	struct mirror *m = ctx;

	if (m->base.stopping && !m->closing) {
		m->closing = true;
		backend_close(&m->base, backend_stopped);
	} else if (!m->closing && m->bytes != NULL) {
		busy("applying the archive's entries");
		apply_some(m);
	}
}

static void
mirror_tick(void *ctx)
{
	struct mirror *m = ctx;

	if (m->base.stopping)
		return;
	busy("running periodic tasks");
	backend_tick(&m->base);
	if (m->disk_error != 0 && clock_now_ns() - m->disk_ns > LIMIT_DISK_PROBE_MS * NS_PER_MS) {
		m->disk_error = 0;
		(void)replica_again(m->base.replica);
		scan_again(&m->base.scan);
	}
	if (m->conf.fenced != NULL || m->disk_error != 0 || m->bytes != NULL)
		return;
	if (jump_may_begin(&m->base.jump))
		take_tree(m);
	if (!jump_running(&m->base.jump))
		take_segment(m);
}

static void
mirror_free(struct engine *e)
{
	struct mirror *m = (struct mirror *)e;

	checkpoint_close(&m->base.checkpointer);
	replica_close(m->base.replica);
	if (m->bytes != NULL)
		(void)munmap(m->bytes, m->len);
	pending_fini(&m->base.pending);
	free(m);
}

int
mirror_open(const struct mirror_conf *conf, struct engine **ret)
{
	static const struct replica_ops replica_ops = {.applied = on_mirror_applied,
	    .published = on_mirror_published, .failed = on_mirror_failed};
	static const struct catchup_ops catchup_ops = {.applied = on_mirror_index};
	struct group_conf files = {.dir = conf->dir, .self = conf->self};
	struct mirror *m = calloc(1, sizeof(*m));
	int err;

	if (m == NULL)
		return -ENOMEM;
	engine_init(&m->base.engine, &mirror_ops);
	m->conf = *conf;
	m->since_ns = clock_now_ns();
	snprintf(m->base.engine.name, sizeof(m->base.engine.name), "%s", conf->name);
	m->base.turn = (struct turn){.run = mirror_turn, .tick = mirror_tick, .ctx = m};
	memcpy(files.cluster, conf->cluster, sizeof(files.cluster));
	err = backend_open(&m->base, &files, &replica_ops);
	if (err != 0) {
		log_error("mirror: cannot open %s: %s", conf->dir, strerror(-err));
		mirror_free(&m->base.engine);
		return err;
	}
	backend_join(&m->base, conf->loop, conf->dir, &catchup_ops, on_tree_ready);
	checkpoint_join(&m->base.checkpointer, NULL, m->base.engine.store);
	if (conf->fenced != NULL) /* it may have been an observer */
		(void)backend_apply_tail(&m->base);
	turn_start(&m->base.turn, conf->loop, TICK_MS);
	if (conf->fenced != NULL)
		log_error("govfsd: %s", conf->fenced);
	*ret = &m->base.engine;
	return 0;
}

/* ---- engine.h ---- */

static bool
mirror_no(struct engine *e)
{
	return false;
}

static int
mirror_barrier(struct engine *e, struct engine_barrier *b)
{
	return -EROFS;
}

static int
mirror_renew(struct engine *e, struct engine_renewal *r)
{
	return -EROFS;
}

static uint64_t
mirror_never(struct engine *e, uint64_t what)
{
	return 0;
}

static unsigned
mirror_members(struct engine *e, struct engine_member *ret, unsigned max)
{
	return 0;
}

static void
mirror_replayed(struct engine *e, uint64_t rev)
{
}

static void
mirror_status(struct engine *e, struct engine_status *ret)
{
	struct mirror *m = (struct mirror *)e;
	bool fenced = m->conf.fenced != NULL;

	*ret = (struct engine_status){.health = fenced ? ENGINE_READONLY : ENGINE_OK,
	    .role = fenced ? "fenced" : "mirror",
	    .commit = replica_index(m->base.replica),
	    .applied = replica_index(m->base.replica),
	    .rev = e->rev,
	    .since_ns = m->since_ns,
	    .disk = fenced ? m->conf.fenced : m->disk_error != 0 ?
	    disk_trouble_text(m->conf.dir, m->disk_error, m->disk_text, sizeof(m->disk_text)) :
		"this host is a read-only mirror of an archive; 'gov promote' fails over to it",
	    .disk_is_fine = m->disk_error == 0,
	    .removed = fenced,
	    .apart = true};
	backend_status(&m->base, ret);
}

/* What is never begun is never cancelled. */
static const struct engine_ops mirror_ops = {
    .submit = backend_submit,
    .withdraw = backend_withdraw,
    .abandon = backend_abandon,
    .barrier = mirror_barrier,
    .renew = mirror_renew,
    .checkpoint = backend_checkpoint,
    .checkpoint_cancel = backend_checkpoint_cancel,
    .refreshed_ns = mirror_never,
    .renewed_ns = mirror_never,
    .alone = mirror_no,
    .status = mirror_status,
    .members = mirror_members,
    .writable = mirror_no,
    .report_replayed = mirror_replayed,
    .stop = backend_stop,
    .free = mirror_free,
};
