/*
 * asker.c: see asker.h.
 */
#include "config.h"

#include "tests/unit/asker.h"

#include <sys/socket.h>
#include <sys/un.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"

uv_loop_t loop;
char path[64];

int
dial(void)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);

	strcpy(sun.sun_path, path);
	assert(connect(fd, (struct sockaddr *)&sun, sizeof(sun)) == 0);
	return fd;
}

void
say(int fd, const char *text)
{
	assert(send(fd, text, strlen(text), MSG_NOSIGNAL) ==
	    (ssize_t)strlen(text));
}

json_t *
hear(int fd)
{
	static char line[1 << 20];
	const uint64_t began = clock_now_ns(), end = began + 60 * NS_PER_S;
	size_t len = 0;
	ssize_t n;

	while (clock_now_ns() < end) {
		n = recv(fd, line + len, 1, 0);
		if (n == 1 && line[len] == '\n')
			return json_loadb(line, len, 0, NULL);
		if (n == 1 && ++len < sizeof(line))
			continue;
		if (n == 0 || (n == -1 && errno != EAGAIN))
			return NULL;
		/* A client in the queue waits for a tick. */
		(void)uv_run(&loop, clock_now_ns() - began > NS_PER_S / 10 ? UV_RUN_ONCE :
		    UV_RUN_NOWAIT);
	}
	abort(); /* nothing for a minute */
}

json_t *
ask(const char *request)
{
	int fd = dial();
	json_t *reply;

	say(fd, request);
	say(fd, "\n");
	reply = hear(fd);
	close(fd);
	return reply;
}

const char *
str(json_t *o, const char *key)
{
	const char *s = json_string_value(json_object_get(o, key));

	return s != NULL ? s : "";
}

bool
is_ok(json_t *o)
{
	return json_is_true(json_object_get(o, "ok"));
}
