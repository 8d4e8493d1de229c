/*
 * dump.c: a walk through the tree, which goes on where it stopped.
 *
 * A backup goes at its client's pace, so it reads a snapshot and holds no pages of the store
 * between two parts.  Names that outlast a part are copied.
 */
#include "config.h"

#include "backup/dump.h"

#include <sys/stat.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <uthash.h>

#include "backup/format.h"
#include "backup/pax.h"
#include "backup/pending.h"
#include "backup/settings.h"
#include "base/hex.h"
#include "base/limits_accounts.h"
#include "base/posix_acl.h"
#include "tree/keys.h"
#include "tree/schema.h"
#include "tree/life_text.h"
#include "tree/tree.h"

/* A directory on the way, and the newest name in it that was looked at. */
struct dump_level {
	uint64_t ino; /* 0: a pending rollback brings it back */
	const struct pending_path *returning; /* the next entry that such a rollback brings back */
	struct tree_life life;
	struct slice name;
	struct slice mortal; /* the next that ends with a session; empty: none */
	size_t path_len;     /* of the directory's own */
	char name_copy[LIMIT_NAME], mortal_copy[LIMIT_NAME];
};

/* Where a file with several names came first. */
struct linked_file {
	uint64_t ino;
	uint64_t dir;
	struct slice name;
	UT_hash_handle hh;
	char name_copy[];
};

struct dump {
	struct store_txn *txn;
	struct tree_meta meta;
	struct dump_conf conf;
	struct sum *sum;
	struct linked_file *seen;
	struct pending *pending;
	struct buf path, link, records, old;
	uint64_t n_entries;
	unsigned depth; /* levels in use; 0: the root has not been entered */
	bool done;
	int error;
	struct dump_level levels[LIMIT_DEPTH + 2];
};

static bool is_history(struct slice key);
static struct slice copy_name(struct dump *, char *to, struct slice name);
static void write_head(struct dump *, struct buf *);
static void write_tail(struct dump *, struct buf *, size_t from);
static void step_on(struct dump *, struct buf *);
static void visit_name(struct dump *, struct buf *, const struct dump_level *,
    const struct tree_name *);
static void visit_returning(struct dump *, struct buf *, struct dump_level *);
static void roll_back(struct dump *, const struct pending_path *, struct attr *,
    struct trial_path *ret);
static void push_dir(struct dump *, uint64_t ino, const struct pending_path *,
    const struct tree_life *);
static void find_mortal(struct dump *, struct dump_level *, struct slice after);
static bool is_momentary(const struct dump_level *, struct slice name,
    const struct attr *, const struct tree_life *);
static void find_first(struct dump *, const struct attr *,
    const struct dump_level *);
static void put_first_path(struct dump *, const struct linked_file *);
static void put_entry(struct dump *, struct buf *, const struct attr *,
    const struct tree_life *above, const struct tree_life *, const struct trial_path *old);
static void record_xattrs(struct dump *, const struct attr *, const struct trial_path *old);
static void record_counters(struct dump *, uint64_t ino);
static void put_life(struct dump *, const struct tree_life *above,
    const struct tree_life *);

int
dump_open(struct store *store, const struct dump_conf *conf, struct dump **ret)
{
	struct dump *d = calloc(1, sizeof(*d));
	struct store_txn *txn;
	int err;

	if (d == NULL || (d->sum = sum_new()) == NULL) {
		free(d);
		return -ENOMEM;
	}
	d->txn = txn = store_snapshot(store, is_history);
	store_careful(txn);
	d->conf = *conf;
	buf_init(&d->old, SIZE_MAX);
	buf_init(&d->path, (LIMIT_DEPTH + 2) * (LIMIT_NAME + 1));
	buf_init(&d->link, (LIMIT_DEPTH + 2) * (LIMIT_NAME + 1));
	buf_init(&d->records, 2 * LIMIT_XATTRS * (LIMIT_XATTR_NAME +
	    LIMIT_XATTR_VALUE) + 2 * LIMIT_CREDENTIAL_BYTES);
	if (!tree_meta_get(txn, &d->meta)) {
		err = store_error(txn);
		dump_close(d);
		return err != 0 ? err : -ENOENT;
	}
	store_release(txn);
	txn = store_begin(store, STORE_READ); /* the same state, but with history */
	d->pending = pending_read(txn);
	store_abort(txn);
	if (d->pending == NULL) {
		dump_close(d);
		return -ENOMEM;
	}
	*ret = d;
	return 0;
}

void
dump_close(struct dump *d)
{
	struct linked_file *s, *next;

	if (d == NULL)
		return;
	HASH_ITER (hh, d->seen, s, next) {
		HASH_DEL(d->seen, s);
		free(s);
	}
	buf_fini(&d->path);
	buf_fini(&d->link);
	buf_fini(&d->records);
	buf_fini(&d->old);
	pending_free(d->pending);
	sum_free(d->sum);
	store_abort(d->txn);
	free(d);
}

uint64_t
dump_rev(const struct dump *d)
{
	return d->meta.rev;
}

uint64_t
dump_nodes(const struct dump *d)
{
	return d->meta.n_inodes;
}

int
dump_more(struct dump *d, struct buf *out, size_t enough)
{
	size_t from = out->len;

	if (d->n_entries == 0)
		write_head(d, out);
	while (d->depth > 0 && d->error == 0 && out->len - from < enough)
		step_on(d, out);
	if (d->error == 0)
		d->error = store_error(d->txn);
	if (d->error == 0)
		d->error = buf_error(out);
	if (d->error != 0)
		return d->error;
	if (d->depth == 0 && !d->done)
		write_tail(d, out, from);
	else
		sum_add(d->sum, out->ptr + from, out->len - from);
	store_release(d->txn);
	return buf_error(out) != 0 ? buf_error(out) : !d->done;
}

/* History is not backed up, and under load it is most of what changes. */
static bool
is_history(struct slice key)
{
	switch (*(const uint8_t *)key.ptr) {
	case FAMILY_PAST:
	case FAMILY_RECORD:
	case FAMILY_RECORD_NODE:
	case FAMILY_RECORD_GROUP:
	case FAMILY_PACK:
	case FAMILY_JOURNAL_ROW:
	case FAMILY_JOURNAL_FILE:
		return true;
	default:
		return false;
	}
}

static struct slice
copy_name(struct dump *d, char *to, struct slice name)
{
	if (name.len <= LIMIT_NAME)
		return slice_copy(to, name);
	d->error = -EUCLEAN;
	return SLICE_EMPTY;
}

static void
write_head(struct dump *d, struct buf *out)
{
	struct pax p = {.type = PAX_GLOBAL, .path = slice_str(FORMAT_HEAD_NAME),
	    .mtime_ns = d->conf.now_ns};
	struct tree_life life = {0}, none = {0};
	char cluster[2 * sizeof(d->conf.cluster) + 1], text[160];
	struct attr root;

	hex_print(d->conf.cluster, sizeof(d->conf.cluster), cluster);
	snprintf(text, sizeof(text), FORMAT_HEAD, cluster, d->meta.rev,
	    d->conf.now_ns / UINT64_C(1000000000));
	buf_reset(&d->records);
	pax_record(&d->records, "comment", slice_str(text));
	(void)pax_header(out, &p, buf_slice(&d->records));
	if (!tree_node_get(d->txn, TREE_ROOT, &root)) {
		d->error = -EUCLEAN;
		return;
	}
	(void)tree_life_get(d->txn, TREE_ROOT, &life);
	buf_raw(&d->path, ".", 1);
	put_entry(d, out, &root, &none, &life, NULL);
	buf_reset(&d->path);
	push_dir(d, TREE_ROOT, NULL, &life);
}

/* The hash is of all that stands before it, in this very header, too. */
static void
write_tail(struct dump *d, struct buf *out, size_t from)
{
	struct pax p = {.type = PAX_DIR, .path = slice_str(".")};
	char text[160], zeros[FORMAT_SUM + 1], sum[FORMAT_SUM + 1];
	struct attr root = {0};
	size_t at;

	memset(zeros, '0', FORMAT_SUM);
	zeros[FORMAT_SUM] = '\0';
	(void)tree_node_get(d->txn, TREE_ROOT, &root);
	p.mode = root.mode & 07777;
	p.uid = root.uid;
	p.gid = root.gid;
	p.atime_ns = root.atime_ns;
	p.mtime_ns = root.mtime_ns;
	snprintf(text, sizeof(text), FORMAT_TAIL "%s", d->n_entries, zeros);
	buf_reset(&d->records);
	pax_record(&d->records, "comment", slice_str(text));
	at = pax_header(out, &p, buf_slice(&d->records));
	d->done = true;
	if (buf_error(out) != 0)
		return;
	at -= FORMAT_SUM + 1; /* and the end of the line */
	sum_add(d->sum, out->ptr + from, at - from);
	sum_print(d->sum, sum);
	memcpy(out->ptr + at, sum, FORMAT_SUM);
	(void)buf_grow(out, 2 * PAX_BLOCK);
}

/* The next name of the innermost directory, or back out of it. */
static void
step_on(struct dump *d, struct buf *out)
{
	struct dump_level *l = &d->levels[d->depth - 1];
	struct tree_name n;
	struct slice name;
	const bool has_name = l->ino != 0 && tree_name_next(d->txn, l->ino, l->name, &name, &n);

	d->path.len = l->path_len;
	if (l->returning != NULL && (!has_name || slice_cmp(l->returning->name, name) <= 0)) {
		visit_returning(d, out, l);
		return;
	}
	if (!has_name) {
		d->depth--;
		return;
	}
	l->name = copy_name(d, l->name_copy, name);
	if (l->mortal.len != 0 && slice_eq(l->name, l->mortal)) {
		find_mortal(d, l, l->name);
		return;
	}
	if (l->path_len != 0)
		buf_u8(&d->path, '/');
	buf_raw(&d->path, l->name.ptr, l->name.len);
	visit_name(d, out, l, &n);
}

static void
visit_name(struct dump *d, struct buf *out, const struct dump_level *l,
    const struct tree_name *n)
{
	const struct pending_path *change = pending_change(d->pending, n->ino);
	struct tree_life life = {0};
	struct trial_path old = {0};
	struct attr a;

	if (!tree_node_get(d->txn, n->ino, &a)) {
		d->error = -EUCLEAN;
		return;
	}
	(void)tree_life_get(d->txn, n->ino, &life);
	if (is_momentary(l, l->name, &a, &life) || pending_removes(d->pending, l->ino, l->name))
		return;
	if (change != NULL)
		roll_back(d, change, &a, &old);
	buf_reset(&d->link);
	if (!S_ISDIR(a.mode) && a.nlink > 1)
		find_first(d, &a, l);
	put_entry(d, out, &a, &l->life, &life, change != NULL ? &old : NULL);
	if (S_ISDIR(a.mode))
		push_dir(d, n->ino, NULL, &life);
}

static void
visit_returning(struct dump *d, struct buf *out, struct dump_level *l)
{
	const struct pending_path *p = l->returning;
	struct attr a = {.atime_ns = d->conf.now_ns};
	struct trial_path old = {0};

	l->returning = p->next;
	roll_back(d, p, &a, &old);
	buf_reset(&d->link);
	buf_reset(&d->path);
	buf_raw(&d->path, p->path, strlen(p->path));
	put_entry(d, out, &a, &l->life, &l->life, &old);
	if (S_ISDIR(a.mode))
		push_dir(d, 0, p, &l->life);
}

/* Gives `a' the attributes that the rollback would, and reads the old content. */
static void
roll_back(struct dump *d, const struct pending_path *p, struct attr *a, struct trial_path *ret)
{
	if (!tree_trial_path_get(d->txn, p->rev, p->idx, &d->old, ret))
		d->error = -EUCLEAN;
	a->mode = p->was.mode;
	a->uid = p->was.uid;
	a->gid = p->was.gid;
	a->mtime_ns = d->conf.now_ns;
}

static void
push_dir(struct dump *d, uint64_t ino, const struct pending_path *returning,
    const struct tree_life *life)
{
	struct dump_level *l = &d->levels[d->depth];

	if (d->depth == LIMIT_DEPTH + 2) {
		d->error = -EUCLEAN;
		return;
	}
	d->depth++;
	*l = (struct dump_level){.ino = ino, .life = *life, .path_len = d->path.len,
	    .returning = pending_returning(d->pending, ino, returning)};
	find_mortal(d, l, SLICE_EMPTY);
}

static void
find_mortal(struct dump *d, struct dump_level *l, struct slice after)
{
	uint64_t dir, session;
	struct slice name;

	l->mortal = SLICE_EMPTY;
	if (tree_name_life_next(d->txn, l->ino, after, &dir, &name, &session) &&
	    dir == l->ino)
		l->mortal = copy_name(d, l->mortal_copy, name);
}

/* True of this moment only: who holds it, or is there. */
static bool
is_momentary(const struct dump_level *l, struct slice name, const struct attr *a,
    const struct tree_life *life)
{
	if (l->ino == TREE_ROOT && slice_eq(name, slice_str("nodes")))
		return true;
	return life->session != 0 || life->doomed ||
	    (life->kind >= LIFE_SESSION && !S_ISDIR(a->mode));
}

/* d->link says where the file came first, unless that is here. */
static void
find_first(struct dump *d, const struct attr *a, const struct dump_level *l)
{
	struct linked_file *s;

	HASH_FIND(hh, d->seen, &a->ino, sizeof(a->ino), s);
	if (s != NULL) {
		put_first_path(d, s);
		return;
	}
	s = malloc(sizeof(*s) + l->name.len);
	if (s == NULL) {
		d->error = -ENOMEM;
		return;
	}
	*s = (struct linked_file){.ino = a->ino, .dir = l->ino};
	s->name = slice_copy(s->name_copy, l->name);
	HASH_ADD(hh, d->seen, ino, sizeof(s->ino), s);
}

static void
put_first_path(struct dump *d, const struct linked_file *s)
{
	struct slice names[LIMIT_DEPTH + 2] = {s->name};
	uint64_t dir = s->dir;
	unsigned n = 1;

	for (; dir != TREE_ROOT; n++) {
		if (n == LIMIT_DEPTH + 2 || !tree_backlink_next(d->txn, dir, 0,
		    SLICE_EMPTY, &dir, &names[n])) {
			d->error = -EUCLEAN;
			return;
		}
	}
	while (n-- > 0) {
		buf_raw(&d->link, names[n].ptr, names[n].len);
		if (n > 0)
			buf_u8(&d->link, '/');
	}
}

static void
record_link_lifetime(struct dump *d, const struct tree_life *life)
{
	char text[sizeof(FORMAT_LINK_LIFETIME) + TREE_LIFE_TEXT] = FORMAT_LINK_LIFETIME;

	tree_life_print(life, text + strlen(text));
	pax_record(&d->records, "comment", slice_str(text));
}

/* An entry for d->path; d->link: where the same file came first.  `old' is what a pending rollback
 * brings back, or NULL.  If the node is gone until then, a->ino is 0. */
static void
put_entry(struct dump *d, struct buf *out, const struct attr *a,
    const struct tree_life *above, const struct tree_life *life, const struct trial_path *old)
{
	struct pax p = {.type = S_ISDIR(a->mode) ? PAX_DIR : PAX_FILE,
	    .path = buf_slice(&d->path), .link = buf_slice(&d->link),
	    .mode = a->mode & 07777, .uid = a->uid, .gid = a->gid,
	    .atime_ns = a->atime_ns, .mtime_ns = a->mtime_ns};
	struct slice content = SLICE_EMPTY;

	buf_reset(&d->records);
	if (p.link.len != 0) {
		p.type = PAX_LINK;
	} else if (S_ISLNK(a->mode)) {
		p.type = PAX_SYMLINK;
		p.link = old != NULL ? old->content : tree_content(d->txn, a->ino);
		if (above->kind != LIFE_FOREVER || life->kind != LIFE_FOREVER)
			record_link_lifetime(d, life);
	} else {
		put_life(d, above, life);
		record_xattrs(d, a, old);
		if (a->ino != 0 && S_ISDIR(a->mode))
			settings_record(d->txn, a->ino, &d->records);
		if (a->ino > TREE_ROOT && (S_ISDIR(a->mode) || life->kind == LIFE_FOREVER))
			record_counters(d, a->ino);
	}
	if (p.type == PAX_FILE)
		content = old != NULL ? old->content : tree_content(d->txn, a->ino);
	p.size = content.len;
	(void)pax_header(out, &p, buf_slice(&d->records));
	buf_raw(out, content.ptr, content.len);
	buf_pad(out, PAX_BLOCK);
	if (buf_error(&d->records) != 0)
		d->error = buf_error(&d->records);
	d->n_entries++;
}

/* A restored tree whose gateway has not started yet has seeds instead of keys. */
static void
record_counters(struct dump *d, uint64_t ino)
{
	const struct dump_level *l = &d->levels[d->depth - 1];
	char text[sizeof(FORMAT_ZNODE) + KEY_COUNTERS_TEXT] = FORMAT_ZNODE;
	struct key_counters counters = {0};
	const struct space *space = space_of_path(buf_slice(&d->path));
	struct tree_key key = {0};

	if (tree_key_get(d->txn, l->ino, l->name, &key))
		tree_key_counters(d->txn, &key, &counters);
	else
		(void)tree_key_seed_get(d->txn, ino, &counters);
	if (key.facts.value != 0 && space != NULL && space->has_journal) {
		counters.created = key.facts.created;
		counters.modified = key.facts.modified;
	}
	if (space != NULL && space->is_flat)
		counters.n_made = counters.mark = 0; /* no sequences; leases are not backed up */
	if (key_counters_are_zero(&counters))
		return;
	key_counters_print(&counters, text + strlen(text));
	pax_record(&d->records, "comment", slice_str(text));
}

static void
record_xattr(struct dump *d, struct slice name, struct slice value)
{
	char key[sizeof(FORMAT_XATTR) + 3 * LIMIT_XATTR_NAME], *to = stpcpy(key, FORMAT_XATTR);

	for (size_t i = 0; i < name.len && i < LIMIT_XATTR_NAME; i++) {
		char c = ((const char *)name.ptr)[i];

		/* As GNU tar has it: a '=' would end the name. */
		if (c == '=' || c == '%')
			to = stpcpy(to, c == '=' ? "%3D" : "%25");
		else
			*to++ = c;
	}
	*to = '\0';
	pax_record(&d->records, key, value);
}

static void
record_xattrs(struct dump *d, const struct attr *a, const struct trial_path *old)
{
	struct slice name = SLICE_EMPTY, value;
	uint8_t acl[LIMIT_XATTR_VALUE];
	struct reader r;

	while (a->ino != 0 && tree_xattr_next(d->txn, a->ino, name, &name, &value)) {
		if (old != NULL && slice_eq(name, slice_str(POSIX_ACL_ACCESS)))
			value = posix_acl_chmod(value, a->mode, acl);
		record_xattr(d, name, value);
	}
	reader_init(&r, a->ino == 0 ? old->xattrs : SLICE_EMPTY);
	while (reader_ok(&r) && reader_left(&r) != 0) {
		name = reader_slice16(&r, LIMIT_XATTR_NAME);
		record_xattr(d, name, reader_slice16(&r, UINT16_MAX));
	}
}

/* Only where it isn't what the directory gives to all that is made in it. */
static void
put_life(struct dump *d, const struct tree_life *above,
    const struct tree_life *life)
{
	static const char *const words[] = {[LIFE_FOREVER] = "forever",
	    [LIFE_SESSION] = "session", [LIFE_OPEN] = "open",
	    [LIFE_PROCESS] = "process"};
	bool same = life->kind == above->kind && life->ttl_ms == above->ttl_ms;
	bool whole = life->ttl_ms % 1000 == 0;
	char text[40];

	/* What else a directory gives stands for who makes the file. */
	if (same && !life->set && life->kind <= LIFE_TTL)
		return;
	if (life->kind == LIFE_TTL)
		snprintf(text, sizeof(text), "ttl=%" PRIu64 "%s",
		    life->ttl_ms / (whole ? 1000 : 1), whole ? "s" : "ms");
	else
		snprintf(text, sizeof(text), "%s", words[life->kind]);
	pax_record(&d->records, FORMAT_XATTR FORMAT_LIFETIME, slice_str(text));
}
