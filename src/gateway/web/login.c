/*
 * login.c: codes, which people copy, and tickets, which their browsers keep.
 *
 * A ticket is its person, and a MAC of that: so it is still good when the page's server has
 * been started again, as with each restart of govfsd.
 */
#include "config.h"

#include <ctype.h>
#include <fcntl.h>
#include <gnutls/crypto.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fullio.h"
#include "base/hex.h"
#include "web/web.h"

#define KEPT "web.key"
/* Five bits each, and none that looks like another. */
#define LETTERS "ABCDEFGHJKLMNPQRSTUVWXYZ23456789"
enum { N_LETTERS = 16, MAC_BYTES = 32 };

static uint8_t key[32];
static struct code {
	char letters[N_LETTERS];
	struct person person;
	uint64_t until_ns; /* 0: this place is free */
} codes[LIMIT_WEB_CODES];

/* Where it can't be kept, logins last until the next restart. */
bool
login_open(const char *dir)
{
	int fd = dir != NULL ? open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	bool has = fd >= 0 && full_load(fd, KEPT, key, sizeof(key)) == sizeof(key);

	if (!has && (has = gnutls_rnd(GNUTLS_RND_KEY, key, sizeof(key)) == 0) && fd >= 0)
		(void)full_replace(fd, KEPT, key, sizeof(key));
	if (fd >= 0)
		close(fd);
	return has;
}

void
login_forget(void)
{
	explicit_bzero(key, sizeof(key));
	explicit_bzero(codes, sizeof(codes));
}

/* Who asks for many loses his own first. */
static struct code *
place_for_code(uint32_t uid)
{
	struct code *oldest = codes, *his_oldest = NULL;
	uint64_t now = clock_now_ns();
	unsigned n_his = 0;

	for (struct code *c = codes; c < codes + LIMIT_WEB_CODES; c++) {
		if (c->until_ns < oldest->until_ns)
			oldest = c;
		if (c->until_ns <= now || c->person.uid != uid)
			continue;
		n_his++;
		if (his_oldest == NULL || c->until_ns < his_oldest->until_ns)
			his_oldest = c;
	}
	return n_his >= LIMIT_WEB_USER_CODES ? his_oldest : oldest;
}

void
login_code(const struct person *who, char ret[CODE_BYTES])
{
	struct code *c = place_for_code(who->uid);
	uint8_t chance[N_LETTERS];

	if (gnutls_rnd(GNUTLS_RND_KEY, chance, sizeof(chance)) != 0)
		_exit(gov_fail("cannot generate random numbers for login codes"));
	memcpy(&c->person, who, sizeof(*who));
	c->until_ns = clock_now_ns() + LIMIT_WEB_CODE_S * NS_PER_S;
	for (int i = 0; i < N_LETTERS; i++) {
		if (i > 0 && i % 4 == 0)
			*ret++ = '-';
		*ret++ = c->letters[i] = LETTERS[chance[i] % 32];
	}
	*ret = '\0';
}

static bool
sign_person(const struct person *who, uint8_t ret[MAC_BYTES])
{
	return gnutls_hmac_fast(GNUTLS_MAC_SHA256, key, sizeof(key), who, sizeof(*who), ret) == 0;
}

/* As people type it: in either case, with dashes, blanks or neither. */
static struct code *
find_code(const char *typed)
{
	char letters[N_LETTERS + 1] = "";
	uint64_t now = clock_now_ns();
	size_t n = 0;

	for (; *typed != '\0' && n <= N_LETTERS; typed++) {
		if (isalnum((unsigned char)*typed))
			letters[n++] = (char)toupper((unsigned char)*typed);
	}
	for (struct code *c = codes; n == N_LETTERS && c < codes + LIMIT_WEB_CODES; c++) {
		if (c->until_ns > now && gnutls_memcmp(c->letters, letters, N_LETTERS) == 0)
			return c;
	}
	return NULL;
}

bool
login_redeem(const char *typed, char ret[TICKET_BYTES])
{
	struct code *c = find_code(typed);
	uint8_t mac[MAC_BYTES];

	if (c == NULL)
		return false;
	c->until_ns = 0;
	c->person.until_s = clock_wall_ns() / NS_PER_S + LIMIT_WEB_LOGIN_S;
	if (!sign_person(&c->person, mac))
		return false;
	hex_print((const uint8_t *)&c->person, sizeof(c->person), ret);
	hex_print(mac, sizeof(mac), ret + 2 * sizeof(c->person));
	return true;
}

bool
login_check(const char *ticket, struct person *ret)
{
	uint8_t bytes[sizeof(*ret) + MAC_BYTES], mac[MAC_BYTES];

	if (hex_parse(ticket, bytes, sizeof(bytes)) != 0)
		return false;
	memcpy(ret, bytes, sizeof(*ret));
	return sign_person(ret, mac) && gnutls_memcmp(mac, bytes + sizeof(*ret), MAC_BYTES) == 0 &&
	    clock_wall_ns() / NS_PER_S < ret->until_s;
}
