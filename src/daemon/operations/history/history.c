/*
 * history.c: who has changed what, in pages.
 *
 * A page is as long as was asked for, or what is found within a few milliseconds: then
 * others have their turn (query.c).
 */
#include "config.h"

#include <errno.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/hex.h"
#include "operations/history/history.h"
#include "operations/history/tell.h"
#include "past/evicted.h"
#include "past/follow.h"
#include "past/past.h"
#include "past/record.h"
#include "tree/tree.h"

struct log_query {
	const struct principal *sight;
	struct store_txn *txn;
	struct follow at;
	uint64_t since_ns;
	const char *host, *user; /* NULL: all */
	json_int_t uid;		 /* that user's here; -1: none has that name */
	unsigned n_names;	 /* of each change, at most */
	bool all;		 /* also what was there for a moment */
	bool by_entry;		 /* only the entry at.name of the directory at.node */
};

/* ---- where the last page has ended ---- */

enum { CURSOR_MAX = 4 * 8 + 2 + LIMIT_NAME };

static json_t *
encode_cursor(const struct follow *f)
{
	uint8_t bytes[CURSOR_MAX];
	struct buf b = {.ptr = bytes, .cap = sizeof(bytes), .max = sizeof(bytes)};
	char hex[2 * CURSOR_MAX + 1];

	buf_u64(&b, f->node);
	buf_u64(&b, f->dir);
	buf_u64(&b, f->since);
	buf_u64(&b, f->before);
	buf_slice16(&b, slice_of(f->name, f->name_len));
	hex_print(b.ptr, b.len, hex);
	return json_string(hex);
}

static bool
cursor_parse(const char *hex, struct follow *ret)
{
	uint8_t bytes[CURSOR_MAX];
	size_t len = strlen(hex) / 2;
	struct reader r;
	struct slice name;

	if (len > sizeof(bytes) || hex_parse(hex, bytes, len) != 0)
		return false;
	reader_init(&r, slice_of(bytes, len));
	ret->node = reader_u64(&r);
	ret->dir = reader_u64(&r);
	ret->since = reader_u64(&r);
	ret->before = reader_u64(&r);
	name = reader_slice16(&r, LIMIT_NAME);
	ret->name_len = name.len;
	memcpy(ret->name, name.ptr, name.len);
	return reader_done(&r);
}

/* ---- one change ---- */

struct touched {
	uint64_t dir;
	struct slice name;
};

static void
add_touched(struct touched *list, unsigned *n, uint64_t dir, struct slice name)
{
	for (unsigned i = 0; i < *n; i++) {
		if (list[i].dir == dir && slice_eq(list[i].name, name))
			return;
	}
	if (dir != 0 && name.len > 0)
		list[(*n)++] = (struct touched){dir, name};
}

/* Is it what the log was asked of, or below that? */
static bool
concerns_path(const struct log_query *a, uint64_t rev, const struct touched *t)
{
	struct tree_name entry;
	bool is = a->at.dir == 0;

	for (int i = 0; i < 2 && !is; i++) {
		past_look(a->txn, rev - i);
		is = tree_is_ancestor(a->txn, a->at.node, t->dir) ||
		    (tree_name_get(a->txn, t->dir, t->name, &entry) &&
		    entry.ino == a->at.node);
	}
	past_look(a->txn, 0);
	return is;
}

/* The names that it touched, as far as the client may know them; NULL: none. */
static json_t *
names_of(const struct log_query *a, struct record *r, unsigned *ret_n)
{
	struct touched list[2 * LIMIT_RECORD_OPS];
	const struct record whole = *r;
	json_t *names = json_array(), *one;
	struct record_op op;
	unsigned n = 0;

	while (n + 2 <= 2 * LIMIT_RECORD_OPS && record_op(r, &op)) {
		add_touched(list, &n, op.dir, op.name);
		add_touched(list, &n, op.dir2, op.name2);
	}
	*ret_n = 0;
	for (unsigned i = 0; i < n; i++) {
		struct history_name was = {r->rev - 1, list[i].dir, list[i].name};
		struct history_name is = {r->rev, list[i].dir, list[i].name};
		bool evicted;

		if (a->by_entry && (is.dir != a->at.node ||
		    !slice_eq(is.name, slice_of(a->at.name, a->at.name_len))))
			continue;
		evicted = history_is_evicted(a->txn, &whole, &is);
		if (!concerns_path(a, r->rev, &list[i]) && !(evicted && n == 1))
			continue;
		if (evicted) {
			one = history_tell_evicted(a->sight, a->txn, &whole, &is);
			if (one != NULL && (*ret_n)++ < a->n_names)
				json_array_append(names, one);
			json_decref(one);
			continue;
		}
		if (!a->all && history_is_passing(a->txn, &is, is.dir == a->at.dir &&
		    slice_eq(is.name, slice_of(a->at.name, a->at.name_len))))
			continue;
		if (!a->all)
			history_settle(a->txn, &was);
		one = *ret_n < a->n_names || !principal_sees_all(a->sight) ?
		    history_tell(a->sight, a->txn, &was, &is) : NULL;
		if (one != NULL && *ret_n < a->n_names)
			json_array_append(names, one);
		*ret_n += one != NULL || principal_sees_all(a->sight);
		json_decref(one);
	}
	if (json_array_size(names) > 0)
		return names;
	json_decref(names);
	return NULL;
}

static json_t *
tell_change(const struct log_query *a, struct record *r)
{
	unsigned n;
	json_t *names = names_of(a, r, &n), *o;

	if (names == NULL)
		return NULL;
	if (principal_sees_all(a->sight) && r->n_ops > LIMIT_RECORD_OPS)
		n = r->n_ops;
	o = json_pack("{s:I, s:I, s:I, s:i, s:o}", "rev", (json_int_t)r->rev, "time_ns",
	    (json_int_t)r->time_ns, "uid", (json_int_t)r->uid, "n", (int)n, "names", names);
	json_set_path(o, "host", r->host_name);
	json_set_path(o, "user", r->user);
	json_set_path(o, "program", r->program);
	json_set_path(o, "message", r->message);
	if (r->trace.len > 0)
		json_set_path(o, "traceparent", r->trace);
	return o;
}

static bool
matches_author(const struct log_query *a, const struct record *r)
{
	if (a->host != NULL && !slice_eq(r->host_name, slice_str(a->host)))
		return false;
	return a->user == NULL || slice_eq(r->user, slice_str(a->user)) ||
	    (json_int_t)r->uid == a->uid;
}

/* ---- a page of them ---- */

/* False: there are no more. */
static bool
fill_page(struct log_query *a, size_t limit, json_t *list)
{
	uint64_t until = clock_now_ns() + LIMIT_TURN_MS * NS_PER_MS, rev;
	struct record r;
	json_t *one;

	while (json_array_size(list) < limit && clock_now_ns() < until) {
		rev = follow_next(a->txn, &a->at);
		if (!record_get(a->txn, rev, &r) || r.time_ns < a->since_ns)
			return false;
		one = matches_author(a, &r) ? tell_change(a, &r) : NULL;
		if (one != NULL)
			json_array_append_new(list, one);
	}
	return true;
}

/* Of a directory that he can't read he doesn't learn, either, which names it hasn't. */
static bool
may_ask(const struct log_query *a, bool found)
{
	uint64_t oldest = past_oldest(a->txn), since = a->at.since;

	if (since != 0 && since < oldest)
		since = oldest;
	if (found && a->at.dir != 0)
		return sight_lists(a->sight, a->txn, since, a->at.dir,
		    slice_of(a->at.name, a->at.name_len));
	return sight_reads(a->sight, a->txn, since, a->at.node);
}

/*
 * A file whose removal was evicted cannot be found by its name, but other records may still hold
 * its contents.  Only the directory's records lead to those.
 */
static void
follow_entry(struct log_query *a)
{
	a->at.node = a->at.dir;
	a->at.dir = a->at.since = 0;
	a->at.before = past_evicted_below(a->txn, a->at.node, 0, UINT64_MAX) ? UINT64_MAX : 0;
}

static int
begin_page(struct log_query *a, json_t *request, json_t *reply)
{
	const char *at = json_string_value(json_object_get(request, "at"));
	uint64_t until = (uint64_t)json_integer_value(json_object_get(request, "until_ns"));
	uint64_t rev = (uint64_t)json_integer_value(json_object_get(request, "rev"));
	char path[LIMIT_PATH];
	size_t len = 0;
	bool found;

	if (at != NULL)
		return cursor_parse(at, &a->at) ? 0 : -EINVAL;
	(void)history_get_path(request, "path", path, sizeof(path), &len);
	if (len > sizeof(path))
		return -ENAMETOOLONG;
	if (past_oldest(a->txn) == 0)
		return history_rev(a->txn, request, "rev", reply, &rev);
	found = follow_path(a->txn, slice_of(path, len), &a->at);
	if (!may_ask(a, found))
		return ctl_refuse(reply, -EACCES,
		    "permission denied: viewing history requires read permission on the directory");
	if (!found && past_dir_summary(a->txn, a->at.node, &(struct past_summary){0}))
		return ctl_refuse(reply, -ENOENT, "no such path, now or in the retained history; "
		    "part of its directory's history was evicted or not recorded");
	if (!found)
		return ctl_refuse(reply, -ENOENT, "no such path, now or in the retained history");
	history_set_evicted(a->sight, a->txn, &a->at, reply);
	if (a->by_entry)
		follow_entry(a);
	if (until != 0)
		follow_until(&a->at, past_rev_at(a->txn, until) + 1);
	if (rev != 0)
		follow_until(&a->at, rev + 1);
	return 0;
}

/*
 * {"path":..., "limit":N, "names":N} and, if not all of it, "since_ns", "until_ns",
 * "rev" (that one and before), "host", "user" and "uid"; with "all" also
 * what was there only while a file was saved.  Where there is more the answer
 * says "at", which continues it.  For "by_entry", see follow_entry().  With "displaced", the
 * answer is that of history_displaced() instead.
 */
int
query_log(struct query *q, struct slice *ret_bytes)
{
	json_t *request = q->request, *list;
	json_t *uid = json_object_get(request, "uid");
	json_int_t limit = json_integer_value(json_object_get(request, "limit"));
	struct log_query a = {
		.sight = &q->caller,
		.txn = q->txn,
		.since_ns = (uint64_t)json_integer_value(json_object_get(request, "since_ns")),
		.host = json_string_value(json_object_get(request, "host")),
		.user = json_string_value(json_object_get(request, "user")),
		.uid = uid != NULL ? json_integer_value(uid) : -1,
		.all = json_is_true(json_object_get(request, "all")),
		.by_entry = json_is_true(json_object_get(request, "by_entry")),
		.n_names = (unsigned)json_integer_value(json_object_get(request, "names")),
	};
	int err;

	if (json_is_true(json_object_get(request, "displaced")))
		return history_displaced(q);
	list = json_array();
	err = begin_page(&a, request, q->reply);
	if (err == 0 && fill_page(&a, limit > 0 && limit < LIMIT_LOG_PAGE ? (size_t)limit :
	    LIMIT_LOG_PAGE, list))
		json_object_set_new(q->reply, "at", encode_cursor(&a.at));
	json_object_set_new(q->reply, "changes", list);
	return err;
}

/* False, and the reason in the reply: `rev` may differ from the request's "path" at its time. */
static bool
time_is_exact(struct query *q, uint64_t rev)
{
	char path[LIMIT_PATH];
	size_t len;

	if (rev == 0 || !history_get_path(q->request, "path", path, sizeof(path), &len) ||
	    !past_time_lacks_below(q->txn, rev, slice_of(path, len)))
		return true;
	json_object_set_new(q->reply, "text", json_sprintf("the history of this path at that time "
	    "was evicted, or not recorded (gov.keep=off); name the unaffected files, or use "
	    "revision %llu, which is older and may lack files", (unsigned long long)rev));
	return false;
}

/* {"rev":N}, or {"name":...} of a tag, or else {"time_ns":N}: which revision that is; no
 * "rev" in the answer: none that is kept, or was ever made here, which "text" says. */
int
query_revision(struct query *q, struct slice *ret_bytes)
{
	uint64_t rev = (uint64_t)json_integer_value(json_object_get(q->request, "rev"));
	json_t *time = json_object_get(q->request, "time_ns"), *reply = q->reply;
	struct store_txn *txn = q->txn;
	struct tree_meta meta = {0};
	char name[LIMIT_NAME], text[200];
	bool exact = true;
	size_t len;

	if ((!history_get_path(q->request, "name", name, sizeof(name), &len) ||
	    !past_tag(txn, slice_of(name, len), &rev)) && time != NULL) {
		rev = past_rev_at(txn, (uint64_t)json_integer_value(time));
		exact = time_is_exact(q, rev);
	}
	if (history_gap(txn, rev, text, sizeof(text)))
		json_object_set_new(reply, "text", json_string(text));
	else if (exact && past_has(txn, rev))
		set_int(reply, "rev", rev);
	(void)tree_meta_get(txn, &meta);
	set_int(reply, "oldest", past_oldest(txn));
	set_int(reply, "complete", past_complete_since(txn));
	set_int(reply, "newest", meta.rev);
	return 0;
}

/* {"rev":N, "node":...}: the answer says how many "bytes" come behind it. */
int
query_content(struct query *q, struct slice *ret_bytes)
{
	const char *node = json_string_value(json_object_get(q->request, "node"));
	uint64_t rev = 0, ino;
	int err = node == NULL || hex_parse_u64(node, &ino) != 0 ? -EINVAL :
	    history_rev(q->txn, q->request, "rev", q->reply, &rev);

	if (err == 0 && !sight_reads(&q->caller, q->txn, rev, ino))
		err = -EACCES;
	if (err == 0) {
		past_look(q->txn, rev);
		err = past_content(q->txn, ino, ret_bytes);
	}
	if (err == 0)
		set_int(q->reply, "bytes", ret_bytes->len);
	return err;
}
