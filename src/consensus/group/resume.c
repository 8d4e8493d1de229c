/*
 * resume.c: what a govfsd has of the log in memory, for the one that takes its place.
 *
 * Programs wait for that one.  Most of the log is there for a host that has to begin from
 * a checkpoint, and for members who come back; reading all of it into memory takes a
 * second for each 100 MiB.  So the next one goes on with the entries that this one has, and
 * with the core's last snapshot, from STATE/log-resume.
 *
 * Entries that were committed never change: what it says stays true, were it older.  Any
 * other start reads the whole log.
 */
#include "config.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/inherit.h"
#include "base/reader.h"
#include "group/internal.h"

enum { RESUME_BYTES = sizeof(uint64_t) + WAL_LOGBASE_BYTES };

void
resume_note(struct group *g, const struct raft_snapshot *s)
{
	const struct logbase logbase = {
	    .index = s->index, .term = s->term, .conf_index = s->configuration_index};

	buf_reset(&g->resume);
	if (logbase_encode(&logbase, &s->configuration, &g->resume) != 0)
		buf_reset(&g->resume);
}

static void
path_of(const struct group *g, char ret[LIMIT_PATH])
{
	snprintf(ret, LIMIT_PATH, "%s/log-resume", g->conf.dir);
}

/* Nobody else reads it: it needn't outlive a crash of the machine. */
void
resume_leave(struct group *g)
{
	char path[LIMIT_PATH];
	struct buf b;
	int fd;

	if (g->resume.len == 0)
		return;
	buf_init(&b, RESUME_BYTES);
	buf_u64(&b, g->step.guard.first_index);
	buf_raw(&b, g->resume.ptr, g->resume.len);
	path_of(g, path);
	fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (fd >= 0 && (buf_error(&b) != 0 || full_write(fd, b.ptr, b.len) != 0))
		(void)unlink(path);
	if (fd >= 0)
		(void)close(fd);
	buf_fini(&b);
}

/* Of whom this one takes the place; 0: it has left nothing. */
static size_t
resume_left(const struct group *g, uint8_t ret[RESUME_BYTES])
{
	char path[LIMIT_PATH];
	ssize_t n;
	int fd;

	path_of(g, path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return 0;
	n = read(fd, ret, RESUME_BYTES);
	(void)close(fd);
	(void)unlink(path);
	return n < 0 || !inherit_has() ? 0 : (size_t)n;
}

void
resume_take(struct group *g, const struct wal_recovery *found, uint64_t applied)
{
	uint8_t bytes[RESUME_BYTES];
	struct raft_snapshot *snapshot;
	struct reader r;
	struct slice text;
	struct logbase s;
	uint64_t first;

	buf_reset(&g->resume);
	reader_init(&r, slice_of(bytes, resume_left(g, bytes)));
	first = reader_u64(&r);
	text = reader_rest(&r);
	if (!reader_ok(&r) || logbase_decode(text, &s) != 0 || s.begins ||
	    first < g->io.log.first || first > s.index + 1 || s.index < g->logbase_index ||
	    s.index > applied || s.index > found->last_index)
		return;
	snapshot = logbase_snapshot_new(&s);
	if (snapshot == NULL)
		return;
	logbase_snapshot_free(g->io.log.snapshot);
	g->io.log.snapshot = snapshot;
	g->io.log.first = first;
	resume_note(g, snapshot);
}
