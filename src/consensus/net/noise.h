/*
 * noise.h: two hosts prove who they are, and agree on keys that nobody else has.
 *
 * Noise_XXpsk3_25519_ChaChaPoly_BLAKE2b of the Noise protocol framework, revision 34
 * (noiseprotocol.org), as a step over bytes: no socket, no clock.  Three messages, the
 * dialler's first:
 *
 *   1  e		    a key that is made for this link alone
 *   2  e, ee, s, es	    the same; who answers proves his own key
 *   3  s, se, psk	    who dials proves his, and that he knows the shared secret
 *
 * tests/unit/secure.c has the published test vectors.
 */
#ifndef NET_NOISE_H
#define NET_NOISE_H

#include "base/buf.h"

enum { NOISE_KEY = 32, NOISE_TAG = 16, NOISE_HASH = 64 };

/* One direction of a link that is open. */
struct noise_cipher {
	uint8_t key[NOISE_KEY];
	uint64_t n; /* messages so far: the nonce */
};

struct noise_pair {
	uint8_t secret[NOISE_KEY], shown[NOISE_KEY];
};

struct noise {
	bool dials;
	unsigned n_messages; /* so far, of three */
	const struct noise_pair *own; /* borrowed */
	const uint8_t *psk;	      /* NOISE_KEY bytes, borrowed */
	struct noise_pair once;	      /* for this link */
	uint8_t peer_once[NOISE_KEY];
	uint8_t peer[NOISE_KEY]; /* proven when the message that has it was read */
	uint8_t hash[NOISE_HASH]; /* of all that was said */
	uint8_t chain[NOISE_HASH];
	struct noise_cipher cipher; /* of the handshake */
	bool keyed;
};

/* Both sides give the same prologue and psk, or it ends with -EBADMSG. */
void noise_begin(struct noise *, bool dials, const struct noise_pair *own,
    const uint8_t psk[NOISE_KEY], struct slice prologue);
/* Appends the next message, which is ours. */
int noise_write(struct noise *, struct slice payload, struct buf *out);
/* Takes the next one, which is the peer's; the payload is at most as long. */
int noise_read(struct noise *, struct slice message, uint8_t *payload,
    size_t *ret_len);
/* After the third: keys for both directions.  Nothing of the handshake is left. */
void noise_end(struct noise *, struct noise_cipher *out, struct noise_cipher *in);

/* len bytes and NOISE_TAG more; `to` may be `from`. */
void noise_seal(struct noise_cipher *, const uint8_t *from, size_t len, uint8_t *to);
/* The same of the next len bytes of several pieces; then `from` is behind them. */
struct noise_pieces {
	const struct slice *next;
	size_t used; /* of that one */
};
void noise_seal_pieces(struct noise_cipher *, struct noise_pieces *from, size_t len,
    uint8_t *to);
/* len counts the tag.  -EBADMSG: not what was sent, or not the next one. */
int noise_open(struct noise_cipher *, const uint8_t *from, size_t len, uint8_t *to);
/* Whoever learns a key learns nothing that was sealed before. */
void noise_rekey(struct noise_cipher *);

#endif
