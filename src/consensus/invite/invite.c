/*
 * invite.c: see invite.h.  Who asks has no loop, and nothing else to do.
 */
#include "config.h"

#include "invite/invite.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/conf.h"
#include "base/fullio.h"
#include "base/hex.h"
#include "base/reader.h"
#include "base/text.h"
#include "net/channel.h"
#include "net/key.h"

#define CONNECT_MS 5000
#define ANSWER_MS 20000
#define AGAIN_MS 250

/* ---- the line ---- */

void
invite_new(struct invite *i)
{
	randombytes_buf(i->secret, sizeof(i->secret));
}

void
invite_print(const struct invite *i, char ret[INVITE_TEXT_BYTES])
{
	char cluster[33], secret[33];

	hex_print(i->cluster, sizeof(i->cluster), cluster);
	hex_print(i->secret, sizeof(i->secret), secret);
	snprintf(ret, INVITE_TEXT_BYTES, "%s/%s/%s", i->address, cluster, secret);
}

/* The one at *io, which is behind it then; NULL: it was the last. */
static bool
next_address(const char **io, char ret[64])
{
	size_t len = strcspn(*io, ",");
	const char *at = *io;

	*io = at[len] == ',' ? at + len + 1 : NULL;
	if (len == 0 || len >= 64)
		return false;
	memcpy(ret, at, len);
	ret[len] = '\0';
	return true;
}

/* As it comes out of a file that an editor has made: with a mark in front, for example. */
int
invite_parse(const char *typed, struct invite *ret)
{
	char text[512], cluster[33], secret[33], one[64], more;
	const char *at;
	uint16_t port;
	size_t len;

	if (text_decode(slice_str(typed), text, sizeof(text), &len) != 0)
		return -EINVAL;

	if (sscanf(text, " %255[^/ \t\n]/%32[0-9a-fA-F]/%32[0-9a-fA-F] %c", ret->address,
	    cluster, secret, &more) != 3 ||
	    hex_parse(cluster, ret->cluster, sizeof(ret->cluster)) != 0 ||
	    hex_parse(secret, ret->secret, sizeof(ret->secret)) != 0)
		return -EINVAL;
	for (at = ret->address; at != NULL;) {
		if (!next_address(&at, one) ||
		    conf_split_address(one, NULL, 0, &port) != 0 || port == 0)
			return -EINVAL;
	}
	return 0;
}

void
invite_derive(const struct invite *i, uint64_t *ret_id, uint8_t ret_psk[NOISE_KEY])
{
	uint8_t out[sizeof(*ret_id) + NOISE_KEY];

	(void)crypto_generichash(out, sizeof(out), i->secret, sizeof(i->secret),
	    i->cluster, sizeof(i->cluster));
	memcpy(ret_id, out, sizeof(*ret_id));
	memcpy(ret_psk, out + sizeof(*ret_id), NOISE_KEY);
}

/* ---- the question ---- */

static int
open_link(const char *address, char *why, size_t why_len)
{
	struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *all, *a;
	char host[CONF_ADDRESS_BYTES], service[8];
	int fd = -1, err;
	uint16_t port;

	(void)conf_split_address(address, host, sizeof(host), &port);
	snprintf(service, sizeof(service), "%u", port);
	err = getaddrinfo(host, service, &hints, &all);
	if (err != 0) {
		snprintf(why, why_len, "%s: %s", host, gai_strerror(err));
		return -EHOSTUNREACH;
	}
	err = -EHOSTUNREACH;
	for (a = all; a != NULL && fd < 0; a = a->ai_next) {
		struct pollfd p = {.events = POLLOUT};
		socklen_t len = sizeof(err);

		fd = p.fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK |
		    SOCK_CLOEXEC, 0);
		if (fd < 0)
			continue;
		err = connect(fd, a->ai_addr, a->ai_addrlen) == 0 ? 0 : errno;
		if (err == EINPROGRESS && poll(&p, 1, CONNECT_MS) != 1)
			err = ETIMEDOUT;
		else if (err == EINPROGRESS)
			(void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len);
		if (err == 0)
			break;
		(void)close(fd);
		fd = -1;
		err = -err;
	}
	freeaddrinfo(all);
	if (fd < 0)
		snprintf(why, why_len, "cannot connect to %s: %s; check that govfsd is running "
		    "there and that the port is open",
		    address, strerror(-err));
	return fd < 0 ? err : fd;
}

static bool
is_loopback(const char *address)
{
	return strncmp(address, "127.", 4) == 0 || strncmp(address, "[::1]", 5) == 0 ||
	    strncmp(address, "localhost:", 10) == 0;
}

/* "ADDRESS:PORT" of one end, with another port if one is given. */
static int
end_of(int fd, int (*which)(int, struct sockaddr *, socklen_t *), const char *port,
    char ret[64])
{
	struct sockaddr_storage a;
	socklen_t len = sizeof(a);
	char host[48];
	int n;

	if (which(fd, (struct sockaddr *)&a, &len) != 0 ||
	    getnameinfo((struct sockaddr *)&a, len, host, sizeof(host), NULL, 0,
	    NI_NUMERICHOST) != 0)
		return -EIO;
	n = snprintf(ret, 64, strchr(host, ':') != NULL ? "[%s]%s" : "%s%s", host, port);
	return n < 64 ? 0 : -EINVAL;
}

/* Where the others find this host: what it said, or how it got there. */
static int
own_address(int fd, const char *listen, char ret[64])
{
	char other[64];
	int n;

	if (listen[0] == ':')
		return end_of(fd, getsockname, listen, ret);
	n = snprintf(ret, 64, "%s", listen);
	if (n >= 64)
		return -EINVAL;
	return is_loopback(ret) && end_of(fd, getpeername, ":0", other) == 0 &&
	    !is_loopback(other) ? -EADDRNOTAVAIL : 0;
}

static int
send_reply(int fd, struct buf *reply)
{
	int err = buf_error(reply);

	if (err == 0 && reply->len > 0) /* any socket has room for it */
		err = full_write(fd, reply->ptr, reply->len);
	buf_reset(reply);
	return err;
}

static void
print_request(const char *address, uint32_t level, struct buf *ret)
{
	buf_raw(ret, address, strlen(address));
	if (level == 0)
		return;
	for (size_t i = strlen(address); i < REQUEST_ADDRESS_BYTES; i++)
		buf_u8(ret, 0);
	buf_u32(ret, level);
}

/* Bytes after the level are left to later releases. */
void
invite_parse_request(struct slice request, struct slice *ret_address, uint32_t *ret_level)
{
	struct slice padded;
	struct reader r;

	*ret_address = request;
	*ret_level = REQUEST_DEFAULT_LEVEL;
	if (request.len < REQUEST_ADDRESS_BYTES)
		return;
	reader_init(&r, request);
	padded = reader_raw(&r, REQUEST_ADDRESS_BYTES);
	*ret_level = reader_u32(&r);
	*ret_address = slice_of(request.ptr, reader_ok(&r) ? strnlen(padded.ptr, padded.len) : 0);
}

/* The payload of the frame that answers, into *ret. */
static int
ask_member(int fd, struct net_channel *ch, struct slice request, struct buf *ret)
{
	uint64_t end = clock_now_ns() + ANSWER_MS * NS_PER_MS;
	struct pollfd p = {.fd = fd, .events = POLLIN};
	struct net_frame frame;
	int got = 0, err = send_reply(fd, &ch->reply);

	while (err == 0 && clock_now_ns() < end) {
		uint8_t *to;
		size_t room;
		ssize_t n;

		while (err == 0 && (got = net_channel_next(ch, &frame)) == 1) {
			if (frame.type == NET_GUEST) {
				buf_raw(ret, frame.payload.ptr, frame.payload.len);
				return buf_error(ret);
			}
			net_channel_seal(ch, &ch->reply, NET_GUEST, &request, 1);
		}
		if (got < 0)
			return got;
		err = send_reply(fd, &ch->reply);
		if (err == 0 && poll(&p, 1, 1000) == 1) {
			err = net_channel_space(ch, &to, &room);
			n = err != 0 ? 0 : read(fd, to, room);
			if (n == 0 || (n < 0 && errno != EAGAIN))
				return err != 0 ? err : n == 0 ? -ECONNRESET : -errno;
			if (n > 0)
				net_channel_filled(ch, (size_t)n);
		}
	}
	return err != 0 ? err : -ETIMEDOUT;
}

/* An error and its sentence, or the hosts. */
static int
read_answer(struct slice answer, struct roster *ret, char *why, size_t why_len)
{
	struct slice text;
	struct reader r;
	int err;

	reader_init(&r, answer);
	err = -(int)reader_u32(&r);
	text = reader_rest(&r);
	if (!reader_ok(&r))
		err = -EPROTO;
	else if (err == 0)
		err = roster_parse(text, ret);
	else
		snprintf(why, why_len, "%.*s", (int)text.len, (const char *)text.ptr);
	if (err == -EPROTO || err == -EUCLEAN)
		snprintf(why, why_len, "cannot parse the cluster's reply; check whether the "
		    "cluster runs a newer release");
	return err;
}

/* By the host at that address. */
static int
ask_one(const struct invite *i, const char *address, const struct newcomer *who,
    struct roster *ret, char ret_address[64], char *why, size_t why_len)
{
	struct secure_self keys = {.pair = who->key->pair};
	struct net_hello hello = {.id = who->id};
	struct net_channel ch;
	struct buf request, answer;
	int fd = open_link(address, why, why_len), err;

	if (fd < 0)
		return fd;
	memcpy(hello.cluster, i->cluster, sizeof(hello.cluster));
	memcpy(keys.cluster, i->cluster, sizeof(keys.cluster));
	memcpy(hello.key, who->key->shown, sizeof(hello.key));
	snprintf(hello.name, sizeof(hello.name), "%s", who->name);
	net_channel_init(&ch, &hello, &keys);
	invite_derive(i, &ch.invite, keys.psk);
	buf_init(&request, LIMIT_FRAME);
	buf_init(&answer, LIMIT_FRAME);
	err = own_address(fd, who->listen, ret_address);
	if (err == -EADDRNOTAVAIL)
		snprintf(why, why_len, "%s is a loopback address, which other hosts cannot reach; "
		    "use --listen ADDRESS:PORT or set listen in govfs.conf",
		    ret_address);
	else if (err == 0) {
		net_channel_dial(&ch, NULL);
		print_request(ret_address, who->level, &request);
		err = ask_member(fd, &ch, buf_slice(&request), &answer);
		snprintf(why, why_len, "%s: %s", address, err == -ECONNRESET ||
		    err == -EBADMSG ? "the cluster does not accept this join token, which may be "
		    "used up, expired or revoked; create a new one with 'gov invite'" :
		    err == -EXDEV ? "the address in the join token now belongs to another cluster; "
		    "create a new token with 'gov invite'" : strerror(-err));
	}
	if (err == 0)
		err = read_answer(buf_slice(&answer), ret, why, why_len);
	buf_fini(&request);
	buf_fini(&answer);
	net_channel_fini(&ch);
	(void)close(fd);
	return err;
}

/* A member of 0.11.0 refuses a request with a level.  Its cluster is not too new for anybody. */
static int
ask_any_release(const struct invite *i, const char *address, const struct newcomer *who,
    struct roster *ret, char ret_address[64], char *why, size_t why_len)
{
	struct newcomer plain = *who;
	char text[512] = "";
	int err = ask_one(i, address, who, ret, ret_address, why, why_len);

	if (err != -EINVAL)
		return err;
	plain.level = 0;
	err = ask_one(i, address, &plain, ret, ret_address, text, sizeof(text));
	if (err == -INVITE_ETOOOLD) /* so the first request was understood, and was invalid */
		return -EINVAL;
	if (err != 0)
		snprintf(why, why_len, "%s", text);
	return err;
}

/* How long it may be otherwise a moment later, or another host says something else; 0: that
 * is the cluster's word. */
static unsigned
patience_ms(int err)
{
	switch (err) {
	case -ECONNREFUSED: /* a host that restarts, */
	case -ETIMEDOUT:
	case -EROFS:	    /* a cluster that has no leader, */
	case -EAGAIN:
		return 10000;
	case -ECONNRESET:   /* one that ends, or doesn't know the code; */
	case -EBADMSG:
		return 1000;
	case -EHOSTUNREACH: /* it won't, but the next host may be another one */
	case -ENETUNREACH:
	case -EXDEV:
		return 1;
	default:
		return 0;
	}
}

/* Each of them once.  What one has said is worth more than that another isn't reached. */
static int
ask_each(const struct invite *i, const struct newcomer *who, struct roster *ret,
    char ret_address[64], char *why, size_t why_len)
{
	char one[64], text[512];
	int worst = 0;

	for (const char *at = i->address; at != NULL && next_address(&at, one);) {
		int err = ask_any_release(i, one, who, ret, ret_address, text, sizeof(text));

		if (worst != 0 && patience_ms(err) != 0 && err != -ECONNRESET &&
		    err != -EBADMSG)
			continue;
		snprintf(why, why_len, "%s", text);
		worst = err;
		if (patience_ms(err) == 0)
			break;
	}
	return worst;
}

int
invite_ask(const struct invite *i, const struct newcomer *who, struct roster *ret,
    char ret_address[64], char *why, size_t why_len)
{
	uint64_t began = clock_now_ns();
	int err;

	for (;; (void)poll(NULL, 0, AGAIN_MS)) {
		err = ask_each(i, who, ret, ret_address, why, why_len);
		if (clock_now_ns() - began >= patience_ms(err) * NS_PER_MS)
			return err;
	}
}
