/*
 * callers.c: see callers.h.
 */
#include "config.h"

#include "invite/callers.h"

#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/conf.h"
#include "base/reader.h"
#include "net/secure.h"

/* Twice the time after which a host dials again (net.c). */
#define WAIT_MS 1000
/* What it begins with, in plain (secure.c). */
#define GREETING (4 + 2 + 16)

static int
listen_at_address(const char *address)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
	char host[CONF_ADDRESS_BYTES], service[8];
	struct addrinfo *a;
	uint16_t port;
	int fd, on = 1;

	if (conf_split_address(address, host, sizeof(host), &port) != 0)
		return -1;
	snprintf(service, sizeof(service), "%u", port);
	if (getaddrinfo(host, service, &hints, &a) != 0)
		return -1;
	fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
	if (fd >= 0 && (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) != 0 ||
	    bind(fd, a->ai_addr, a->ai_addrlen) != 0 || listen(fd, 8) != 0)) {
		(void)close(fd);
		fd = -1;
	}
	freeaddrinfo(a);
	return fd;
}

static bool
is_ready(int fd, uint64_t end_ns)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};
	uint64_t now = clock_now_ns();

	return now < end_ns && poll(&p, 1, (int)((end_ns - now) / NS_PER_MS) + 1) == 1;
}

/* Whose host is it?  One that begins otherwise is an older release, or anything. */
static bool
read_greeting(int fd, uint64_t end_ns, uint8_t ret_cluster[16])
{
	uint8_t bytes[GREETING];
	struct slice cluster;
	struct reader r;
	bool ours;

	if (!is_ready(fd, end_ns) ||
	    recv(fd, bytes, sizeof(bytes), MSG_WAITALL | MSG_DONTWAIT) != sizeof(bytes))
		return false;
	reader_init(&r, slice_of(bytes, sizeof(bytes)));
	ours = reader_u32(&r) == SECURE_MAGIC;
	(void)reader_u16(&r);
	cluster = reader_raw(&r, 16);
	if (ours)
		memcpy(ret_cluster, cluster.ptr, 16);
	return ours;
}

bool
callers_find(const char *listen, uint8_t ret_cluster[16])
{
	uint64_t end_ns = clock_now_ns() + WAIT_MS * NS_PER_MS;
	int fd = listen_at_address(listen);
	bool found = false;

	while (fd >= 0 && !found && is_ready(fd, end_ns)) {
		int caller = accept(fd, NULL, NULL);

		found = caller >= 0 && read_greeting(caller, end_ns, ret_cluster);
		if (caller >= 0)
			(void)close(caller);
	}
	if (fd >= 0)
		(void)close(fd);
	return found;
}
