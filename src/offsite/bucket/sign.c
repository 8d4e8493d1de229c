/*
 * sign.c: Signature Version 4, of a URL that is canonical already.
 *
 * libcurl could do it.  But Debian 12's sends the time twice when it is told the store's
 * (https://github.com/curl/curl/issues/11738), and Debian 13's signs %2B in a query as a space
 * (https://github.com/curl/curl/issues/20543): that is in what stores give for an upload in
 * parts, and for the next page of a list.
 */
#include "config.h"

#include "bucket/bucket_internal.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/hex.h"

enum { SUM_LEN = crypto_hash_sha256_BYTES };

static void
derive_key(uint8_t ret[SUM_LEN], const void *key, size_t key_len, const char *text)
{
	crypto_auth_hmacsha256_state state;

	crypto_auth_hmacsha256_init(&state, key, key_len);
	crypto_auth_hmacsha256_update(&state, (const uint8_t *)text, strlen(text));
	crypto_auth_hmacsha256_final(&state, ret);
}

/* By name alone: a name sorts before the longer names that begin with it. */
static int
header_cmp(const void *x, const void *y)
{
	const char *a = *(const char *const *)x, *b = *(const char *const *)y;
	size_t a_len = strcspn(a, ":"), b_len = strcspn(b, ":");
	int order = memcmp(a, b, a_len < b_len ? a_len : b_len);

	return order != 0 ? order : (int)a_len - (int)b_len;
}

static void
append_part(struct buf *b, struct slice part, char end)
{
	buf_raw(b, part.ptr, part.len);
	buf_u8(b, (uint8_t)end);
}

static void
hash_canonical_request(const struct signing *s, struct buf *names, uint8_t ret[SUM_LEN])
{
	const char *host = strstr(s->url, "://") + 3, *path = host + strcspn(host, "/");
	const char *query = path + strcspn(path, "?"), *sorted[SIGNED_HEADERS];
	struct buf text;
	size_t n = 0;

	for (; s->headers[n] != NULL; n++) {
		assert(n < SIGNED_HEADERS);
		sorted[n] = s->headers[n];
	}
	qsort(sorted, n, sizeof(*sorted), header_cmp);
	buf_init(&text, SIZE_MAX);
	append_part(&text, slice_str(s->method), '\n');
	append_part(&text, slice_of(path, (size_t)(query - path)), '\n');
	append_part(&text, slice_str(query + (*query == '?')), '\n');
	for (size_t i = 0; i < n; i++) {
		size_t len = strcspn(sorted[i], ":");

		append_part(&text, slice_of(sorted[i], len), ':');
		append_part(&text, slice_str(sorted[i] + len + strlen(": ")), '\n');
		buf_printf(names, "%s%.*s", i > 0 ? ";" : "", (int)len, sorted[i]);
	}
	buf_u8(&text, '\n');
	append_part(&text, buf_slice(names), '\n');
	buf_printf(&text, "%s", s->body_sum);
	crypto_hash_sha256(ret, text.ptr, text.len);
	buf_fini(&text);
}

void
sign_request(const struct signing *s, char ret[SIGNATURE_BYTES])
{
	const struct credentials *who = s->who;
	char text[512], scope[128], hex[2 * SUM_LEN + 1], day[9];
	uint8_t sum[SUM_LEN], key[SUM_LEN];
	struct buf names;

	buf_init(&names, SIGNATURE_BYTES);
	hash_canonical_request(s, &names, sum);
	hex_print(sum, sizeof(sum), hex);
	snprintf(day, sizeof(day), "%.8s", s->when);
	snprintf(scope, sizeof(scope), "%s/%s/s3/aws4_request", day, s->region);

	snprintf(text, sizeof(text), "AWS4%s", who->secret);
	derive_key(key, text, strlen(text), day);
	derive_key(key, key, sizeof(key), s->region);
	derive_key(key, key, sizeof(key), "s3");
	derive_key(key, key, sizeof(key), "aws4_request");
	snprintf(text, sizeof(text), "AWS4-HMAC-SHA256\n%s\n%s\n%s", s->when, scope, hex);
	derive_key(sum, key, sizeof(key), text);
	hex_print(sum, sizeof(sum), hex);
	snprintf(ret, SIGNATURE_BYTES, "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%.*s, "
	    "Signature=%s", who->id, scope, (int)names.len, (const char *)names.ptr, hex);
	buf_fini(&names);
}
