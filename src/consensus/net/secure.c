/*
 * secure.c: see secure.h.
 */
#include "config.h"

#include "net/secure.h"

#include <endian.h>
#include <errno.h>
#include <string.h>

#include "base/limits.h"
#include "base/reader.h"

#define GREETING (4 + 2 + 16)

static void put_greeting(const struct secure *, struct buf *);
static int take_greeting(struct secure *, struct slice, struct buf *reply);
static int take_handshake(struct secure *, struct slice, struct buf *reply);
static void say_handshake(struct secure *, struct buf *);
static void rekey_if_due(struct noise_cipher *);

void
secure_init(struct secure *s, const struct secure_self *self, bool dials)
{
	struct buf prologue;
	uint8_t bytes[GREETING];

	*s = (struct secure){.self = self, .dials = dials};
	prologue = (struct buf){.ptr = bytes, .cap = sizeof(bytes), .max = sizeof(bytes)};
	put_greeting(s, &prologue);
	noise_begin(&s->noise, dials, &self->pair, self->psk, buf_slice(&prologue));
}

static void
put_greeting(const struct secure *s, struct buf *out)
{
	buf_u32(out, SECURE_MAGIC);
	buf_u16(out, SECURE_VERSION);
	buf_raw(out, s->self->cluster, sizeof(s->self->cluster));
}

void
secure_begin(struct secure *s, struct buf *out)
{
	put_greeting(s, out);
	say_handshake(s, out);
}

/* Our message of the handshake, as long as its header says.  The first one says which
 * invitation there is, which tells nobody else anything. */
static void
say_handshake(struct secure *s, struct buf *out)
{
	size_t at = out->len + SECURE_HEADER, len;
	bool tells = s->invite != 0 && s->noise.n_messages == 0;
	uint64_t id = htole64(s->invite);

	buf_u16(out, 0);
	if (noise_write(&s->noise, slice_of(&id, tells ? sizeof(id) : 0), out) != 0)
		return; /* as buf_error() says */
	len = out->len - at;
	out->ptr[at - 2] = (uint8_t)len;
	out->ptr[at - 1] = (uint8_t)(len >> 8);
}

size_t
secure_need(const struct secure *s, struct slice from)
{
	struct reader r;

	if (!s->greeted)
		return GREETING;
	reader_init(&r, from);
	return SECURE_HEADER + (size_t)reader_u16(&r);
}

int
secure_next(struct secure *s, struct slice from, size_t *ret_used, uint8_t *to,
    size_t *ret_len, struct buf *reply)
{
	size_t need = secure_need(s, from);
	struct slice message;
	int err;

	*ret_used = *ret_len = 0;
	if (s->greeted && !s->open && need > SECURE_OPENING)
		return -EBADMSG;
	if (from.len < need)
		return 0;
	*ret_used = need;
	if (!s->greeted)
		return take_greeting(s, slice_of(from.ptr, need), reply);
	message = slice_of((const uint8_t *)from.ptr + SECURE_HEADER,
	    need - SECURE_HEADER);
	if (!s->open)
		return take_handshake(s, message, reply);
	err = noise_open(&s->in, message.ptr, message.len, to);
	if (err != 0)
		return err;
	rekey_if_due(&s->in);
	*ret_len = message.len - NOISE_TAG;
	return 0;
}

/* Who is of another cluster learns whose this one is. */
static int
take_greeting(struct secure *s, struct slice from, struct buf *reply)
{
	struct reader r;
	uint32_t magic;
	uint16_t version;

	reader_init(&r, from);
	magic = reader_u32(&r);
	version = reader_u16(&r);
	memcpy(s->cluster, reader_raw(&r, sizeof(s->cluster)).ptr, sizeof(s->cluster));
	if (magic != SECURE_MAGIC)
		return -EPROTO;
	if (!s->dials)
		put_greeting(s, reply);
	if (version != SECURE_VERSION)
		return -EPROTO;
	s->greeted = true;
	return memcmp(s->cluster, s->self->cluster, sizeof(s->cluster)) == 0 ? 0 :
	    -EXDEV;
}

/* It isn't this host, whose own messages came back; and who isn't the one dialled does
 * not learn who we are. */
static bool
is_welcome(const struct secure *s)
{
	const uint8_t *peer = s->noise.peer;

	return memcmp(peer, s->self->pair.shown, NOISE_KEY) != 0 &&
	    (s->expect == NULL || memcmp(peer, s->expect, NOISE_KEY) == 0);
}

static int
hear_invite(struct secure *s, struct slice said)
{
	struct reader r;

	reader_init(&r, said);
	s->invite = reader_u64(&r);
	if (!reader_done(&r) || s->invite == 0 || s->self->invited == NULL ||
	    !s->self->invited(s->self->ctx, s->invite, s->psk))
		return -EACCES;
	s->noise.psk = s->psk;
	return 0;
}

static int
take_handshake(struct secure *s, struct slice message, struct buf *reply)
{
	uint8_t said[SECURE_OPENING];
	size_t len;
	int err = noise_read(&s->noise, message, said, &len);

	if (err == 0 && len != 0)
		err = s->noise.n_messages == 1 ? hear_invite(s, slice_of(said, len)) :
		    -EBADMSG;
	if (err == 0 && s->noise.n_messages > 1 && !is_welcome(s))
		err = -EACCES;
	if (err == 0 && s->noise.n_messages < 3) {
		say_handshake(s, reply);
		err = buf_error(reply);
	}
	if (err != 0 || s->noise.n_messages < 3)
		return err;
	memcpy(s->peer, s->noise.peer, sizeof(s->peer));
	noise_end(&s->noise, &s->out, &s->in);
	s->open = true;
	return 0;
}

void
secure_seal(struct secure *s, struct buf *out, const struct slice *pieces, size_t n)
{
	struct noise_pieces from = {pieces, 0};
	size_t len = 0;

	for (size_t i = 0; i < n; i++)
		len += pieces[i].len;
	if (!buf_reserve(out, len + (len / SECURE_RECORD + 1) * (SECURE_HEADER + NOISE_TAG)))
		return;
	while (len > 0) {
		size_t part = len < SECURE_RECORD ? len : SECURE_RECORD;

		buf_u16(out, (uint16_t)(part + NOISE_TAG));
		noise_seal_pieces(&s->out, &from, part, out->ptr + out->len);
		out->len += part + NOISE_TAG;
		rekey_if_due(&s->out);
		len -= part;
	}
}

static void
rekey_if_due(struct noise_cipher *c)
{
	if (c->n % LIMIT_SEALED == 0)
		noise_rekey(c);
}
