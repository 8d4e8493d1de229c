/*
 * backup.c: the tree as a tar file, over the connection that asked for it, and when
 * that was last kept.
 *
 * Behind the answer's line comes the file, part by part: the next one is made by a
 * thread once the client has taken the last.  So a slow client holds up nobody.  But
 * the store keeps all that the backup still may read, and grows by that: who takes
 * too long is cut off.
 */
#include "config.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/dump.h"
#include "base/clock.h"
#include "base/container.h"
#include "base/identity.h"
#include "base/log.h"
#include "base/metric.h"
#include "operations/handlers.h"

#define PART_BYTES (256u << 10)

struct backup {
	struct stream stream;
	struct chore chore; /* makes a part */
	uv_write_t write;   /* sends it */
	struct ctl_call *client; /* NULL: it has gone */
	unsigned n_idle;	 /* ticks since the client last took a part */
	struct dump *dump;
	struct buf part;
	int more; /* as dump_more() said */
	uint64_t began_ns;
	bool working; /* a thread makes a part, or will */
	bool ends;    /* it needn't any more */
	bool sending; /* the loop sends it */
};

static void begin_part(struct chore *);
static void make_part(struct chore *);
static void send_part(struct chore *);
static void on_part_sent(uv_write_t *, int status);
static void make_next_part(struct stream *);
static bool tick_backup(struct stream *);
static void end_backup(struct stream *);
static void backup_free(struct backup *);
static void state_path(const struct ctl *, const char *name, char ret[LIMIT_PATH]);
static int save_backup_time(const struct ctl *, const struct ctl_backup *);

int
answer_backup(struct ctl_call *c, json_t *request, json_t *reply)
{
	struct dump_conf conf = {.now_ns = engine_time_ns(c->ctl->engine)};
	struct backup *s;
	char dir[LIMIT_PATH];
	struct identity id;
	int err;

	if (c->has_id)
		return ctl_refuse(reply, -EINVAL, "a backup needs its own connection; send the "
		    "request without request_id");
	s = calloc(1, sizeof(*s));
	if (s == NULL)
		return -ENOMEM;
	if (c->ctl->n_backups >= LIMIT_BACKUPS) {
		free(s);
		return ctl_refuse(reply, -EBUSY,
		    "too many backups are running on this host; wait for one to finish");
	}
	state_path(c->ctl, ".", dir);
	if (identity_load(dir, &id) == 0)
		memcpy(conf.cluster, id.cluster, sizeof(conf.cluster));
	err = dump_open(engine_store(c->ctl->engine), &conf, &s->dump);
	if (err != 0) {
		free(s);
		return err == -ENOENT ? ctl_refuse(reply, err,
		    "this host has not received the cluster's data yet; check its progress with "
		    "'gov status'") : err;
	}
	buf_init(&s->part, 2 * LIMIT_FILE_MAX);
	s->client = c;
	s->chore = (struct chore){.uid = c->caller.uid, .begin = begin_part, .work = make_part,
	    .done = send_part};
	s->began_ns = clock_now_ns();
	s->stream = (struct stream){make_next_part, tick_backup, end_backup};
	c->stream = &s->stream;
	c->ctl->n_backups++;
	set_int(reply, "rev", dump_rev(s->dump));
	set_int(reply, "seconds", conf.now_ns / NS_PER_S);
	set_int(reply, "nodes", dump_nodes(s->dump));
	set_int(reply, "daemon", c->ctl->opened_ns);
	return 0;
}

static void
make_next_part(struct stream *stream)
{
	struct backup *s = container_of(stream, struct backup, stream);

	s->working = true;
	s->n_idle = 0;
	buf_reuse(&s->part, 2 * PART_BYTES);
	chores_add(&s->client->ctl->chores, &s->chore);
}

/* All parts are of one moment, that of the request. */
static void
begin_part(struct chore *chore)
{
	struct backup *s = container_of(chore, struct backup, chore);

	s->ends = s->client == NULL;
}

static void
make_part(struct chore *chore)
{
	struct backup *s = container_of(chore, struct backup, chore);

	if (!s->ends)
		s->more = dump_more(s->dump, &s->part, PART_BYTES);
}

static void
send_part(struct chore *chore)
{
	struct backup *s = container_of(chore, struct backup, chore);
	uv_buf_t buf = uv_buf_init((char *)s->part.ptr, s->part.len);

	s->working = false;
	if (s->client == NULL) {
		backup_free(s);
		return;
	}
	if (s->more < 0)
		log_error("ctl: a backup failed before it was complete: %s", strerror(-s->more));
	if (s->more < 0 || uv_write(&s->write, (uv_stream_t *)&s->client->connection->pipe,
	    &buf, 1, on_part_sent) != 0)
		ctl_close(s->client);
	else
		s->sending = true;
}

static void
on_part_sent(uv_write_t *write, int status)
{
	struct backup *s = container_of(write, struct backup, write);

	s->sending = false;
	if (s->client == NULL)
		backup_free(s);
	else if (status != 0 || s->more == 0)
		ctl_close(s->client);
	else
		make_next_part(&s->stream);
}

static bool
tick_backup(struct stream *stream)
{
	struct backup *s = container_of(stream, struct backup, stream);
	bool idle = ++s->n_idle > LIMIT_BACKUP_IDLE;

	if (!idle && clock_now_ns() - s->began_ns < LIMIT_BACKUP_S * NS_PER_S)
		return false;
	log_warn("ctl: a backup was aborted: %s; write it to a faster destination",
	    idle ? "the client stopped reading" : "it took too long");
	return true;
}

static void
end_backup(struct stream *stream)
{
	struct backup *s = container_of(stream, struct backup, stream);

	s->client->ctl->n_backups--;
	s->client = NULL;
	if (!s->working && !s->sending)
		backup_free(s);
}

static void
backup_free(struct backup *s)
{
	dump_close(s->dump);
	buf_fini(&s->part);
	free(s);
}

/* ---- when it was ---- */

/* Beside the socket. */
static void
state_path(const struct ctl *ctl, const char *name, char ret[LIMIT_PATH])
{
	const char *slash = strrchr(ctl->path, '/');

	snprintf(ret, LIMIT_PATH, "%.*s%s", slash != NULL ? (int)(slash + 1 - ctl->path) : 0,
	    ctl->path, name);
}

static void
set_backup_time(struct ctl *ctl, const struct ctl_backup *b)
{
	ctl->backup = *b;
	metric_set(METRIC_backup_time, b->time_s);
}

void
backup_load(struct ctl *ctl)
{
	char path[LIMIT_PATH];
	struct ctl_backup b;
	FILE *f;

	state_path(ctl, "backup", path);
	f = fopen(path, "re");
	if (f == NULL)
		return;
	if (fscanf(f, "revision %" SCNu64 "\nseconds %" SCNu64, &b.rev,
	    &b.time_s) == 2)
		set_backup_time(ctl, &b);
	(void)fclose(f);
}

/* A backup is on a disk: {"rev":N, "seconds":since 1970}. */
int
answer_backed_up(struct ctl_call *c, json_t *request, json_t *reply)
{
	const json_t *rev = json_object_get(request, "rev");
	const json_t *seconds = json_object_get(request, "seconds");
	struct ctl_backup b = {.rev = json_integer_value(rev),
	    .time_s = json_integer_value(seconds)};
	int err;

	if (json_integer_value(rev) <= 0 || json_integer_value(seconds) <= 0)
		return -EINVAL;
	err = save_backup_time(c->ctl, &b);
	if (err == 0)
		set_backup_time(c->ctl, &b);
	return err;
}

static int
save_backup_time(const struct ctl *ctl, const struct ctl_backup *b)
{
	char path[LIMIT_PATH], temp[LIMIT_PATH];
	int err = 0;
	FILE *f;

	state_path(ctl, "backup", path);
	state_path(ctl, "backup.new", temp);
	f = fopen(temp, "we");
	if (f == NULL)
		return -errno;
	if (fprintf(f, "revision %" PRIu64 "\nseconds %" PRIu64 "\n", b->rev,
	    b->time_s) < 0)
		err = -EIO;
	if (fclose(f) == EOF && err == 0)
		err = -errno;
	if (err == 0 && rename(temp, path) == -1)
		err = -errno;
	return err;
}
