/*
 * values.c: fuzzes the parsers of single values in options, headers, attributes and names.
 *
 * Where a value has a printer, printing and parsing it again must give the same value.
 */
#include "config.h"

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
#include "tests/fuzz/input.h"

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
	free(text);
	return 0;
}
