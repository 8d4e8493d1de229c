/*
 * history.c: see history.h.
 */
#include "config.h"

#include "hosts/history.h"

#include <assert.h>
#include <string.h>

#include "base/line.h"
#include "tree/schema.h"
#include "tree/tree.h"

static struct slice
key_of(struct key *k, uint64_t number)
{
	return schema_prefix(k, FAMILY_MEMBER_LOG, 1, number, 0);
}

static uint64_t
first_number(struct store_txn *txn)
{
	struct slice key, value;
	uint64_t number;
	struct key k;

	return store_seek(txn, key_of(&k, 0), true, &key, &value) &&
	    schema_parse(key, FAMILY_MEMBER_LOG, &number, NULL, NULL) ? number : 0;
}

/* Under number 0 is the newest one's. */
/* An operator's message follows the event, as in gov log. */
static struct slice
with_message(struct store_txn *txn, const struct stamp *stamp, const char *what,
    char text[HISTORY_WHAT])
{
	const struct slice event = slice_str(what), mark = slice_str(" # ");
	size_t len = event.len + mark.len;
	struct tree_meta meta;

	if (stamp->author.message.len == 0 || len >= HISTORY_WHAT - 1 || !tree_meta_get(txn, &meta))
		return event;
	if (meta.level < (stamp->session != 0 ? LEVEL_SESSION_MESSAGE : LEVEL_HOST_MESSAGE))
		return event;
	(void)slice_copy(text, event);
	(void)slice_copy(text + event.len, mark);
	len += line_clean(stamp->author.message, text + len, HISTORY_WHAT - 1 - len);
	return slice_of(text, len);
}

void
history_add(struct store_txn *txn, uint64_t now_ns, const struct stamp *stamp,
    const char *host, const char *what)
{
	uint8_t bytes[sizeof(struct history)];
	struct buf b = schema_value(bytes, sizeof(bytes));
	char text[HISTORY_WHAT];
	uint64_t number = 1;
	struct slice value;
	struct reader r;
	struct key k;

	if (store_get(txn, key_of(&k, 0), &value)) {
		reader_init(&r, value);
		number = reader_u64(&r) + 1;
	}
	buf_u64(&b, number);
	store_put(txn, key_of(&k, 0), buf_slice(&b));
	b = schema_value(bytes, sizeof(bytes));
	buf_u64(&b, now_ns);
	buf_u64(&b, stamp->host);
	buf_slice16(&b, slice_str(host));
	buf_slice16(&b, with_message(txn, stamp, what, text));
	assert(buf_error(&b) == 0);
	store_put(txn, key_of(&k, number), buf_slice(&b));
	if (number > LIMIT_HOSTS_HISTORY)
		store_del(txn, key_of(&k, first_number(txn)));
}

bool
history_next(struct store_txn *txn, uint64_t number, struct history *ret)
{
	struct slice key, value, host, what;
	struct reader r;
	struct key k;

	if (!store_seek(txn, key_of(&k, number), true, &key, &value) ||
	    !schema_parse(key, FAMILY_MEMBER_LOG, &ret->number, NULL, NULL))
		return false;
	reader_init(&r, value);
	ret->at_ns = reader_u64(&r);
	ret->by = reader_u64(&r);
	host = reader_slice16(&r, sizeof(ret->host) - 1);
	what = reader_slice16(&r, sizeof(ret->what) - 1);
	if (!reader_done(&r))
		return false;
	memcpy(ret->host, host.ptr, host.len);
	ret->host[host.len] = '\0';
	memcpy(ret->what, what.ptr, what.len);
	ret->what[what.len] = '\0';
	return true;
}
