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

#include <sodium.h>
#include <stdio.h>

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

void
sign_request(const struct signing *s, char ret[SIGNATURE_BYTES])
{
	const struct credentials *who = s->who;
	const char *host = strstr(s->url, "://") + 3, *path = host + strcspn(host, "/");
	const char *query = path + strcspn(path, "?");
	bool token = who->token[0] != '\0';
	const char *names = token ? "host;x-amz-content-sha256;x-amz-date;x-amz-security-token" :
	    "host;x-amz-content-sha256;x-amz-date";
	char text[6 * LIMIT_PATH], scope[128], hex[2 * SUM_LEN + 1], day[9];
	uint8_t sum[SUM_LEN], key[SUM_LEN];

	snprintf(text, sizeof(text), "%s\n%.*s\n%s\nhost:%.*s\nx-amz-content-sha256:%s\n"
	    "x-amz-date:%s\n%s%s%s\n%s\n%s", s->method, (int)(query - path), path,
	    query + (*query == '?'), (int)(path - host), host, s->body_sum, s->when,
	    token ? "x-amz-security-token:" : "", who->token, token ? "\n" : "", names,
	    s->body_sum);
	crypto_hash_sha256(sum, (const uint8_t *)text, strlen(text));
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
	snprintf(ret, SIGNATURE_BYTES, "AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, "
	    "Signature=%s", who->id, scope, names, hex);
}
