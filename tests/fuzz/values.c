/*
 * values.c: fuzzes the parsers of single values in options, headers, attributes and names.
 *
 * Where a value has a printer, printing and parsing it again must give the same value.
 */
#include "config.h"

#include <sodium.h>
#include <strings.h>

#include "accounts/ticket.h"
#include "accounts/tokens.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/hex.h"
#include "base/posix_acl.h"
#include "base/size.h"
#include "base/traceparent.h"
#include "base/when.h"
#include "command/key_counters.h"
#include "invite/invite.h"
#include "keyspace/escape.h"
#include "net/key.h"
#include "tests/fake/engine_local.h"
#include "tests/fake/store_mem.h"
#include "tests/fuzz/input.h"
#include "tree/credentials.h"
#include "tree/tree.h"

#define NOW_NS (1800000000 * NS_PER_S)

static void
parse_numbers(struct slice input, const char *text)
{
	uint8_t bytes[4];
	uint64_t n;

	(void)duration_parse(input, DURATION_S, &n);
	(void)when_parse(text, NOW_NS, &n);
	(void)when_parse_ahead(text, NOW_NS, &n);
	assert(!when_parse_span(text, 3600, &n) || (n > 0 && n <= 3600));
	assert(!size_parse(text, &n) || n <= INT64_MAX);
	assert(!size_parse_count(text, &n) || n <= INT64_MAX);
	(void)hex_parse_u64(text, &n);
	(void)hex_parse(text, bytes, sizeof(bytes));
}

static void
parse_join_token(const char *text)
{
	struct invite first = {0}, second = {0};
	char printed[INVITE_TEXT_BYTES];

	if (invite_parse(text, &first) != 0)
		return;
	invite_print(&first, printed);
	assert(invite_parse(printed, &second) == 0 && strcmp(first.address, second.address) == 0);
	assert(memcmp(first.secret, second.secret, sizeof(first.secret)) == 0);
}

static void
parse_counters(struct slice input)
{
	struct key_counters first, second;
	char printed[KEY_COUNTERS_TEXT];

	if (!key_counters_parse(input, &first))
		return;
	key_counters_print(&first, printed);
	assert(key_counters_parse(slice_str(printed), &second));
	assert(first.version == second.version && first.n_made == second.n_made);
}

static void
parse_acl(struct slice acl)
{
	uint8_t copy[LIMIT_XATTR_VALUE];
	struct slice changed;

	if (acl.len > sizeof(copy) || !posix_acl_valid(acl))
		return;
	changed = posix_acl_chmod(acl, 0751, copy);
	assert(posix_acl_valid(changed) && posix_acl_mode(changed) == 0751);
	assert(posix_acl_valid(posix_acl_narrow(acl, acl, copy)));
	(void)posix_acl_safe_mode(acl, posix_acl_mode(acl));
}

static void
escape_name(struct slice name)
{
	char file[GATE_NAME_BYTES];
	struct slice label;
	const size_t len = gate_escape(name, file, &label);
	struct buf back;

	buf_init(&back, SIZE_MAX);
	if (len > 0) {
		assert(len <= LIMIT_NAME && memchr(file, '/', len) == NULL);
		assert(gate_unescape(slice_of(file, len), label, &back));
		assert(slice_eq(buf_slice(&back), name));
	}
	(void)gate_unescape(name, SLICE_EMPTY, &back);
	buf_fini(&back);
}

/* A host that can sign tickets, with the account "a". */
static struct engine *
open_issuer(struct host_key *ret_key)
{
	struct tree_member self = {.name = "self"};
	struct tree_meta meta = {0};
	struct store_txn *txn;
	struct engine *engine;
	struct store *store;

	assert(sodium_init() >= 0 && crypto_sign_keypair(ret_key->shown, ret_key->secret) == 0);
	memcpy(self.key, ret_key->shown, sizeof(self.key));
	assert(store_open_mem(&store) == 0);
	assert(engine_local_open(uv_default_loop(), store, 0, &engine) == 0);
	txn = store_begin(store, STORE_WRITE);
	(void)tree_meta_get(txn, &meta);
	meta.level = LEVEL_NEWEST;
	tree_meta_put(txn, &meta);
	tree_member_put(txn, engine_self(engine), &self);
	credential_put(txn, &(struct credential){.kind = CREDENTIAL_ACCOUNT,
	    .account = slice_str("a"), .password = slice_str("hash")});
	assert(store_commit(txn) == 0);
	return engine;
}

/* Only an issued ticket is valid.  The case of its hexadecimal digits does not matter. */
static void
check_ticket(struct engine *engine, struct slice text, const char *issued)
{
	const bool is_issued = text.len == strlen(issued) &&
	    strncasecmp(text.ptr, issued, text.len) == 0;
	struct password_ticket opened;
	struct slice account;

	if (ticket_verify(engine, text, &account) || password_ticket_open(engine, text, &opened))
		assert(is_issued);
}

/* The fuzzer cannot guess a signature, so the input also serves as a mask for valid tickets. */
static void
parse_tickets(struct slice input)
{
	static char issued[2][TICKET_TEXT];
	static struct engine *engine;

	if (engine == NULL) {
		const struct slice name = slice_str("a"), password = slice_str("password");
		struct host_key key;

		engine = open_issuer(&key);
		assert(ticket_issue(engine, &key, name, password, issued[0]));
		assert(password_ticket_issue(engine, name, password, issued[1]));
		assert(slice_begins(slice_str(issued[0]), "govs_"));
	}
	check_ticket(engine, input, "");
	for (size_t k = 0; k < 2 && input.len == 2; k++) {
		const uint8_t *mask = input.ptr; /* an offset, and the bits to flip there */
		const size_t len = strlen(issued[k]);
		char *changed = input_text(slice_str(issued[k]));

		changed[mask[0] % len] = (char)(changed[mask[0] % len] ^ mask[1]);
		check_ticket(engine, slice_of(changed, len), issued[k]);
		free(changed);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct slice input = slice_of(data, size);
	char *text = input_text(input), bytes[TRACEPARENT_LEN];
	const struct slice traceparent = traceparent_take(input, bytes);
	struct token_id token;

	assert(traceparent.len == 0 || traceparent_valid(traceparent));
	(void)token_parse(input, &token);
	parse_numbers(input, text);
	parse_join_token(text);
	parse_counters(input);
	parse_acl(input);
	escape_name(input);
	parse_tickets(input);
	free(text);
	return 0;
}
