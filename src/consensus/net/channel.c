/*
 * channel.c: hellos and frames out of bytes.
 */
#include "config.h"

#include "net/channel.h"

#include <assert.h>
#include <ctype.h>
#include <endian.h>
#include <errno.h>
#include <stdlib.h>

#include "base/limits.h"
#include "base/reader.h"
#include "net/key.h"

#define HELLO_MAGIC 0x53464f47u /* "GOFS" */
#define HELLO_MAX 256		/* a stranger makes us hold no more */
#define SPACE_MIN 65536		/* bytes asked of one read */
#define KEEP_MAX (256u << 10)	/* memory kept between large frames */
/* Two records, so that one read takes what one write has sent. */
#define RAW_SPACE (2 * (SECURE_HEADER + UINT16_MAX))

enum { KIND_FRAMES, KIND_BULK, KIND_FEED };

static int next_frame(struct net_channel *, struct net_frame *);
static int unseal_record(struct net_channel *);
static int parse_hello(struct net_channel *, struct slice);

void
net_channel_init(struct net_channel *ch, const struct net_hello *self,
    const struct secure_self *keys)
{
	assert(self->id != 0);
	*ch = (struct net_channel){.self = self, .keys = keys};
	buf_init(&ch->reply, 2 * HELLO_MAX + SECURE_OPENING);
	if (keys != NULL)
		secure_init(&ch->secure, keys, false);
}

void
net_channel_fini(struct net_channel *ch)
{
	free(ch->in.ptr);
	free(ch->raw.ptr);
	buf_fini(&ch->reply);
	*ch = (struct net_channel){.dead = true};
}

void
net_channel_dial(struct net_channel *ch, const uint8_t *key)
{
	secure_init(&ch->secure, ch->keys, true);
	ch->secure.expect = key;
	ch->secure.invite = ch->invite;
	secure_begin(&ch->secure, &ch->reply);
}

/* ---- bytes ---- */

static struct slice
bytes_of(const struct net_bytes *b)
{
	return slice_of(b->ptr + b->start, b->end - b->start);
}

/* Moves what is left to the front and has at least `want` bytes behind it. */
static int
make_room(struct net_bytes *b, size_t want)
{
	size_t have = b->end - b->start, cap = have + want;
	uint8_t *ptr;

	if (b->start > 0 && have > 0)
		memmove(b->ptr, b->ptr + b->start, have);
	b->start = 0;
	b->end = have;
	if (cap <= b->cap && (b->cap <= KEEP_MAX || cap > KEEP_MAX))
		return 0;
	ptr = realloc(b->ptr, cap);
	if (ptr == NULL)
		return -ENOMEM;
	b->ptr = ptr;
	b->cap = cap;
	return 0;
}

/* Bytes of the frame that begins at start, as far as that can be known. */
static size_t
frame_need(const struct net_channel *ch)
{
	struct slice s = bytes_of(&ch->in);
	struct reader r;

	reader_init(&r, s);
	return NET_FRAME_HEADER + (s.len < NET_FRAME_HEADER ? 0 : (size_t)reader_u32(&r));
}

static size_t
frame_max(const struct net_channel *ch)
{
	if (!ch->greeted)
		return HELLO_MAX;
	return ch->peer.bulk ? LIMIT_BULK_FRAME : LIMIT_FRAME;
}

/* For so many bytes of frames, or for the rest of the one that has begun. */
static int
frame_space(struct net_channel *ch, size_t want)
{
	size_t have = ch->in.end - ch->in.start, need = frame_need(ch);

	if (have >= NET_FRAME_HEADER) {
		/* next_frame() has refused lengths out of bounds. */
		assert(need > have);
		if (need - have > want)
			want = need - have;
	}
	return make_room(&ch->in, want);
}

int
net_channel_space(struct net_channel *ch, uint8_t **ret, size_t *ret_len)
{
	struct net_bytes *b = ch->keys != NULL ? &ch->raw : &ch->in;
	int err;

	assert(!ch->dead);
	if (ch->keys != NULL)
		err = make_room(b, ch->greeted ? RAW_SPACE : HELLO_MAX);
	else
		err = frame_space(ch, SPACE_MIN);
	if (err != 0)
		return err;
	*ret = b->ptr + b->end;
	*ret_len = b->cap - b->end;
	return 0;
}

void
net_channel_filled(struct net_channel *ch, size_t len)
{
	struct net_bytes *b = ch->keys != NULL ? &ch->raw : &ch->in;

	assert(len <= b->cap - b->end);
	b->end += len;
}

bool
net_channel_is_receiving(const struct net_channel *ch)
{
	return ch->raw.start < ch->raw.end || ch->in.start < ch->in.end;
}

/* ---- what came ---- */

int
net_channel_next(struct net_channel *ch, struct net_frame *ret)
{
	int got;

	if (ch->dead)
		return -EPROTO;
	do {
		got = next_frame(ch, ret);
	} while (got == 0 && (got = unseal_record(ch)) == 1);
	ch->dead = got < 0;
	return got;
}

static int
next_frame(struct net_channel *ch, struct net_frame *ret)
{
	struct slice s = bytes_of(&ch->in);
	struct net_frame frame;
	const uint8_t *p = s.ptr;
	size_t need;
	int err = 0;

	if (s.len < NET_FRAME_HEADER)
		return 0;
	need = frame_need(ch);
	if (need - NET_FRAME_HEADER > frame_max(ch))
		return -EBADMSG;
	if ((p[4] == 0) == ch->greeted)
		return -EPROTO;
	if (s.len < need)
		return 0;
	frame.type = p[4];
	frame.payload = slice_of(p + NET_FRAME_HEADER, need - NET_FRAME_HEADER);
	if (!ch->greeted)
		err = parse_hello(ch, frame.payload);
	if (err != 0)
		return err;
	ch->in.start += need;
	*ret = frame;
	return 1;
}

/* 1: a message or record was taken; 0: none is all there. */
static int
unseal_record(struct net_channel *ch)
{
	struct secure *s = &ch->secure;
	size_t used, len;
	bool was_open;
	int err;

	if (ch->keys == NULL)
		return 0;
	was_open = s->open;
	len = secure_need(s, bytes_of(&ch->raw));
	if (!ch->greeted && len > HELLO_MAX + NOISE_TAG)
		return -EBADMSG;
	if (ch->raw.end - ch->raw.start < len)
		return 0;
	err = frame_space(ch, len);
	if (err == 0)
		err = secure_next(s, bytes_of(&ch->raw), &used, ch->in.ptr + ch->in.end,
		    &len, &ch->reply);
	if (err != 0)
		return err;
	ch->raw.start += used;
	ch->in.end += len;
	if (s->open && !was_open && s->dials)
		net_channel_greet(ch, &ch->reply);
	return buf_error(&ch->reply) != 0 ? buf_error(&ch->reply) : used > 0;
}

/* ---- hellos ---- */

/* The key that it says is that of the link. */
static bool
is_its_key(const struct net_channel *ch, const struct net_hello *hello)
{
	uint8_t key[NOISE_KEY];

	return host_key_for_link(hello->key, key) == 0 &&
	    memcmp(key, ch->secure.peer, sizeof(key)) == 0;
}

static int
parse_hello(struct net_channel *ch, struct slice payload)
{
	struct net_hello hello = {0};
	struct slice cluster, name, key;
	struct reader r;
	uint16_t version;
	uint8_t kind;

	reader_init(&r, payload);
	if (reader_u32(&r) != HELLO_MAGIC)
		return -EPROTO;
	version = reader_u16(&r);
	kind = reader_u8(&r);
	cluster = reader_raw(&r, sizeof(hello.cluster));
	hello.id = reader_u64(&r);
	name = reader_slice16(&r, NET_NAME - 1);
	key = reader_raw(&r, sizeof(hello.key));
	hello.refusal = reader_u8(&r);
	if (!reader_done(&r) || version != SECURE_VERSION || kind > KIND_FEED || hello.id == 0 ||
	    hello.refusal > NET_REFUSED_PART)
		return -EPROTO;
	memcpy(hello.cluster, cluster.ptr, sizeof(hello.cluster));
	for (size_t i = 0; i < name.len; i++) {
		hello.name[i] = ((const char *)name.ptr)[i];
		if (!isgraph((unsigned char)hello.name[i]))
			return -EPROTO;
	}
	memcpy(hello.key, key.ptr, sizeof(hello.key));
	if (!is_its_key(ch, &hello))
		return -EPROTO;
	hello.bulk = kind == KIND_BULK;
	hello.feed = kind == KIND_FEED;
	if (hello.refusal == NET_REFUSED_MEMBER && hello.feed && !ch->self->feed)
		hello.refusal = NET_REFUSED_OBSERVES; /* see net_channel_greet() */
	ch->peer = hello;
	ch->greeted = true;
	return 0;
}

/* Who is to observe is refused as a member, with the kind of link that he may have.  Older
 * releases take no other code, and look at no kind behind a refusal. */
void
net_channel_greet(struct net_channel *ch, struct buf *out)
{
	const struct net_hello *self = ch->self;
	bool observes = self->refusal == NET_REFUSED_OBSERVES;
	struct slice name = slice_str(self->name), hello;
	struct buf b;

	buf_init(&b, LIMIT_FRAME);
	buf_u32(&b, 0);
	buf_u8(&b, 0);
	buf_u32(&b, HELLO_MAGIC);
	buf_u16(&b, SECURE_VERSION);
	buf_u8(&b, self->feed || observes ? KIND_FEED : self->bulk ? KIND_BULK : KIND_FRAMES);
	buf_raw(&b, self->cluster, sizeof(self->cluster));
	buf_u64(&b, self->id);
	buf_slice16(&b, name);
	buf_raw(&b, self->key, sizeof(self->key));
	buf_u8(&b, (uint8_t)(observes ? NET_REFUSED_MEMBER : self->refusal));
	buf_put_u32_at(&b, 0, (uint32_t)(b.len - NET_FRAME_HEADER));
	hello = buf_slice(&b);
	secure_seal(&ch->secure, out, &hello, 1);
	buf_fini(&b);
}

/* ---- frames ---- */

void
net_channel_seal(struct net_channel *ch, struct buf *out, uint8_t type,
    const struct slice *slices, size_t n)
{
	struct slice pieces[1 + NET_PIECES];
	uint8_t header[NET_FRAME_HEADER];
	uint32_t len = 0;

	assert(type != 0 && n <= NET_PIECES);
	for (size_t i = 0; i < n; i++) {
		assert(slices[i].len <= LIMIT_FRAME - len);
		len += (uint32_t)slices[i].len;
		pieces[1 + i] = slices[i];
	}
	len = htole32(len);
	memcpy(header, &len, sizeof(len));
	header[sizeof(len)] = type;
	pieces[0] = slice_of(header, sizeof(header));
	if (ch->secure.open) {
		secure_seal(&ch->secure, out, pieces, 1 + n);
		return;
	}
	for (size_t i = 0; i <= n; i++)
		buf_raw(out, pieces[i].ptr, pieces[i].len);
}

void
net_channel_seal_again(struct net_channel *ch, struct buf *out)
{
	struct buf plain = *out;
	struct slice all = buf_slice(&plain);

	buf_init(out, plain.max);
	secure_seal(&ch->secure, out, &all, 1);
	buf_fini(&plain);
}
