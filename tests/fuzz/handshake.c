/*
 * handshake.c: fuzzes the encrypted handshake between hosts, and the hello that follows it.
 *
 * Random bytes would never pass the cryptography, so two real channels talk, and the input damages
 * one message.  Input: options, the message's number, the length to keep, and bytes to XOR into it.
 * With OWN_HELLO, the dialing host's hello is damaged instead, before its encryption.
 */
#include "config.h"

#include <sys/param.h>

#include <assert.h>
#include <sodium.h>

#include "base/reader.h"
#include "net/channel.h"
#include "net/key.h"

enum { INVITED = 1, EXPECTS_KEY = 2, TRUNCATES = 4, OWN_HELLO = 8 };
enum { N_MESSAGES = 3, INVITATION = 5 };

struct end {
	struct net_hello hello;
	struct secure_self keys;
	struct net_channel channel;
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool
find_invitation(void *ctx, uint64_t id, uint8_t ret_psk[NOISE_KEY])
{
	memset(ret_psk, 0, NOISE_KEY);
	return id == INVITATION;
}

static void
end_init(struct end *e, uint8_t id)
{
	uint8_t seed[NOISE_KEY] = {id}, secret[crypto_sign_SECRETKEYBYTES];

	if (e->hello.id == 0) {
		*e = (struct end){.hello = {.id = id, .name = "h"}};
		e->keys.invited = find_invitation;
		assert(sodium_init() >= 0);
		assert(crypto_sign_seed_keypair(e->hello.key, secret, seed) == 0);
		assert(crypto_sign_ed25519_sk_to_curve25519(e->keys.pair.secret, secret) == 0);
		assert(host_key_for_link(e->hello.key, e->keys.pair.shown) == 0);
	}
	net_channel_init(&e->channel, &e->hello, &e->keys);
}

static void
deliver(struct buf *message, struct net_channel *to)
{
	struct net_frame frame;
	uint8_t *space;
	size_t len;

	for (size_t at = 0; at < message->len && !to->dead; at += len) {
		assert(net_channel_space(to, &space, &len) == 0);
		len = MIN(len, message->len - at);
		memcpy(space, message->ptr + at, len);
		net_channel_filled(to, len);
		while (net_channel_next(to, &frame) > 0)
			continue;
	}
	buf_reset(message);
}

/* True: the message has changed. */
static bool
damage(struct buf *message, size_t max_len, struct slice mask)
{
	const uint8_t *bytes = mask.ptr;
	bool differs = message->len > max_len;

	message->len = MIN(message->len, max_len);
	for (size_t i = 0; i < MIN(mask.len, message->len); i++) {
		message->ptr[i] ^= bytes[i];
		differs |= bytes[i] != 0;
	}
	return differs;
}

/* The hello is the record after the last message of the handshake. */
static void
damage_hello(struct net_channel *ch, size_t max_len, struct slice mask)
{
	uint8_t plain[256];
	struct slice record;
	struct reader r;
	struct buf hello;

	reader_init(&r, buf_slice(&ch->reply));
	ch->reply.len = SECURE_HEADER + reader_slice16(&r, UINT16_MAX).len;
	record = reader_slice16(&r, sizeof(plain));
	ch->secure.out.n = 0;
	assert(noise_open(&ch->secure.out, record.ptr, record.len, plain) == 0);
	buf_init(&hello, sizeof(plain));
	buf_raw(&hello, plain, record.len - NOISE_TAG);
	(void)damage(&hello, max_len, mask);
	record = buf_slice(&hello);
	ch->secure.out.n = 0;
	secure_seal(&ch->secure, &ch->reply, &record, 1);
	buf_fini(&hello);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct end ends[2];
	struct net_channel *client = &ends[0].channel, *server = &ends[1].channel;
	bool is_damaged = false;
	struct slice rest;
	unsigned options;
	size_t max_len;

	if (size < 3)
		return 0;
	options = data[0];
	max_len = options & TRUNCATES ? data[2] : SIZE_MAX;
	rest = slice_of(data + 3, size - 3);
	end_init(&ends[0], 1);
	end_init(&ends[1], 2);
	client->invite = options & INVITED ? INVITATION : 0;
	net_channel_dial(client, options & EXPECTS_KEY ? ends[1].keys.pair.shown : NULL);
	for (unsigned i = 0; i < N_MESSAGES; i++) {
		struct buf *message = &ends[i % 2].channel.reply;

		if ((options & OWN_HELLO) == 0 && i == data[1] % N_MESSAGES)
			is_damaged = damage(message, max_len, rest);
		else if ((options & OWN_HELLO) != 0 && i == N_MESSAGES - 1)
			damage_hello(client, max_len, rest);
		deliver(message, &ends[1 - i % 2].channel);
	}
	if ((options & OWN_HELLO) == 0)
		assert(server->greeted == !is_damaged);
	if (server->greeted)
		assert(memcmp(server->secure.peer, ends[0].keys.pair.shown, NOISE_KEY) == 0);
	net_channel_fini(client);
	net_channel_fini(server);
	return 0;
}
