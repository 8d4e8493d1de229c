/*
 * fetches.c: the `fetches' operation, which lists the gateway clients of a file.
 */
#include "config.h"

#include <errno.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/limits_fetches.h"
#include "operations/files/read.h"
#include "tree/fetches.h"
#include "tree/keys.h"

/* The revision that gateways report for the file, which ignores chmod and the like. */
static uint64_t
served_revision(struct store_txn *txn, struct slice path)
{
	struct tree_key key = {.dir = TREE_ROOT};

	while (path.len > 0) {
		if (!tree_key_get(txn, key.dir, path_next(&path), &key))
			return 0;
	}
	return key.facts.modified;
}

static json_t *
describe_fetch(struct store_txn *txn, const struct tree_fetch *f, bool is_current)
{
	static const char *const fields[] = {"client", "app", "label"};
	json_t *row = json_pack("{sssb}", "protocol", f->space->program, "current", is_current);
	struct tree_member host;
	struct reader r;

	reader_init(&r, f->client);
	for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
		json_object_set_new(row, fields[i],
		    json_of_text(reader_slice16(&r, LIMIT_FETCH_FIELD)));
	json_set_text(row, "host", tree_member_get(txn, f->host, &host) ? host.name : "");
	json_set_number(row, "rev", f->rev);
	json_set_number(row, "time_s", f->first_ns / NS_PER_S);
	json_set_number(row, "seen_s", f->last_ns / NS_PER_S);
	return row;
}

/* Lists either the current or the outdated clients.  Returns their number, even if not all fit. */
static uint64_t
list_fetches(struct query *q, struct slice path, uint64_t rev, bool current)
{
	struct tree_fetch f = {.space = space_of_path(path)};
	json_t *rows = json_object_get(q->reply, "fetches");
	uint64_t n = 0;

	if (f.space == NULL)
		return 0;
	f.path = space_key_path(f.space, path);
	while (tree_fetch_next(q->txn, q->now_ns, &f)) {
		if ((f.rev == rev) != current)
			continue;
		n++;
		if (json_array_size(rows) < LIMIT_FETCH_ROWS)
			json_array_append_new(rows, describe_fetch(q->txn, &f, current));
	}
	return n;
}

int
query_fetches(struct query *q, struct slice *ret_bytes)
{
	struct read_cursor c = {0};
	int err = read_begin(&c, q);
	uint64_t rev, outdated;

	if (err != 0)
		return err;
	if (c.at != 0)
		return ctl_refuse(q->reply, -EINVAL, "fetches have no history; omit at");
	if (!read_allowed(&c))
		return -EACCES;
	rev = served_revision(q->txn, read_path(&c));
	json_object_set_new(q->reply, "fetches", json_array());
	outdated = list_fetches(q, read_path(&c), rev, false);
	json_set_number(q->reply, "total", outdated + list_fetches(q, read_path(&c), rev, true));
	json_set_number(q->reply, "outdated", outdated);
	json_set_number(q->reply, "rev", rev);
	return 0;
}
