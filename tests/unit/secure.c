/*
 * secure.c: what a link is protected from, and that it is the published protocol.
 */
#include "config.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>

#include "tests/random.h"
#include "tests/tap.h"
#include "base/hex.h"
#include "base/limits.h"
#include "net/channel.h"
#include "net/key.h"

/* ---- the test vector ---- */

/*
 * Noise_XXpsk3_25519_ChaChaPoly_BLAKE2b, of vectors/cacophony.txt in
 * github.com/haskell-cryptography/cacophony (public domain).
 */
#define PROLOGUE "4a6f686e2047616c74"
#define PSK "54686973206973206d7920417573747269616e20706572737065637469766521"

static const char *const init_keys[] = {
	"e61ef9919cde45dd5f82166404bd08e38bceb5dfdfded0a34c8df7ed542214d1",
	"893e28b9dc6ca8d611ab664754b8ceb7bac5117349a4439a6b0569da977c464a"};
static const char *const resp_keys[] = {
	"4a3acbfdb163dec651dfa3194dece676d437029c62a408b4c5ea9114246e4893",
	"bbdb4cdbd309f1a1f2e1456967fe288cadd6f712d65dc7b7793d5e63da6b375b"};

static const struct {
	const char *payload, *sent;
} messages[] = {
	{"4c756477696720766f6e204d69736573",
	    "ca35def5ae56cec33dc2036731ab14896bc4c75dbb07a61f879f8e3afa4c79440aa831d1e3bb"
	    "d16bd7ffda87e9f7b6eeca2510006499a573ac27af3392ed1b69"},
	{"4d757272617920526f746862617264",
	    "95ebc60d2b1fa672c1f46a8aa265ef51bfe38e7ccb39ec5be34069f14480884381a78489d56c"
	    "9e2ac962826f25684980b25244dbfd505b7d903a94d4f4fd84004a1c7fbe94d686bc4c1f6725"
	    "9364f6f2a41cb40bf5198b9b3975be2cdd49d3e065a554e12c477d82029fabc6555bc1"},
	{"462e20412e20486179656b",
	    "291dfeff6eff386e29adb0bdbd5a1ae9e09de4449c8695d109adcb63e80e489555792a3e9150"
	    "eff75d6d45571f824ed231173cb66e31e7da914241f86d0cbb678335ffe768a7445d2f5bc1"},
	{"4361726c204d656e676572",
	    "6579dd60eb5e6a8b29dd60004289f5d3c2f69fcdbf683a869f59a8"},
	{"4a65616e2d426170746973746520536179",
	    "24715fd39c3c7606e81b26e69e47b54d043d9d87c512f9417bae51ab48ebb17722"},
	{"457567656e2042f6686d20766f6e2042617765726b",
	    "e49194a013d873712318643acbf0e3851086326bb168c500a766439ff543a7a1e2deb3215c"},
};

static struct slice
from_hex(const char *text, uint8_t ret[256])
{
	size_t len = strlen(text) / 2;

	assert(len <= 256 && hex_parse(text, ret, len) == 0);
	return slice_of(ret, len);
}

static void
pair_of(const char *secret, struct noise_pair *ret)
{
	uint8_t bytes[256];

	memcpy(ret->secret, from_hex(secret, bytes).ptr, NOISE_KEY);
	crypto_scalarmult_base(ret->shown, ret->secret);
}

static void
test_vector(void)
{
	uint8_t psk[256], prologue[256], plain[256], want[256], got[256];
	struct noise_cipher out[2], in[2];
	struct noise_pair own[2];
	struct noise h[2];
	bool good = true;
	struct buf b;
	size_t len;

	from_hex(PSK, psk);
	pair_of(init_keys[0], &own[0]);
	pair_of(resp_keys[0], &own[1]);
	for (unsigned i = 0; i < 2; i++)
		noise_begin(&h[i], i == 0, &own[i], psk, from_hex(PROLOGUE, prologue));
	pair_of(init_keys[1], &h[0].once);
	pair_of(resp_keys[1], &h[1].once);
	buf_init(&b, 4096);
	for (unsigned i = 0; i < 3; i++) {
		struct slice text = from_hex(messages[i].payload, plain);

		buf_reset(&b);
		good = good && noise_write(&h[i % 2], text, &b) == 0 &&
		    slice_eq(buf_slice(&b), from_hex(messages[i].sent, want)) &&
		    noise_read(&h[1 - i % 2], buf_slice(&b), got, &len) == 0 &&
		    slice_eq(slice_of(got, len), text);
	}
	ok(good, "the handshake is that of the published vector, byte by byte");
	ok(memcmp(h[0].peer, own[1].shown, NOISE_KEY) == 0 &&
	    memcmp(h[1].peer, own[0].shown, NOISE_KEY) == 0,
	    "each has proven its key to the other");
	for (unsigned i = 0; i < 2; i++)
		noise_end(&h[i], &out[i], &in[i]);
	for (unsigned i = 3; i < 6; i++) {
		struct slice text = from_hex(messages[i].payload, plain);
		unsigned from = i % 2;

		noise_seal(&out[from], text.ptr, text.len, got);
		good = good && slice_eq(slice_of(got, text.len + NOISE_TAG),
		    from_hex(messages[i].sent, want)) &&
		    noise_open(&in[1 - from], got, text.len + NOISE_TAG, got) == 0 &&
		    slice_eq(slice_of(got, text.len), text);
	}
	ok(good, "and so is what is sent after it");
	buf_fini(&b);
}

/* ---- two hosts and a wire ---- */

struct end {
	struct host_key key;
	struct secure_self keys;
	struct net_hello hello;
	struct net_channel ch;
	struct buf wire;  /* sent, and not yet taken away */
	struct buf frames; /* payloads that came */
	int err;
};

static struct end a, b;
static char dir[] = "/tmp/secure.XXXXXX";

static void
end_make(struct end *e, uint64_t id, const char *name)
{
	char path[64];

	snprintf(path, sizeof(path), "%s/key", dir);
	(void)remove(path);
	if (host_key_make(dir, &e->key) != 0)
		bail_out("%s: no key", path);
	e->hello = (struct net_hello){.id = id, .cluster = "cluster"};
	snprintf(e->hello.name, sizeof(e->hello.name), "%s", name);
	memcpy(e->hello.key, e->key.shown, NOISE_KEY);
	memcpy(e->keys.cluster, e->hello.cluster, sizeof(e->keys.cluster));
	e->keys.pair = e->key.pair;
	buf_init(&e->wire, 1 << 26);
	buf_init(&e->frames, 1 << 26);
}

static void
end_open(struct end *e)
{
	net_channel_fini(&e->ch);
	net_channel_init(&e->ch, &e->hello, &e->keys);
	buf_reset(&e->wire);
	buf_reset(&e->frames);
	e->err = 0;
}

static void
take_reply(struct end *e)
{
	struct slice s = buf_slice(&e->ch.reply);

	buf_raw(&e->wire, s.ptr, s.len);
	buf_reset(&e->ch.reply);
}

/* Bytes come to e, some at a time. */
static void
feed(struct end *e, struct slice s, size_t step)
{
	struct net_frame frame;
	const uint8_t *p = s.ptr;

	while (s.len > 0 && e->err == 0) {
		uint8_t *to;
		size_t room, n = s.len < step ? s.len : step;
		int got;

		if (net_channel_space(&e->ch, &to, &room) != 0)
			bail_out("no memory");
		n = n < room ? n : room;
		memcpy(to, p, n);
		net_channel_filled(&e->ch, n);
		p += n;
		s.len -= n;
		while ((got = net_channel_next(&e->ch, &frame)) == 1) {
			if (frame.type != 0)
				buf_raw(&e->frames, frame.payload.ptr,
				    frame.payload.len);
			else if (!e->ch.secure.dials)
				net_channel_greet(&e->ch, &e->ch.reply);
		}
		e->err = got;
		take_reply(e);
	}
}

static void
carry(struct end *from, struct end *to, size_t step)
{
	struct buf wire = from->wire;

	buf_init(&from->wire, 1 << 26);
	feed(to, buf_slice(&wire), step);
	buf_fini(&wire);
}

/* a dials b: hellos both ways. */
static void
meet(size_t step)
{
	end_open(&a);
	end_open(&b);
	net_channel_dial(&a.ch, NULL);
	take_reply(&a);
	for (unsigned i = 0; i < 3; i++) {
		carry(&a, &b, step);
		carry(&b, &a, step);
	}
}

static void
send_frame(struct end *e, const void *bytes, size_t len)
{
	struct slice s = slice_of(bytes, len);

	net_channel_seal(&e->ch, &e->wire, 1, &s, 1);
}

static bool
both_greeted(void)
{
	return a.ch.greeted && b.ch.greeted && a.err == 0 && b.err == 0;
}

static void
test_link(void)
{
	static uint8_t bytes[LIMIT_FRAME];
	static const size_t lens[] = {0, 1, 300, SECURE_RECORD - 5, SECURE_RECORD - 4,
		200000, LIMIT_FRAME};
	bool good = true;
	size_t sum;

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (uint8_t)(i * 31 >> 3);
	for (size_t step = 1; step < 300000; step *= 7) {
		meet(step);
		good = good && both_greeted();
		sum = 0;
		for (size_t i = 0; i < sizeof(lens) / sizeof(lens[0]) && step > 5; i++) {
			send_frame(&a, bytes, lens[i]);
			sum += lens[i];
		}
		carry(&a, &b, step);
		good = good && b.err == 0 && b.frames.len == sum;
	}
	ok(good, "frames of all sizes come through, in pieces of any size");
	ok(memcmp(b.frames.ptr + sum - LIMIT_FRAME, bytes, LIMIT_FRAME) == 0,
	    "as they were");
	is_str(a.ch.peer.name, "b", "each knows the other's name");
	ok(memcmp(a.ch.peer.key, b.key.shown, NOISE_KEY) == 0 &&
	    memcmp(b.ch.peer.key, a.key.shown, NOISE_KEY) == 0, "and key");

	meet(1000);
	for (unsigned i = 0; i < LIMIT_SEALED + 10 && good; i++) {
		send_frame(&a, "again", 5);
		if (i % 1000 == 0)
			carry(&a, &b, 100000);
	}
	carry(&a, &b, 100000);
	ok(b.err == 0 && b.frames.len == 5 * (LIMIT_SEALED + 10),
	    "a new key is used after %u records", LIMIT_SEALED);
}

/* What somebody on the way can do. */
static void
test_wire(void)
{
	struct buf kept;
	bool good = true;
	size_t all;

	buf_init(&kept, 1 << 20);
	end_open(&a);
	end_open(&b);
	net_channel_dial(&a.ch, NULL);
	take_reply(&a);
	buf_raw(&kept, a.wire.ptr, a.wire.len);
	carry(&a, &b, 1000);
	carry(&b, &a, 1000);
	buf_raw(&kept, a.wire.ptr, a.wire.len);
	end_open(&b);
	feed(&b, buf_slice(&kept), 1000);
	ok(b.err == -EBADMSG && !b.ch.greeted,
	    "replay: what was recorded opens no second link");

	meet(1000);
	send_frame(&a, "once", 4);
	buf_reset(&kept);
	buf_raw(&kept, a.wire.ptr, a.wire.len);
	carry(&a, &b, 1000);
	feed(&b, buf_slice(&kept), 1000);
	ok(b.err == -EBADMSG && b.frames.len == 4, "nor does a frame come twice");

	end_open(&a);
	net_channel_dial(&a.ch, NULL);
	take_reply(&a);
	carry(&a, &a, 1000);
	ok(a.err == -EBADMSG, "reflection: a host doesn't talk to itself");
	b.keys.pair = a.keys.pair;
	meet(1000);
	ok(a.err == -EACCES && !b.ch.greeted, "nor to one that has its key");
	b.keys.pair = b.key.pair;

	meet(1000);
	send_frame(&a, "all or nothing", 14);
	all = a.wire.len;
	for (size_t len = 0; len < all; len++) {
		meet(1000);
		send_frame(&a, "all or nothing", 14);
		feed(&b, slice_of(a.wire.ptr, len), 1000);
		good = good && b.err == 0 && b.frames.len == 0;
	}
	ok(good, "cut short: a frame that isn't all there is none");
	buf_fini(&kept);
}

/* Who isn't who he says he is. */
static void
test_strangers(void)
{

	b.keys.cluster[0] ^= 1;
	meet(1000);
	ok(a.err == -EXDEV && b.err == -EXDEV, "both see that the other's cluster is "
	    "another one");
	b.keys.cluster[0] ^= 1;

	b.keys.psk[0] ^= 1;
	meet(1000);
	ok(b.err == -EBADMSG && !a.ch.greeted, "who lacks the shared secret stays out");
	b.keys.psk[0] ^= 1;

	end_open(&a);
	end_open(&b);
	net_channel_dial(&a.ch, a.key.pair.shown);
	take_reply(&a);
	carry(&a, &b, 1000);
	carry(&b, &a, 1000);
	ok(a.err == -EACCES && a.wire.len == 0, "a dialler doesn't say who it is to "
	    "another key than the one dialled");

	memcpy(a.hello.key, b.key.shown, NOISE_KEY);
	meet(1000);
	ok(b.err == -EPROTO && !b.ch.greeted, "nobody can say another host's key");
	memcpy(a.hello.key, a.key.shown, NOISE_KEY);

	/* Downgrade: the first bytes are changed on their way. */
	end_open(&a);
	end_open(&b);
	net_channel_dial(&a.ch, NULL);
	take_reply(&a);
	a.wire.ptr[4]--;
	carry(&a, &b, 1000);
	ok(b.err == -EPROTO, "downgrade: another version is refused");
}

static void
test_mutated(uint64_t seed)
{
	struct random rng;
	unsigned n_taken = 0;

	random_init(&rng, seed);
	for (unsigned round = 0; round < 2000; round++) {
		size_t at, left;

		end_open(&a);
		end_open(&b);
		net_channel_dial(&a.ch, NULL);
		take_reply(&a);
		for (unsigned i = random_u64(&rng) % 4; i > 0; i--) {
			carry(&a, &b, 1 + random_u64(&rng) % 200);
			carry(&b, &a, 1 + random_u64(&rng) % 200);
		}
		send_frame(&a, "frame", 5);
		at = random_u64(&rng) % a.wire.len;
		a.wire.ptr[at] ^= (uint8_t)(1 << random_u64(&rng) % 8);
		left = a.wire.len - at;
		carry(&a, &b, 1 + random_u64(&rng) % 200);
		n_taken += left > 0 && b.frames.len > 0;
	}
	is_int(n_taken, 0, "of 2000 changed streams no frame is taken");
}

static void
test_key(void)
{
	struct host_key made, got;
	char path[64];
	FILE *f;

	snprintf(path, sizeof(path), "%s/key", dir);
	(void)remove(path);
	is_int(host_key_load(dir, &got), -ENOENT, "there is no key yet");
	ok(host_key_make(dir, &made) == 0 && host_key_load(dir, &got) == 0 &&
	    memcmp(&made, &got, sizeof(got)) == 0, "one is made, and read");
	is_int(host_key_make(dir, &got), -EEXIST, "it is made once");
	f = fopen(path, "r+");
	if (f == NULL || fseek(f, 12, SEEK_SET) != 0)
		bail_out("%s: %s", path, strerror(errno));
	fputc(fgetc(f) == 'a' ? 'b' : 'a', f);
	(void)fseek(f, 20, SEEK_SET);
	fputs("0000", f);
	fclose(f);
	is_int(host_key_load(dir, &got), -EUCLEAN, "a damaged one is seen");
	(void)remove(path);
}

int
main(int argc, char **argv)
{
	uint64_t seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;

	if (mkdtemp(dir) == NULL || sodium_init() < 0)
		bail_out("%s: %s", dir, strerror(errno));
	end_make(&a, 1, "a");
	end_make(&b, 2, "b");
	test_vector();
	test_link();
	test_wire();
	test_strangers();
	test_mutated(seed);
	test_key();
	net_channel_fini(&a.ch);
	net_channel_fini(&b.ch);
	(void)remove(dir);
	return done_testing();
}
