/*
 * ctl.c: the control socket's bytes: clients, lines, replies.
 *
 * A client has one request under way; what it sends meanwhile waits in its
 * line buffer and then in the kernel, so a client that doesn't read its
 * replies stops itself.
 */
#include "config.h"

#include "ctl/ctl.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include <utlist.h>

#include "base/clock.h"
#include "base/log.h"
#include "ctl/ctl_internal.h"

static void	on_second(uv_timer_t *);
static void	on_chores_closed(void *);
static void	on_alloc(uv_handle_t *, size_t, uv_buf_t *);
static void	on_read(uv_stream_t *, ssize_t, const uv_buf_t *);
static void	on_written(uv_write_t *, int);
static void	client_next(struct ctl_client *);
static void	send_on(struct ctl_client *);

/* Of n_open: the door, the timer and the chores, which a rest ends. */
enum { N_OWN = 3, N_AT_REST = 2 };

int
ctl_open(uv_loop_t *loop, const char *path, int taken, const struct status_source *source,
    struct ctl **ret)
{
	struct sockaddr_un sun;
	struct ctl *ctl;
	int err;

	assert(source->engine != NULL);
	if (strlen(path) >= sizeof(sun.sun_path))
		return -ENAMETOOLONG;
	ctl = calloc(1, sizeof(*ctl));
	if (ctl == NULL || (ctl->path = strdup(path)) == NULL) {
		free(ctl);
		return -ENOMEM;
	}
	err = door_open(ctl, loop, taken);
	if (err != 0) {
		free(ctl->path);
		free(ctl);
		return err;
	}
	ctl->opened_ns = clock_now_ns();
	ctl->engine = source->engine;
	ctl->source = *source;
	ctl->timer.data = ctl;
	err = uv_timer_init(loop, &ctl->timer);
	assert(err == 0);
	err = uv_timer_start(&ctl->timer, on_second, 1000, 1000);
	assert(err == 0);
	ctl->n_open = N_OWN;
	err = chores_open(&ctl->chores, loop);
	if (err != 0) {
		ctl_stop(ctl, NULL, NULL);
		return err;
	}
	backup_load(ctl);
	feeds_open(ctl);
	*ret = ctl;
	return 0;
}

/*
 * Commands that are under way end first: who has asked for one hears what came of it.  All
 * others are told to ask again, and so nothing is done twice.
 */
void
ctl_rest(struct ctl *ctl, void (*cb)(void *), void *arg)
{
	struct ctl_client *c, *next;

	ctl->rests = true;
	ctl->stopped = cb;
	ctl->stopped_arg = arg;
	uv_poll_stop(&ctl->door);
	LL_FOREACH_SAFE (ctl->clients, c, next) {
		if (c->asking == NULL)
			send_on(c);
	}
	chores_close(&ctl->chores, on_chores_closed, ctl);
}

int
ctl_listens(const struct ctl *ctl)
{
	return ctl->listens;
}

/* To the next govfsd. */
static void
send_on(struct ctl_client *c)
{
	static const char text[] = "{\"ok\":false,\"error\":\"EAGAIN\",\"again\":true,"
	    "\"text\":\"govfsd is restarting; try again\"}\n";
	uv_buf_t buf = uv_buf_init((char *)(uintptr_t)text, sizeof(text) - 1);

	if (c->reply == NULL && (c->stream == NULL || c->barrier_pending))
		(void)uv_try_write((uv_stream_t *)&c->pipe, &buf, 1);
	ctl_close(c);
}

void
ctl_closed(struct ctl *ctl)
{
	assert(ctl->n_open > 0);
	ctl->n_open--;
	if (ctl->rests && ctl->n_open == N_AT_REST)
		ctl->stopped(ctl->stopped_arg);
	if (ctl->n_open > 0 || !uv_is_closing((uv_handle_t *)&ctl->door))
		return;
	close(ctl->listens);
	if (ctl->stopped != NULL)
		ctl->stopped(ctl->stopped_arg);
	free(ctl->path);
	free(ctl);
}

static void
on_own_closed(uv_handle_t *handle)
{
	ctl_closed(handle->data);
}

void
ctl_stop(struct ctl *ctl, void (*cb)(void *), void *arg)
{
	bool rested = ctl->rests;

	ctl->rests = false;
	ctl->stopped = cb;
	ctl->stopped_arg = arg;
	while (ctl->clients != NULL)
		ctl_close(ctl->clients);
	feeds_close(ctl);
	unlink(ctl->path);
	uv_close((uv_handle_t *)&ctl->door, on_own_closed);
	uv_close((uv_handle_t *)&ctl->timer, on_own_closed);
	if (ctl->chores.n_hands > 0)
		chores_close(&ctl->chores, on_chores_closed, ctl);
	else if (!rested)
		ctl_closed(ctl);
}

static void
on_chores_closed(void *ctl)
{
	ctl_closed(ctl);
}

/* Ticks, not time: after a stall of ours everybody's request comes first. */
static void
on_second(uv_timer_t *timer)
{
	struct ctl *ctl = timer->data;
	struct ctl_client *c, *next;

	door_watch(ctl);
	LL_FOREACH_SAFE (ctl->clients, c, next) {
		if (c->stream != NULL ? c->stream->tick(c->stream) :
		    !c->barrier_pending && !c->checkpoint_pending &&
		    c->digesting == NULL && c->asking == NULL && c->query == NULL &&
		    ++c->n_idle > LIMIT_CTL_IDLE)
			ctl_close(c);
	}
}

void
client_begin(struct ctl *ctl, int fd, const struct ucred *cred, bool privileged)
{
	struct ctl_client *c = calloc(1, sizeof(*c));

	if (c == NULL) {
		log_warn("ctl: out of memory; dropping a client connection");
		close(fd);
		return;
	}
	c->ctl = ctl;
	c->uid = cred->uid;
	c->gid = cred->gid;
	c->privileged = privileged;
	uv_pipe_init(ctl->door.loop, &c->pipe, 0);
	c->pipe.data = c;
	LL_PREPEND(ctl->clients, c);
	ctl->n_open++;
	if (uv_pipe_open(&c->pipe, fd) != 0) {
		close(fd);
		ctl_close(c);
	} else if (uv_read_start((uv_stream_t *)&c->pipe, on_alloc, on_read) != 0) {
		ctl_close(c);
	}
}

static void
on_alloc(uv_handle_t *handle, size_t hint, uv_buf_t *ret)
{
	struct ctl_client *c = handle->data;

	*ret = uv_buf_init(c->line + c->len, sizeof(c->line) - c->len);
}

static void
on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
	struct ctl_client *c = stream->data;

	if (n < 0) { /* the end, an error, or a line that is too long */
		ctl_close(c);
		return;
	}
	c->len += n;
	assert(c->len <= sizeof(c->line));
	client_next(c);
}

/* Takes the next whole line of the buffer, or goes on reading. */
static void
client_next(struct ctl_client *c)
{
	static char line[LIMIT_CTL_LINE];
	size_t len;
	char *nl;

	assert(!c->busy && !c->closing);
	nl = memchr(c->line, '\n', c->len);
	if (nl == NULL) {
		if (c->len == sizeof(c->line))
			ctl_close(c);
		else
			uv_read_start((uv_stream_t *)&c->pipe, on_alloc, on_read);
		return;
	}
	uv_read_stop((uv_stream_t *)&c->pipe);
	c->busy = true;
	c->n_idle = 0;
	len = nl - c->line;
	memcpy(line, c->line, len);
	c->len -= len + 1;
	memmove(c->line, nl + 1, c->len);
	ctl_answer(c, line, len);
}

void
ctl_reply(struct ctl_client *c, json_t *reply)
{
	size_t len;
	char *text = ctl_text(reply, SLICE_EMPTY, &len);

	json_decref(reply);
	ctl_send(c, text, len);
}

char *
ctl_text(const json_t *reply, struct slice bytes, size_t *ret_len)
{
	char *text = json_dumps(reply, JSON_COMPACT), *all;
	size_t len = text == NULL ? 0 : strlen(text);

	all = text == NULL ? NULL : realloc(text, len + 1 + bytes.len);
	if (all == NULL) {
		free(text);
		return NULL;
	}
	all[len++] = '\n';
	if (bytes.len > 0)
		memcpy(all + len, bytes.ptr, bytes.len);
	*ret_len = len + bytes.len;
	return all;
}

void
ctl_send(struct ctl_client *c, char *text, size_t len)
{
	uv_buf_t buf = uv_buf_init(text, (unsigned)len);

	assert(c->busy && c->reply == NULL);
	c->reply = text;
	if (text == NULL ||
	    uv_write(&c->write, (uv_stream_t *)&c->pipe, &buf, 1, on_written) != 0)
		ctl_close(c);
}

static void
on_written(uv_write_t *write, int status)
{
	struct ctl_client *c = uv_handle_get_data((uv_handle_t *)write->handle);

	free(c->reply);
	c->reply = NULL;
	c->busy = c->stream != NULL;
	c->n_idle = 0;
	if (c->closing)
		return;
	if (status != 0 || c->ctl->rests)
		ctl_close(c);
	else if (c->stream != NULL)
		c->stream->next(c->stream);
	else
		client_next(c);
}

static void
on_client_closed(uv_handle_t *handle)
{
	struct ctl_client *c = handle->data;
	struct ctl *ctl = c->ctl;

	free(c->reply);
	free(c);
	ctl_closed(ctl);
}

void
ctl_close(struct ctl_client *c)
{
	if (c->closing)
		return;
	c->closing = true;
	LL_DELETE(c->ctl->clients, c);
	if (c->barrier_pending)
		engine_barrier_cancel(c->ctl->engine, &c->barrier);
	c->barrier_pending = false;
	if (c->checkpoint_pending)
		engine_checkpoint_cancel(c->ctl->engine, &c->checkpoint);
	c->checkpoint_pending = false;
	if (c->digesting != NULL)
		digest_leave(c->digesting);
	if (c->asking != NULL)
		asking_leave(c->asking);
	if (c->query != NULL)
		c->query->client = NULL;
	c->asking = NULL;
	c->digesting = NULL;
	c->query = NULL;
	if (c->stream != NULL)
		c->stream->end(c->stream);
	c->stream = NULL;
	uv_close((uv_handle_t *)&c->pipe, on_client_closed);
}
