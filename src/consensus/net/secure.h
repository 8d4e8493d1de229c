/*
 * secure.h: what protects a channel's bytes on their way.
 *
 * A step over bytes.  The dialler begins; each side first says of which cluster it is,
 * and in which version it speaks, then they shake hands (noise.h), then each sends
 * records: u16 length, sealed bytes.  The first bytes are the longest of lengths to a
 * release that knows only plain links, which hangs up.
 */
#ifndef NET_SECURE_H
#define NET_SECURE_H

#include "net/noise.h"

#define SECURE_VERSION 2
#define SECURE_MAGIC 0x53564f47u	      /* "GOVS" */
#define SECURE_RECORD (UINT16_MAX - NOISE_TAG) /* plain bytes in one, at most */
#define SECURE_HEADER 2			      /* bytes before a record */
/* Of the longest message before there are records. */
#define SECURE_OPENING 256

/* What a host brings to each of its links. */
struct secure_self {
	uint8_t cluster[16];
	struct noise_pair pair;
	uint8_t psk[NOISE_KEY]; /* zeros, but of who has been invited */
	/* Who was: what of the invitation is proven; false: there is none. */
	bool (*invited)(void *ctx, uint64_t id, uint8_t ret_psk[NOISE_KEY]);
	void *ctx;
};

struct secure {
	const struct secure_self *self; /* borrowed */
	const uint8_t *expect; /* the only key to talk to; borrowed; NULL: any */
	uint64_t invite; /* who dials isn't a member yet, and has that one; or 0 */
	uint8_t psk[NOISE_KEY]; /* of that */
	bool dials;
	bool greeted; /* the peer's cluster is known */
	bool open;    /* records may be sent and read */
	uint8_t cluster[16]; /* the peer's, greeted or not */
	uint8_t peer[NOISE_KEY]; /* its key, proven; once open */
	struct noise noise;
	struct noise_cipher out, in;
};

void secure_init(struct secure *, const struct secure_self *, bool dials);
/* Of the dialler: the first bytes that are sent; `invite` may be set before. */
void secure_begin(struct secure *, struct buf *out);
/*
 * Takes the next message or record from the begin of `from`: *ret_used bytes of it, 0 if
 * it isn't all there.  Of a record *ret_len bytes go to `to`, which has room for as many
 * as it has.  What is to be answered is appended to `reply`, also before an error.
 * -EXDEV: another cluster; -EPROTO: no such version; -EACCES: not the key expected;
 * -EBADMSG: not what was sent.
 */
int secure_next(struct secure *, struct slice from, size_t *ret_used, uint8_t *to,
    size_t *ret_len, struct buf *reply);
/* How many of `from`'s bytes the next one has, as far as that is known; at least 1. */
size_t secure_need(const struct secure *, struct slice from);
/* Appends the pieces, one behind the other, as records. */
void secure_seal(struct secure *, struct buf *out, const struct slice *pieces, size_t n);

#endif
