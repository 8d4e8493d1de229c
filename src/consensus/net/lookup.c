/*
 * lookup.c: see lookup.h.
 */
#include "config.h"

#include "net/lookup.h"

#include <stdio.h>
#include <stdlib.h>

struct lookup {
	uv_getaddrinfo_t req;
	void (*done)(void *ctx, const struct addrinfo *all, int err); /* NULL: forgotten */
	void *ctx;
};

static unsigned n_waiting;

bool
lookup_is_address(const char *host, uint16_t port, struct sockaddr_storage *ret)
{
	return uv_ip4_addr(host, port, (struct sockaddr_in *)ret) == 0 ||
	    uv_ip6_addr(host, port, (struct sockaddr_in6 *)ret) == 0;
}

static void
on_resolved(uv_getaddrinfo_t *req, int status, struct addrinfo *all)
{
	struct lookup *l = req->data;

	n_waiting--;
	if (l->done != NULL)
		l->done(l->ctx, all, status);
	uv_freeaddrinfo(all);
	free(l);
}

struct lookup *
lookup_start(uv_loop_t *loop, const char *host, uint16_t port,
    void (*done)(void *ctx, const struct addrinfo *all, int err), void *ctx)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct lookup *l = calloc(1, sizeof(*l));
	char service[8];

	if (l == NULL)
		return NULL;
	*l = (struct lookup){.req.data = l, .done = done, .ctx = ctx};
	snprintf(service, sizeof(service), "%u", port);
	if (uv_getaddrinfo(loop, &l->req, on_resolved, host, service, &hints) == 0) {
		n_waiting++;
		return l;
	}
	free(l);
	return NULL;
}

bool
lookup_waits(void)
{
	return n_waiting > 0;
}

void
lookup_forget(struct lookup *l)
{
	if (l == NULL)
		return;
	l->done = NULL;
	(void)uv_cancel((uv_req_t *)&l->req); /* if its turn hasn't come */
}
