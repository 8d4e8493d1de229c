/*
 * key.c: see key.h.
 */
#include "config.h"

#include "net/key.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/fullio.h"
#include "base/hex.h"

/* The seed, and the public half, which shows that the seed is whole. */
#define TEXT "secret = %s\npublic = %s\n"
enum { HEX = 2 * NOISE_KEY, TEXT_BYTES = 2 * HEX + 32 };

static int from_seed(const uint8_t seed[NOISE_KEY], struct host_key *ret);

int
host_key_load(const char *state_dir, struct host_key *ret)
{
	char path[4096], text[TEXT_BYTES + 1] = "", secret[HEX + 1], shown[HEX + 1];
	uint8_t seed[NOISE_KEY], there[NOISE_KEY];
	ssize_t n;
	int err;

	snprintf(path, sizeof(path), "%s/key", state_dir);
	n = full_load(AT_FDCWD, path, text, TEXT_BYTES);
	if (n < 0)
		return (int)n;
	err = sscanf(text, " secret = %64s public = %64s", secret, shown) != 2 ||
	    hex_parse(secret, seed, sizeof(seed)) != 0 ||
	    hex_parse(shown, there, sizeof(there)) != 0 || from_seed(seed, ret) != 0 ||
	    memcmp(ret->shown, there, sizeof(there)) != 0 ? -EUCLEAN : 0;
	sodium_memzero(text, sizeof(text));
	sodium_memzero(secret, sizeof(secret));
	sodium_memzero(seed, sizeof(seed));
	return err;
}

int
host_key_make(const char *state_dir, struct host_key *ret)
{
	char text[TEXT_BYTES], secret[HEX + 1], shown[HEX + 1];
	uint8_t seed[NOISE_KEY];
	int dir_fd, err;

	randombytes_buf(seed, sizeof(seed));
	err = from_seed(seed, ret);
	if (err != 0)
		return err;
	dir_fd = open(state_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir_fd < 0)
		return -errno;
	hex_print(seed, sizeof(seed), secret);
	hex_print(ret->shown, sizeof(ret->shown), shown);
	snprintf(text, sizeof(text), TEXT, secret, shown);
	err = full_create(dir_fd, "key", text, strlen(text));
	(void)close(dir_fd);
	sodium_memzero(text, sizeof(text));
	sodium_memzero(secret, sizeof(secret));
	sodium_memzero(seed, sizeof(seed));
	return err;
}

int
host_key_for_link(const uint8_t shown[NOISE_KEY], uint8_t ret[NOISE_KEY])
{
	return crypto_sign_ed25519_pk_to_curve25519(ret, shown) == 0 ? 0 : -EINVAL;
}

static int
from_seed(const uint8_t seed[NOISE_KEY], struct host_key *ret)
{
	if (sodium_init() < 0)
		return -EIO;
	(void)crypto_sign_seed_keypair(ret->shown, ret->secret, seed);
	(void)crypto_sign_ed25519_sk_to_curve25519(ret->pair.secret, ret->secret);
	return host_key_for_link(ret->shown, ret->pair.shown);
}
