/*
 * disk.c: a disk that can't be written, until it can.
 *
 * What was to be kept waits, in order, and nothing that depends on it leaves this host:
 * the others go on without it, and reads go on here.  What is on the disk after an
 * error isn't known; so when a thread has found that it can be written again, the log is
 * read anew, as at a start.  Only what had been acknowledged counts.
 */
#include "config.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/disk_trouble.h"
#include "base/log.h"
#include "group/internal.h"

/* Its thread may wait for the disk for long, and outlive the group. */
struct disk_probe {
	uv_work_t work;
	struct group *group; /* NULL: gone */
	int err;
	char path[4096];
};

/* An entry that is handed over again; its bytes stay until that is published. */
struct disk_again {
	struct disk_again *next;
	uint8_t bytes[];
};

static void probe_disk(uv_work_t *);
static void disk_probed(uv_work_t *, int);
static void come_back(struct group *);
static int hand_over_again(void *, uint64_t index, const struct wal_entry *);

void
group_disk_failed(struct group *g, int err)
{
	struct disk *d = &g->disk;

	if (d->error != 0 || g->closing)
		return;
	d->error = err;
	d->probed_ns = clock_now_ns();
	log_error("group: %s", disk_text(g));
	group_wake(g);
}

/* Without an error, the host has refused a write because its space is low. */
const char *
disk_text(struct group *g)
{
	return disk_trouble_text(g->conf.dir, g->disk.error != 0 ? g->disk.error : -ENOSPC, g->full,
	    sizeof(g->full));
}

void
disk_tick(struct group *g)
{
	struct disk *d = &g->disk;
	struct disk_probe *p;

	if (g->started && d->error == 0 && wal_error(g->wal) != 0)
		group_disk_failed(g, wal_error(g->wal));
	if (!g->started || d->error == 0 || d->probe != NULL ||
	    clock_now_ns() - d->probed_ns < LIMIT_DISK_PROBE_MS * NS_PER_MS)
		return;
	p = calloc(1, sizeof(*p));
	if (p == NULL)
		return;
	p->group = g;
	p->work.data = p;
	snprintf(p->path, sizeof(p->path), "%s/wal/tmp-probe", g->conf.dir);
	if (uv_queue_work(g->conf.loop, &p->work, probe_disk, disk_probed) == 0)
		d->probe = p;
	else
		free(p);
}

static void
probe_disk(uv_work_t *work)
{
	struct disk_probe *p = work->data;
	int fd = open(p->path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	errno = fd < 0 ? errno : 0;
	if (fd >= 0 && (write(fd, p->path, sizeof(p->path)) < 0 || fsync(fd) != 0))
		p->err = -errno;
	if (fd < 0)
		p->err = -errno;
	else
		(void)close(fd);
	(void)unlink(p->path);
}

static void
disk_probed(uv_work_t *work, int status)
{
	struct disk_probe *p = work->data;
	struct group *g = p->group;
	int err = status != 0 ? status : p->err;

	free(p);
	if (g == NULL)
		return;
	g->disk.probe = NULL;
	g->disk.probed_ns = clock_now_ns();
	if (err == 0 && g->started && !g->closing && g->io.n_writes == 0)
		come_back(g);
}

/*
 * Entries behind those that were acknowledged may be there or not: they are dropped,
 * and written again.  (Where entries are to be dropped anyway, they can't be lost.)
 */
static void
come_back(struct group *g)
{
	struct wal_recovery found;
	uint64_t keep = io_kept(g);
	int err = wal_reopen(g->wal, keep, &found);

	if (err == -EUCLEAN || (err == 0 && found.last_index < keep &&
	    keep != UINT64_MAX))
		log_fatal("group: the Raft log lost entries in a disk failure%s%s",
		    *found.text != '\0' ? ": " : "", found.text);
	if (err != 0)
		return;
	g->disk.error = 0;
	g->disk.kept = g->ops->kept == NULL ? step_last_applied(&g->step) :
	    g->ops->kept(g->ops_ctx);
	if (g->disk.kept < step_last_applied(&g->step))
		err = wal_read_all(g->wal, 0, hand_over_again, g);
	if (err != 0)
		log_fatal("group: cannot read the Raft log: %s", strerror(-err));
	log_info("group: the disk can be written again");
	io_again(g);
	group_wake(g);
}

/* What was applied and couldn't be kept. */
static int
hand_over_again(void *ctx, uint64_t index, const struct wal_entry *e)
{
	struct group *g = ctx;

	if (index > g->disk.kept && index <= step_last_applied(&g->step))
		disk_hand_over(g, index, e);
	return 0;
}

void
disk_hand_over(struct group *g, uint64_t index, const struct wal_entry *e)
{
	struct disk_again *a;

	if (e->type != RAFT_COMMAND)
		return;
	a = malloc(sizeof(*a) + e->payload.len);
	if (a == NULL)
		log_fatal("group: out of memory");
	memcpy(a->bytes, e->payload.ptr, e->payload.len);
	a->next = g->disk.again;
	g->disk.again = a;
	g->ops->entry(g->ops_ctx, index, e->term,
	    slice_of(a->bytes, e->payload.len));
}

void
disk_published(struct group *g)
{
	struct disk_again *a;

	while ((a = g->disk.again) != NULL) {
		g->disk.again = a->next;
		free(a);
	}
}

void
disk_fini(struct group *g)
{
	if (g->disk.probe != NULL)
		g->disk.probe->group = NULL;
	disk_published(g);
}
