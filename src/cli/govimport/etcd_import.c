/*
 * etcd_import.c: see etcd_import.h.
 *
 * The import connects to govfsd as a gateway does, because etcd's API cannot set revisions or
 * versions.  It compares each key with its copy of the space, so a second run writes only the
 * differences.
 */
#include "config.h"

#include "govimport/etcd_import.h"

#include <sys/param.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/container.h"
#include "base/line.h"
#include "copy/copy.h"
#include "keyspace/keypath.h"

enum {
	PAGE_KEYS = 256,
	BATCH_ITEMS = 512,
	BATCH_BYTES = 1 << 20,
	ITEM_BYTES = 2 * LIMIT_PATH + LIMIT_KEY_NAME, /* at most, besides its value */
	WAIT_S = 120,
	FOLLOW_WAIT_MS = 100,
	RENEW_MS = 500,
};

struct etcd_import {
	struct etcd_source *source;
	struct etcd_import_options options;
	int64_t revision; /* of the source, up to which its changes have been read */
	json_t *seen;	  /* the path of each of the source's keys -> its lease ID, or 0 */
	json_t *earlier;  /* the same before the current pass; or NULL */
	struct buf key;

	struct gov_place place;
	char socket[64];
	struct copy *copy;
	struct copy_ask ask;
	int err; /* of that */
	struct buf items;
	unsigned n_items;

	json_int_t n_made, n_changed, n_removed, n_extra, n_failed;
	json_int_t n_unmapped; /* keys that are not in `seen', because they have no path */
};

/* ---- the destination ---- */

static void
on_loaded(void *arg, bool missed)
{
}

static void
on_health(void *arg)
{
	const struct copy_status *status = copy_status(((struct etcd_import *)arg)->copy);

	if (status->lost)
		exit(gov_fail("lost the connection to govfsd; run the import again"));
}

static void
wait_until_writable(struct etcd_import *m)
{
	const uint64_t deadline_ns = clock_now_ns() + WAIT_S * NS_PER_S;
	const struct copy_status *status = copy_status(m->copy);

	while (!(m->options.is_dry_run ? status->whole : copy_is_ready(m->copy)) ||
	    status->health != DOORWAY_OK) {
		if (clock_now_ns() > deadline_ns)
			exit(gov_fail("/etcd is not writable; run 'gov health', and check that all "
			    "hosts run this release"));
		copy_flush(m->copy);
		(void)uv_run(uv_default_loop(), UV_RUN_ONCE);
	}
}

static void
on_answer(struct copy_ask *ask, int err, struct slice why)
{
	container_of(ask, struct etcd_import, ask)->err = err;
	if (err == 0 || err == -EAGAIN)
		return;
	if (why.len == 0)
		why = slice_str(refusal_errno_text(err));
	exit(gov_fail("the import is incomplete: %.*s. Run it again to continue", (int)why.len,
	    (const char *)why.ptr));
}

static void
await_answer(struct etcd_import *m)
{
	copy_flush(m->copy);
	while (m->ask.id != 0)
		(void)uv_run(uv_default_loop(), UV_RUN_ONCE);
}

/* Without items, this is a read barrier. */
static void
commit_batch(struct etcd_import *m)
{
	char user[LIMIT_USER];
	size_t len = line_clean(slice_str(gov_person()), user, sizeof(user));

	do {
		wait_until_writable(m);
		m->ask.done = on_answer;
		if (m->n_items == 0)
			copy_barrier(m->copy, &m->ask);
		else
			copy_deal(m->copy, &m->ask, NULL, slice_of(user, len),
			    slice_str("gov import"), buf_slice(&m->items));
		await_answer(m);
		if (m->err != 0) /* until the next status, which comes every second */
			(void)uv_run(uv_default_loop(), UV_RUN_ONCE);
	} while (m->err != 0);
	buf_reset(&m->items);
	m->n_items = 0;
}

static void
add_to_batch(struct etcd_import *m, const struct deal_item *item)
{
	if (m->options.is_dry_run)
		return;
	if (m->n_items == BATCH_ITEMS || m->items.len + item->value.len > BATCH_BYTES)
		commit_batch(m);
	deal_add(&m->items, item);
	if (buf_error(&m->items) != 0)
		exit(gov_fail("out of memory"));
	m->n_items++;
}

/* By the directory's descriptor, since a socket's path has at most 107 bytes. */
static void
connect_to_daemon(struct etcd_import *m)
{
	char control[PATH_MAX], path[PATH_MAX + 32];
	int dir;

	(void)snprintf(control, sizeof(control), "%s", m->place.control);
	(void)snprintf(path, sizeof(path), "%s/" DOORWAY_OUTSIDE "/" DOORWAY_INSIDE,
	    dirname(control));
	dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		exit(gov_fail("%s: %s; run the import as root on a host of the cluster", path,
		    strerror(errno)));
	(void)snprintf(m->socket, sizeof(m->socket), "/proc/self/fd/%d/" DOORWAY_SOCKET, dir);
	m->copy = copy_open(&(const struct copy_conf){.loop = uv_default_loop(), .arg = m,
	    .socket = m->socket, .space = spaces[SPACE_ETCD].name, .whole = on_loaded,
	    .status = on_health, .only_reads = m->options.is_dry_run});
	commit_batch(m);
}

/*
 * Clients bring the source's revisions with them.  A leap makes every revision here greater, and
 * compacts the journal, so that their watches list again instead of resuming.  The margin covers
 * the writes that either cluster makes in the meantime.
 */
static void
leap_past_source(struct etcd_import *m)
{
	const struct copy_status *status = copy_status(m->copy);
	const uint64_t margin = 1000000;
	json_t *reply;

	if (status->floor > (uint64_t)m->revision || m->options.is_dry_run)
		return;
	reply = gov_request(&m->place, json_pack("{s:s, s:I}", "request", "leap", "rev",
	    (json_int_t)(MAX(status->rev, (uint64_t)m->revision) + margin)));
	if (reply == NULL)
		exit(EXIT_FAILED);
	json_decref(reply);
	commit_batch(m);
}

/* ---- keys ---- */

static void
skip_key(struct etcd_import *m, struct slice key, const char *why)
{
	gov_note("cannot import %.*s: %s", (int)MIN(key.len, 200), (const char *)key.ptr, why);
	m->n_failed++;
}

static void
import_key(struct etcd_import *m, const struct etcd_kv *kv)
{
	const struct slice key = kv->key;
	struct deal_item item = {.what = DEAL_SET, .flags = DEAL_IMPORTED, .value = kv->value,
	    .created = (uint64_t)kv->created, .modified = (uint64_t)kv->modified,
	    .version = (uint64_t)kv->version - 1, .mark = (uint64_t)kv->lease};
	const struct copy_version *have;
	const struct copy_key *k;
	struct key_path file, lease_file;

	if (!etcd_key_to_path(key, &file) || item.version >= KEY_COUNTER_MAX) {
		skip_key(m, key, "the key is too long, or its version is invalid");
		m->n_unmapped++;
		return;
	}
	item.path = file.path;
	item.labels[LABEL_NAME] = file.label;
	etcd_lease_to_path(kv->lease, &lease_file);
	item.lease = kv->lease != 0 ? lease_file.path : SLICE_EMPTY;
	if (json_object_setn_new_nocheck(m->seen, file.path.ptr, file.path.len,
	    json_integer(kv->lease)) != 0)
		exit(gov_fail("out of memory"));
	if (item.value.len > MIN(copy_status(m->copy)->max_file, LIMIT_FILE_MAX - ITEM_BYTES)) {
		skip_key(m, key, "the value is too large; see 'gov quota --max-file SIZE'");
		return;
	}
	k = copy_find(m->copy, file.path);
	have = k != NULL ? k->current : NULL;
	if (have != NULL && have->created == item.created && have->version > item.version &&
	    have->mark == item.mark && slice_eq(have->value, item.value))
		return;
	*(have != NULL ? &m->n_changed : &m->n_made) += 1;
	add_to_batch(m, &item);
}

static void
remove_path(struct etcd_import *m, struct slice path)
{
	add_to_batch(m, &(const struct deal_item){.what = DEAL_REMOVE, .path = path});
	m->n_removed++;
}

/* ---- leases ---- */

/* Starts the lease with its full TTL.  False if it has expired since its key was read. */
static bool
import_lease(struct etcd_import *m, int64_t lease)
{
	int64_t ttl_s = MIN(etcd_source_lease_s(m->source, lease),
	    (int64_t)(LIMIT_TTL_MAX_MS / 1000));
	struct key_path file;
	char text[24];

	if (ttl_s <= 0)
		return false;
	etcd_lease_to_path(lease, &file);
	(void)snprintf(text, sizeof(text), "%" PRId64 "\n", ttl_s);
	add_to_batch(m, &(const struct deal_item){.what = DEAL_SET, .path = file.path,
	    .value = slice_str(text), .ttl_ms = (uint64_t)ttl_s * 1000, .mark = (uint64_t)lease});
	/* If an earlier run's lease has just expired, the copy must show that its keys are gone. */
	if (copy_find(m->copy, file.path) != NULL)
		commit_batch(m);
	return true;
}

/* The leases that the source's keys have, as a set of the paths of their files. */
static json_t *
leases_in_use(const struct etcd_import *m)
{
	json_t *leases = json_object(), *lease;
	struct key_path file;
	const char *path;

	json_object_foreach(m->seen, path, lease) {
		if (json_integer_value(lease) == 0)
			continue;
		etcd_lease_to_path(json_integer_value(lease), &file);
		(void)json_object_setn_new(leases, file.path.ptr, file.path.len, json_true());
	}
	return leases;
}

static void
renew_files(struct etcd_import *m, const uint64_t *files, unsigned n)
{
	if (!copy_status(m->copy)->whole)
		return;
	copy_renew(m->copy, &m->ask, files, n);
	await_answer(m);
}

/* The clients still renew their leases at the source.  catch_up() repairs what expires anyway. */
static void
renew_leases(struct etcd_import *m)
{
	static uint64_t files[LIMIT_RENEW_NODES];
	json_t *leases = leases_in_use(m), *unused;
	const char *path;
	unsigned n = 0;

	json_object_foreach(leases, path, unused) {
		const struct copy_key *k = copy_find(m->copy, slice_str(path));

		if (k != NULL)
			files[n++] = k->facts.value;
		if (n == LIMIT_RENEW_NODES) {
			renew_files(m, files, n);
			n = 0;
		}
	}
	if (n > 0)
		renew_files(m, files, n);
	json_decref(leases);
}

/* ---- a whole pass ---- */

/* Nothing renews the imported leases during a pass, so their keys are imported last. */
static void
defer_leased_key(json_t *deferred, const struct etcd_kv *kv)
{
	char id[24];

	(void)snprintf(id, sizeof(id), "%" PRId64, kv->lease);
	if (json_object_get(deferred, id) == NULL)
		(void)json_object_set_new(deferred, id, json_array());
	if (json_array_append_new(json_object_get(deferred, id),
	    json_stringn_nocheck(kv->encoded.ptr, kv->encoded.len)) != 0)
		exit(gov_fail("out of memory"));
}

static void
import_leased_keys(struct etcd_import *m, const json_t *keys)
{
	json_t *bytes;
	size_t i;

	json_array_foreach(keys, i, bytes) {
		struct etcd_kv kv = etcd_kv_decode(slice_of(json_string_value(bytes),
		    json_string_length(bytes)));

		if (i == 0 && !import_lease(m, kv.lease))
			return;
		import_key(m, &kv);
	}
}

/* Leaves the first key of the next page in m->key. */
static void
import_page(struct etcd_import *m, struct etcd_batch *page, json_t *deferred)
{
	struct etcd_kv kv = {0};

	while (etcd_batch_next(page, &kv)) {
		if (kv.lease != 0)
			defer_leased_key(deferred, &kv);
		else
			import_key(m, &kv);
	}
	if (page->has_more && kv.key.len == 0)
		exit(gov_fail("etcd at %s returned an empty page of keys", m->source->target.base));
	buf_reset(&m->key);
	buf_raw(&m->key, kv.key.ptr, kv.key.len);
	buf_u8(&m->key, 0);
}

/* The paths are collected first, because each commit changes the copy. */
static void
handle_extra_keys(struct etcd_import *m)
{
	const struct copy_key *top = copy_find(m->copy, SLICE_EMPTY);
	struct buf paths = {.max = SIZE_MAX};
	struct reader r;

	for (const struct copy_key *k = top; k != NULL; k = copy_next(k, top)) {
		if (k->current == NULL || !etcd_path_to_key(k->path, k->current->name, &m->key) ||
		    !slice_begins(buf_slice(&m->key), m->source->prefix) ||
		    json_object_getn(m->seen, k->path.ptr, k->path.len) != NULL)
			continue;
		if (m->options.deletes || json_object_getn(m->earlier, k->path.ptr, k->path.len))
			buf_slice16(&paths, k->path);
		else
			m->n_extra++;
	}
	if (buf_error(&paths) != 0)
		exit(gov_fail("out of memory"));
	for (reader_init(&r, buf_slice(&paths)); reader_left(&r) > 0;)
		remove_path(m, reader_slice16(&r, LIMIT_PATH));
	buf_fini(&paths);
}

static void
copy_all_keys(struct etcd_import *m)
{
	struct etcd_page_request request = {.limit = PAGE_KEYS};
	struct etcd_batch page = etcd_source_page(m->source, &request);
	json_t *deferred = json_object(), *keys;
	const char *id;

	m->earlier = m->seen;
	m->seen = json_object();
	m->n_extra = m->n_failed = m->n_unmapped = 0;
	m->revision = request.revision = page.revision;
	if (m->copy == NULL) /* only now, so that a wrong source changes nothing */
		connect_to_daemon(m);
	leap_past_source(m);
	import_page(m, &page, deferred);
	while (page.has_more) {
		request.from = buf_slice(&m->key);
		page = etcd_source_page(m->source, &request);
		import_page(m, &page, deferred);
	}
	json_object_foreach(deferred, id, keys)
		import_leased_keys(m, keys);
	json_decref(deferred);
	commit_batch(m);
	handle_extra_keys(m);
	commit_batch(m);
	json_decref(m->earlier);
	m->earlier = NULL;
}

/* ---- following ---- */

static void
import_change(struct etcd_import *m, const struct etcd_kv *kv)
{
	struct key_path file;
	bool exists = !kv->is_deleted;

	etcd_lease_to_path(kv->lease, &file);
	if (exists && kv->lease != 0 && copy_find(m->copy, file.path) == NULL) {
		exists = import_lease(m, kv->lease);
		commit_batch(m);
	}
	if (exists)
		import_key(m, kv);
	else if (etcd_key_to_path(kv->key, &file) &&
	    json_object_deln(m->seen, file.path.ptr, file.path.len) == 0)
		remove_path(m, file.path);
}

static void
import_changes(struct etcd_import *m, struct etcd_batch *batch)
{
	struct etcd_kv kv;

	while (etcd_batch_next(batch, &kv)) {
		m->revision = MAX(m->revision, kv.modified);
		leap_past_source(m);
		import_change(m, &kv);
	}
}

static bool
has_all_keys(const struct etcd_import *m)
{
	const char *path;
	json_t *unused;

	json_object_foreach(m->seen, path, unused) {
		const struct copy_key *k = copy_find(m->copy, slice_str(path));

		if (k == NULL || k->current == NULL)
			return false;
	}
	return true;
}

/*
 * The clients are down meanwhile, so this reads only the keys that the watch has not delivered.
 * A deletion that was missed shows in the number of keys, and takes a whole pass to find.
 */
static void
catch_up(struct etcd_import *m)
{
	struct etcd_batch page = etcd_source_page(m->source,
	    &(const struct etcd_page_request){.modified_after = m->revision});

	import_changes(m, &page);
	m->revision = page.revision;
	leap_past_source(m);
	commit_batch(m);
	if (m->n_failed > 0 || page.count != (int64_t)json_object_size(m->seen) || !has_all_keys(m))
		copy_all_keys(m);
	renew_leases(m);
}

static void
follow_changes(struct etcd_import *m)
{
	uint64_t renew_ns = 0;
	struct etcd_batch events;

	etcd_source_watch(m->source, m->revision + 1);
	gov_note("%zu keys copied; now following changes. To finish, stop the clients and press "
	    "Ctrl-C", json_object_size(m->seen));
	while (!*m->options.follow_until) {
		/* Changes that have already arrived share a commit. */
		if (etcd_source_events(m->source, m->n_items > 0 ? 0 : FOLLOW_WAIT_MS, &events))
			import_changes(m, &events);
		else if (m->n_items > 0)
			commit_batch(m);
		if (clock_now_ns() < renew_ns)
			continue;
		commit_batch(m);
		renew_leases(m);
		renew_ns = clock_now_ns() + RENEW_MS * NS_PER_MS;
	}
	commit_batch(m);
	catch_up(m);
}

/* ---- the report ---- */

/* A trailing slash is easily typed, but it is part of the prefix. */
static void
warn_of_omitted_keys(struct etcd_import *m)
{
	const struct slice prefix = slice_str(m->source->prefix), nul = slice_of("", 1);
	int64_t before, after;

	if (prefix.len == 0 || m->source->prefix[prefix.len - 1] != '/')
		return;
	if (prefix.len > 1) {
		if (etcd_source_count(m->source, slice_of(prefix.ptr, prefix.len - 1),
		    SLICE_EMPTY) > 0)
			gov_note("warning: the key %.*s is omitted, because the URL ends with a "
			    "slash", (int)prefix.len - 1, m->source->prefix);
		return;
	}
	before = etcd_source_count(m->source, nul, prefix);
	after = etcd_source_count(m->source, slice_str("0"), nul); /* the byte after a slash */
	if (before < 0 || after < 0)
		gov_note("warning: any keys that do not start with a slash are omitted; to include "
		    "them, remove the slash from the URL");
	else if (before + after > 0)
		gov_note("warning: %" PRId64 " keys that do not start with a slash are omitted; to "
		    "include them, remove the slash from the URL", before + after);
}

static int
report_import(const struct gov_args *args, const struct etcd_import *m)
{
	const json_int_t n_keys = (json_int_t)json_object_size(m->seen) + m->n_unmapped;
	json_t *leases = leases_in_use(m);
	const json_int_t n_leases = (json_int_t)json_object_size(leases);

	json_decref(leases);
	if (m->n_extra > 0)
		gov_note("kept %lld keys that exist only at the destination; use --delete to "
		    "remove them", m->n_extra);
	if (m->options.is_dry_run)
		gov_note("this is a dry run, so nothing was changed");
	if (args->json)
		gov_print_json(json_pack("{sIsIsIsIsIsIsI}", "keys", n_keys, "made", m->n_made,
		    "changed", m->n_changed, "removed", m->n_removed, "leases", n_leases,
		    "failed", m->n_failed, "source_revision", (json_int_t)m->revision));
	else
		printf("%lld keys and %lld leases at revision %" PRId64 ": %lld created, "
		    "%lld changed, %lld removed\n", n_keys, n_leases, m->revision, m->n_made,
		    m->n_changed, m->n_removed);
	return m->n_failed == 0 ? EXIT_OK : gov_fail("%lld keys could not be imported; fix the "
	    "errors above and run the same command again", m->n_failed);
}

int
etcd_import(const struct gov_args *args, struct etcd_source *source,
    const struct etcd_import_options *options)
{
	static struct etcd_import m; /* the copy refers to it for the life of the process */

	m = (struct etcd_import){.source = source, .options = *options, .key.max = SIZE_MAX,
	    .items.max = SIZE_MAX};
	if (!gov_find(args, NULL, &m.place))
		return EXIT_FAILED;
	warn_of_omitted_keys(&m);
	copy_all_keys(&m);
	if (options->follow_until != NULL)
		follow_changes(&m);
	gov_place_fini(&m.place);
	return report_import(args, &m);
}
