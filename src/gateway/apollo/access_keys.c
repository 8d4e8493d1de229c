/*
 * access_keys.c: verifies request signatures with the keys in APP/%secrets.
 */
#include "config.h"

#include <gnutls/crypto.h>
#include <sodium.h>
#include <stdlib.h>

#include "apollo/request.h"
#include "base/clock.h"
#include "base/text.h"
#include "copy/access.h"
#include "gate/identity.h"

#define SECRETS_FILE "/%secrets"
enum { SECRETS_MAX_BYTES = 4096, SHA1_BYTES = 20, MAX_SKEW_MS = 60000 };

/* The header is "Apollo APP:SIGNATURE".  The signed URL already names the application. */
static bool
parse_signature(struct slice header, uint8_t ret[SHA1_BYTES])
{
	const char *colon = header.len > 0 ? strrchr(header.ptr, ':') : NULL;
	size_t len;

	return colon != NULL && sodium_base642bin(ret, SHA1_BYTES, colon + 1, strlen(colon + 1),
	    NULL, &len, NULL, sodium_base64_VARIANT_ORIGINAL) == 0 && len == SHA1_BYTES;
}

/* Uses this host's clock: if cluster time were ahead, every gateway would refuse every client. */
static bool
is_recent(struct slice timestamp)
{
	uint64_t now_ms = clock_wall_ns() / NS_PER_MS, ms;
	char *end;

	if (timestamp.len == 0)
		return false;
	ms = strtoull(timestamp.ptr, &end, 10);
	return *end == '\0' && ms > now_ms - MAX_SKEW_MS && ms < now_ms + MAX_SKEW_MS;
}

static bool
is_signed_with(const struct http_call *call, struct slice key, const uint8_t *signature)
{
	struct slice timestamp = http_header(call, "timestamp");
	uint8_t expected[SHA1_BYTES];
	gnutls_hmac_hd_t mac;
	bool is_complete;

	if (gnutls_hmac_init(&mac, GNUTLS_MAC_SHA1, key.ptr, key.len) != 0)
		return false;
	is_complete = gnutls_hmac(mac, timestamp.ptr, timestamp.len) == 0 &&
	    gnutls_hmac(mac, "\n", 1) == 0 &&
	    gnutls_hmac(mac, call->target.ptr, call->target.len) == 0;
	gnutls_hmac_deinit(mac, expected);
	return is_complete && sodium_memcmp(expected, signature, SHA1_BYTES) == 0;
}

static bool
check_signature(struct http_call *call, struct slice secrets, const uint8_t *signature)
{
	char text[SECRETS_MAX_BYTES + 1], *rest = text;
	size_t len;

	if (text_decode(secrets, text, sizeof(text), &len) != 0)
		return apollo_fail(call, 401, "the application's %%secrets file must be text of at "
		    "most %d bytes, with one access key per line", SECRETS_MAX_BYTES);
	while (rest != NULL) {
		const char *key = strsep(&rest, "\n");

		key += strspn(key, " \t");
		len = strlen(key);
		while (len > 0 && (key[len - 1] == ' ' || key[len - 1] == '\t'))
			len--;
		if (len > 0 && *key != '#' && is_signed_with(call, slice_of(key, len), signature))
			return true;
	}
	return apollo_fail(call, 401, "the signature matches no line of the application's "
	    "%%secrets file; check the client's access key");
}

bool
apollo_admit(struct apollo_request *rq)
{
	const struct gate *gate = rq->apollo->gate;
	char path[GATE_NAME_BYTES + sizeof(SECRETS_FILE)];
	const struct copy_key *secrets;
	uint8_t signature[SHA1_BYTES];

	if (!gate_is_readable(gate))
		return apollo_fail_unavailable(rq->call);
	if (gate_asserts_identity(gate) && rq->user == NULL) /* govfsd has not answered in time */
		return apollo_fail_unavailable(rq->call);
	if (!apollo_check_readable(rq, rq->app.file, NULL))
		return false;
	memcpy(path + slice_copy(path, rq->app.file).len, SECRETS_FILE, sizeof(SECRETS_FILE));
	secrets = copy_find(gate->copy, slice_str(path));
	if (secrets == NULL)
		return gate->auth != CONF_AUTH_PASSWORD || apollo_fail(rq->call, 401,
		    "this gateway requires an access key; add one to apollo/%s", path);
	if (!copy_is_regular_file(secrets))
		return apollo_fail(rq->call, 401, "apollo/%s is not a regular file; replace it "
		    "with a file that has one access key per line", path);
	if (!parse_signature(http_header(rq->call, "authorization"), signature))
		return apollo_fail(rq->call, 401, "this application requires signed requests; give "
		    "the client an access key from apollo/%s", path);
	if (!is_recent(http_header(rq->call, "timestamp")))
		return apollo_fail(rq->call, 401, "RequestTimeTooSkewed: the Timestamp header must "
		    "be within %d s of the gateway's clock; check NTP", MAX_SKEW_MS / 1000);
	return check_signature(rq->call, secrets->value, signature);
}
