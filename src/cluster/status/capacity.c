/*
 * capacity.c: see capacity.h.
 */
#include "config.h"

#include "status/capacity.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/line.h"
#include "base/size.h"
#include "past/evicted.h"
#include "past/past.h"
#include "tree/permission.h"
#include "tree/quotas.h"

enum {
	WARN_PERCENT = 80,
	FULL_PART = 8,	    /* with more than this fraction free, a tree is never full */
	SHORTFALL_S = 3600, /* the alarm lasts this long after an early eviction */
	PATHS_NAMED = 3,
	PATH_SHOWN = 72, /* bytes */
};

static struct buf
text_buffer(char text[CAPACITY_TEXT])
{
	memset(text, 0, CAPACITY_TEXT);
	return (struct buf){.ptr = (uint8_t *)text, .cap = CAPACITY_TEXT - 1,
	    .max = CAPACITY_TEXT - 1};
}

static void
print_public_path(struct buf *b, struct store_txn *txn, uint64_t dir, const char *name)
{
	char bytes[LIMIT_PATH], line[PATH_SHOWN];
	uint64_t above = dir;
	struct slice path;
	struct attr a;

	for (unsigned i = 0; i <= LIMIT_DEPTH && tree_node_get(txn, above, &a); i++) {
		if ((tree_safe_mode(txn, &a) & (S_IROTH | S_IXOTH)) != (S_IROTH | S_IXOTH)) {
			dir = above;
			name = "";
		}
		above = tree_parent(txn, above);
	}
	if (*name == '\0' ? tree_node_path(txn, dir, bytes, sizeof(bytes), &path) :
	    tree_name_path(txn, dir, slice_str(name), bytes, sizeof(bytes), &path))
		buf_printf(b, "/%.*s%s", (int)line_clean(path, line, sizeof(line)), line,
		    path.len > sizeof(line) ? "..." : "");
	else
		buf_printf(b, "a removed directory");
}

static uint64_t
percent_used(const struct tree_quota *q)
{
	return MAX(q->limit.bytes == 0 ? 0 : q->used.bytes * 100 / q->limit.bytes,
	    q->limit.files == 0 ? 0 : q->used.files * 100 / q->limit.files);
}

static void
print_quota(struct buf *b, const struct tree_quota *q)
{
	char used[SIZE_TEXT], limit[SIZE_TEXT];

	if (q->limit.bytes != 0)
		buf_printf(b, "%s of %s%s", size_print(q->used.bytes, used),
		    size_print(q->limit.bytes, limit), q->limit.files != 0 ? ", " : "");
	if (q->limit.files != 0)
		buf_printf(b, "%" PRIu64 " of %" PRIu64 " files", q->used.files, q->limit.files);
}

bool
capacity_is_full(const struct tree_meta *m)
{
	const struct tree_settings *limits = &m->settings;

	return m->n_inodes >= limits->tree_inodes ||
	    m->bytes + MIN(limits->max_file, limits->tree_bytes / FULL_PART) > limits->tree_bytes;
}

bool
capacity_tree(struct store_txn *txn, bool *ret_full, char ret[CAPACITY_TEXT])
{
	struct buf b = text_buffer(ret);
	struct tree_quota q;
	struct tree_meta m;

	if (!tree_meta_get(txn, &m))
		return false;
	q = (struct tree_quota){TREE_ROOT, {m.settings.tree_bytes, m.settings.tree_inodes},
	    {m.bytes, m.n_inodes}};
	*ret_full = capacity_is_full(&m);
	buf_printf(&b, "the cluster's quota is %s: ",
	    *ret_full ? "used up, and writes fail" : "nearly used up");
	print_quota(&b, &q);
	return percent_used(&q) >= WARN_PERCENT;
}

bool
capacity_directories(struct store_txn *txn, char ret[CAPACITY_TEXT])
{
	struct buf b = text_buffer(ret);
	struct tree_quota q = {0};
	unsigned n = 0;

	while (tree_quota_next(txn, q.dir, &q)) {
		if (percent_used(&q) < WARN_PERCENT || n++ >= PATHS_NAMED)
			continue;
		buf_printf(&b, "%s", n > 1 ? "; " : "");
		print_public_path(&b, txn, q.dir, "");
		buf_printf(&b, " uses %" PRIu64 "%% of its quota (", percent_used(&q));
		print_quota(&b, &q);
		buf_printf(&b, ")");
	}
	if (n > PATHS_NAMED)
		buf_printf(&b, "; %u more directories", n - PATHS_NAMED);
	return n != 0;
}

static void
print_span(struct buf *b, uint64_t ns)
{
	static const struct {
		uint64_t seconds;
		char name;
	} units[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}, {1, 's'}};
	uint64_t seconds = ns / NS_PER_S;
	unsigned i = 0;

	while (units[i].seconds > 1 && seconds < 2 * units[i].seconds)
		i++;
	buf_printf(b, "%" PRIu64 "%c", seconds / units[i].seconds, units[i].name);
}

static void
print_shortfall(struct buf *b, struct store_txn *txn, const struct past_shortfall *s)
{
	buf_printf(b, "history of ");
	if (s->kind == SHORTFALL_CONFIGURED)
		print_public_path(b, txn, s->policy_dir, "");
	else
		print_public_path(b, txn, s->dir, s->name);
	if (s->kind == SHORTFALL_TAG) {
		buf_printf(b, " was evicted despite a tag: tagged revisions may use at most half "
		    "of the history budget");
		return;
	}
	buf_printf(b, " is evicted after ");
	print_span(b, s->age_ns);
	buf_printf(b, " instead of ");
	print_span(b, s->keep_ns);
	buf_printf(b, " (%s)", s->kind == SHORTFALL_CONFIGURED ? "gov.keep" : "the default");
}

/* Distinct consumers, the most severe first.  Returns their number. */
static unsigned
recent_shortfalls(struct store_txn *txn, uint64_t now_ns, struct past_shortfall *ret)
{
	struct past_shortfall s;
	unsigned n = 0;

	for (unsigned kind = SHORTFALL_KINDS; kind-- > 0;) {
		for (unsigned slot = 0; slot < LIMIT_SHORTFALLS && n < PATHS_NAMED; slot++) {
			bool wanted = past_shortfall(txn, slot, &s) && s.kind == kind &&
			    now_ns < s.at_ns + SHORTFALL_S * NS_PER_S;

			for (unsigned i = 0; i < n && wanted; i++)
				wanted = ret[i].dir != s.dir || strcmp(ret[i].name, s.name) != 0;
			if (wanted)
				ret[n++] = s;
		}
	}
	return n;
}

bool
capacity_history(struct store_txn *txn, uint64_t now_ns, char ret[CAPACITY_TEXT])
{
	struct past_shortfall recent[PATHS_NAMED];
	unsigned n = recent_shortfalls(txn, now_ns, recent);
	struct buf b = text_buffer(ret);
	struct past_size size;
	char text[SIZE_TEXT];

	if (n == 0 || !past_size(txn, &size))
		return false;
	print_shortfall(&b, txn, &recent[0]);
	buf_printf(&b, "; largest consumers of the %s budget", size_print(size.room, text));
	for (unsigned i = 0; i < n; i++) {
		buf_printf(&b, "%s", i == 0 ? ": " : ", ");
		print_public_path(&b, txn, recent[i].dir, recent[i].name);
		buf_printf(&b, " (%s)", size_print(recent[i].bytes, text));
	}
	return true;
}
