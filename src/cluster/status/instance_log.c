/*
 * instance_log.c: see instance_log.h.
 */
#include "config.h"

#include "status/instance_log.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/line.h"
#include "base/log.h"
#include "tree/tree.h"

static int
compare_ranges(const void *a, const void *b)
{
	const struct inode_range *x = a, *y = b;

	return x->ordinal < y->ordinal ? -1 : x->ordinal > y->ordinal;
}

uint64_t
instance_host(const struct inode_ranges *ranges, struct store_txn *txn, uint64_t ino)
{
	const struct inode_range key = {.ordinal = ino >> 32}, *range;
	struct tree_life life;

	if (tree_life_get(txn, ino, &life) && life.session != 0)
		return life.host;
	range = bsearch(&key, ranges->list, ranges->n, sizeof(key), compare_ranges);
	return range != NULL ? range->host : 0;
}

void
instance_log_load(struct instance_log *log, struct store *store)
{
	struct store_txn *txn = store_begin(store, STORE_READ);
	struct inode_ranges *r = &log->ranges;
	struct tree_session s = {0};
	size_t n_old = 0;

	for (r->n = 0; r->n - n_old < LIMIT_HOSTS && tree_session_next(txn, s.id, &s);) {
		r->list[r->n++] = (struct inode_range){s.range, s.host};
		/* The rest of the list is left for note_range(). */
		for (unsigned i = 0; i < s.n_old_ranges && n_old < LIMIT_HOSTS / 2; i++, n_old++)
			r->list[r->n++] = (struct inode_range){s.old_ranges[i], s.host};
	}
	qsort(r->list, r->n, sizeof(*r->list), compare_ranges);
	store_abort(txn);
}

static void
note_range(struct instance_log *log, struct store *store, struct inode_range range)
{
	struct inode_ranges *r = &log->ranges;

	if (r->n == sizeof(r->list) / sizeof(*r->list))
		instance_log_load(log, store);
	else if (r->n == 0 || r->list[r->n - 1].ordinal < range.ordinal)
		r->list[r->n++] = range;
}

/* NULL: the command deletes files on request, which is a deregistration. */
static const char *
loss_cause(const struct command *c)
{
	if (c->kind == COMMAND_expire)
		return "expired";
	if (c->kind == COMMAND_reap)
		return "exited";
	return c->kind == COMMAND_session_expire || c->kind == COMMAND_session_close ||
	    c->kind == COMMAND_session_open ? "host-lost" : NULL;
}

/* The same command may have gone on to remove the directories that it emptied. */
static bool
find_service_dir(struct store_txn *txn, const struct change *c, const struct change *end,
    char ret[LIMIT_SERVICE_PATH])
{
	char bytes[LIMIT_SERVICE_PATH], tail[LIMIT_SERVICE_PATH];
	size_t at = sizeof(tail) - 1;
	uint64_t dir = c->dir;
	struct slice path;

	tail[at] = '\0';
	while (!tree_node_path(txn, dir, bytes, sizeof(bytes), &path)) {
		while (c < end && (c->kind != CHANGE_RMDIR || c->node != dir))
			c++;
		if (c == end || strlen(c->name) >= at)
			return false;
		at -= strlen(c->name) + 1;
		tail[at] = '/';
		(void)slice_copy(tail + at + 1, slice_str(c->name));
		dir = c->dir;
	}
	if (path.len > at)
		return false;
	memcpy(ret + slice_copy(ret, path).len, tail + at, sizeof(tail) - at);
	return true;
}

static void
note_losses(struct instance_log *log, struct store_txn *txn, const struct engine_applied *a)
{
	const struct change *c = a->outcome->changes, *end = c + a->outcome->n_changes;
	struct lost_instance lost = {.cause = loss_cause(a->command)};
	const struct service_root *root = NULL;

	for (; c < end; c++) {
		if (c->kind != CHANGE_UNLINK)
			continue;
		if (c->dir != lost.dir_ino)
			root = find_service_dir(txn, c, end, lost.dir) &&
			    service_is_listed(log->service_paths, lost.dir) ?
			    service_root_of(lost.dir) : NULL;
		lost.dir_ino = c->dir;
		if (root == NULL || !instance_name_valid(root, c->name))
			continue;
		memcpy(lost.name, c->name, sizeof(lost.name));
		lost.was_public = (c->dir_old.mode & 0555) == 0555;
		lost.host = instance_host(&log->ranges, txn, c->node);
		lost.time_ns = c->dir_attr.mtime_ns;
		log->lost[log->n_lost++ % LIMIT_LOST_INSTANCES] = lost;
		log->dir_filter[c->dir % sizeof(log->dir_filter)] = true;
	}
}

/* An instance that came back and then deregistered is not lost.  The filter spares nearly all
 * other deletions the search. */
static void
forget_losses(struct instance_log *log, const struct change *c)
{
	if (c->kind != CHANGE_UNLINK || !log->dir_filter[c->dir % sizeof(log->dir_filter)])
		return;
	for (size_t i = 0; i < LIMIT_LOST_INSTANCES && i < log->n_lost; i++) {
		if (log->lost[i].dir_ino == c->dir && strcmp(log->lost[i].name, c->name) == 0)
			log->lost[i].time_ns = 0;
	}
}

/*
 * Logs the user who disabled or enabled an instance.  'gov log' cannot show this for /gov/status,
 * because directories with a TTL keep no history.
 */
static void
log_flag_change(struct store *store, const struct stamp *by, const struct change *c)
{
	char dir[LIMIT_SERVICE_PATH], text[1024], clean[sizeof(text)];
	char user[LIMIT_USER + 1] = "", message[LIMIT_MESSAGE + 1] = "";
	const struct service_root *root;
	struct store_txn *txn;
	struct slice name;

	if ((c->kind != CHANGE_CREATE && c->kind != CHANGE_UNLINK) ||
	    strstr(c->name, "disabled") == NULL)
		return;
	txn = store_begin(store, STORE_READ);
	root = find_service_dir(txn, c, c, dir) ? service_root_of(dir) : NULL;
	store_abort(txn);
	name = root != NULL ? instance_of_flag(root, c->name) : SLICE_EMPTY;
	if (name.len == 0)
		return;
	snprintf(text, sizeof(text), "%s/%.*s", dir, (int)name.len, (const char *)name.ptr);
	clean[line_clean(slice_str(text), clean, sizeof(clean) - 1)] = '\0';
	user[line_clean(by->author.user, user, LIMIT_USER)] = '\0';
	message[line_clean(by->author.message, message, LIMIT_MESSAGE)] = '\0';
	log_info("services: %s was %s by %s%suid %u%s%s", clean,
	    c->kind == CHANGE_CREATE ? "disabled" : "enabled", user, *user != '\0' ? ", " : "",
	    by->uid, *message != '\0' ? ": " : "", message);
}

void
instance_log_note(struct instance_log *log, struct store *store, const struct engine_applied *a)
{
	if (a->outcome->n_changes != 0 && loss_cause(a->command) != NULL) {
		struct store_txn *txn = store_begin(store, STORE_READ);

		note_losses(log, txn, a);
		store_abort(txn);
	} else {
		for (unsigned i = 0; i < a->outcome->n_changes; i++) {
			forget_losses(log, &a->outcome->changes[i]);
			log_flag_change(store, &a->command->stamp, &a->outcome->changes[i]);
		}
	}
	if (a->command->kind == COMMAND_session_open && a->outcome->err == 0)
		note_range(log, store,
		    (struct inode_range){a->outcome->value >> 32, a->command->stamp.host});
}
