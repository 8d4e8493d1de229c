/*
 * load.c: reads what dump.c writes, and nothing else.
 */
#include "config.h"

#include "backup/load.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "backup/format.h"

/* Records of one entry: every attribute, and the longest paths. */
#define RECORDS_MAX (2u << 20)

struct load {
	load_read_fn *read;
	void *arg;
	struct load_facts facts;
	struct sum *sum;
	struct buf records, content;
	uint8_t block[PAX_BLOCK];
	uint8_t root[PAX_BLOCK]; /* its header, which comes again at the end */
	bool has_head, has_root, done;
	uint64_t at; /* bytes read */
	int error;
	char why[200];
};

static int fail_load(struct load *, int err, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
static int take_input(struct load *, void *, size_t len);
static int take_records(struct load *, const struct pax *);
static int read_head(struct load *);
static int read_tail(struct load *, struct slice hash);
static int read_entry(struct load *, struct load_entry *);
static bool find_tail(struct load *, struct slice *ret_hash);
static bool clean_path(struct pax *);

struct load *
load_open(load_read_fn *read, void *arg)
{
	struct load *l = calloc(1, sizeof(*l));

	if (l == NULL || (l->sum = sum_new()) == NULL) {
		free(l);
		return NULL;
	}
	l->read = read;
	l->arg = arg;
	buf_init(&l->records, RECORDS_MAX);
	buf_init(&l->content, LIMIT_FILE_MAX);
	return l;
}

void
load_close(struct load *l)
{
	if (l == NULL)
		return;
	sum_free(l->sum);
	buf_fini(&l->records);
	buf_fini(&l->content);
	free(l);
}

const struct load_facts *
load_facts(const struct load *l)
{
	return &l->facts;
}

const char *
load_why(const struct load *l)
{
	return l->why;
}

int
load_next(struct load *l, struct load_entry *ret)
{
	struct slice hash;
	struct pax p;
	int err;

	if (l->error != 0 || l->done)
		return l->error;
	buf_reset(&l->records);
	for (;;) {
		err = take_input(l, l->block, PAX_BLOCK);
		if (err != 0)
			return err;
		if (!pax_parse(l->block, &p))
			return fail_load(l, -EBADMSG, l->has_head ?
			    "the backup is damaged at byte %" PRIu64 :
			    "not a govfs backup", l->at - PAX_BLOCK);
		sum_add(l->sum, l->block, PAX_BLOCK);
		if (p.type != PAX_MORE && p.type != PAX_GLOBAL)
			break;
		err = take_records(l, &p);
		if (err == 0 && p.type == PAX_GLOBAL)
			err = read_head(l);
		else if (err == 0 && find_tail(l, &hash))
			return read_tail(l, hash);
		if (err != 0)
			return err;
		sum_add(l->sum, l->records.ptr, l->records.len);
		if (p.type == PAX_GLOBAL)
			buf_reset(&l->records);
	}
	return l->has_head ? read_entry(l, ret) :
	    fail_load(l, -EBADMSG, "a tar file, but not a govfs backup; use a file written by 'gov "
	    "backup'");
}

static int
fail_load(struct load *l, int err, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(l->why, sizeof(l->why), fmt, ap);
	va_end(ap);
	return l->error = err;
}

static int
take_input(struct load *l, void *to, size_t len)
{
	size_t got = 0;
	ssize_t n;

	for (; got < len; got += n) {
		n = l->read(l->arg, (char *)to + got, len - got);
		if (n < 0)
			return fail_load(l, n, "cannot read the backup after byte %" PRIu64 ": %s",
			    l->at + got, n == -EBADMSG ?
			    "the compressed data is damaged; use another backup" : strerror(-n));
		if (n == 0)
			return fail_load(l, -EBADMSG, l->at + got == 0 ? "the backup is empty" :
			    "the backup is truncated after byte %" PRIu64, l->at + got);
	}
	l->at += len;
	return 0;
}

/* With the zeros behind, up to a whole block. */
static int
take_padded(struct load *l, struct buf *to, uint64_t len)
{
	uint64_t padded = (len + PAX_BLOCK - 1) / PAX_BLOCK * PAX_BLOCK;
	uint8_t *p;

	buf_reset(to);
	if (padded > to->max)
		return fail_load(l, -EBADMSG,
		    "the backup is damaged at byte %" PRIu64 ": an entry exceeds the size limit",
		    l->at);
	if (padded == 0)
		return 0;
	p = buf_grow(to, padded);
	if (p == NULL)
		return fail_load(l, -ENOMEM, "out of memory");
	return take_input(l, p, padded);
}

/* They stay in l->records with their padding, which is part of the hash. */
static int
take_records(struct load *l, const struct pax *p)
{
	int err = take_padded(l, &l->records, p->size);

	for (size_t i = p->size; err == 0 && i < l->records.len; i++)
		if (l->records.ptr[i] != 0)
			err = fail_load(l, -EBADMSG, "the backup is damaged before byte %" PRIu64,
			    l->at);
	return err;
}

static int
read_head(struct load *l)
{
	struct slice left = buf_slice(&l->records), key, value;
	unsigned version = 0;
	char text[200];

	if (!pax_next(&left, &key, &value) || l->has_head ||
	    !slice_eq(key, slice_str("comment")))
		return fail_load(l, -EBADMSG, "a tar file, but not a govfs backup; use a file "
		    "written by 'gov backup'");
	snprintf(text, sizeof(text), "%.*s", (int)value.len,
	    (const char *)value.ptr);
	if (sscanf(text, FORMAT_HEAD_READ, &version, l->facts.cluster,
	    &l->facts.rev, &l->facts.time_s) != 4)
		return fail_load(l, -EBADMSG, version > 1 ?
		    "the backup was written by a newer govfs; upgrade govfs to read it" :
		    "a tar file, but not a govfs backup; use a file written by 'gov backup'");
	l->has_head = true;
	return 0;
}

/* The hash that the records end with, if they do. */
static bool
find_tail(struct load *l, struct slice *ret_hash)
{
	struct slice left = buf_slice(&l->records), key, value;
	uint64_t n;
	char text[200];

	while (pax_next(&left, &key, &value)) {
		if (!slice_eq(key, slice_str("comment")) ||
		    value.len < FORMAT_SUM || value.len >= sizeof(text))
			continue;
		memcpy(text, value.ptr, value.len);
		text[value.len] = '\0';
		if (sscanf(text, FORMAT_TAIL_READ, &n) != 1)
			continue;
		*ret_hash = slice_of((const char *)value.ptr + value.len -
		    FORMAT_SUM, FORMAT_SUM);
		return true;
	}
	return false;
}

/* What is behind the hash has but one right content. */
static int
read_tail(struct load *l, struct slice hash)
{
	static const uint8_t zeros[PAX_BLOCK];
	char sum[FORMAT_SUM + 1];
	ssize_t n;

	sum_add(l->sum, l->records.ptr, (const uint8_t *)hash.ptr - l->records.ptr);
	sum_print(l->sum, sum);
	if (!slice_eq(hash, slice_str(sum)))
		return fail_load(l, -EBADMSG, "the backup is damaged: checksum mismatch; use "
		    "another backup");
	if (take_input(l, l->block, PAX_BLOCK) != 0)
		return l->error;
	n = memcmp(l->block, l->root, PAX_BLOCK);
	for (int i = 0; i < 2 && n == 0; i++) {
		if (take_input(l, l->block, PAX_BLOCK) != 0)
			return l->error;
		n = memcmp(l->block, zeros, PAX_BLOCK);
	}
	/* Tapes and dd(1) add zeros. */
	while (n == 0 && (n = l->read(l->arg, l->block, PAX_BLOCK)) > 0)
		n = memcmp(l->block, zeros, n);
	if (n != 0)
		return fail_load(l, -EBADMSG, "the backup is damaged at its end; use another "
		    "backup");
	l->done = true;
	return 0;
}

static int
read_entry(struct load *l, struct load_entry *ret)
{
	struct slice left, key, value;
	struct load_entry e = {.xattrs = buf_slice(&l->records)};
	bool good = pax_parse(l->block, &e.pax);

	for (left = e.xattrs; good && pax_next(&left, &key, &value);)
		good = pax_apply(&e.pax, key, value);
	if (!good || !clean_path(&e.pax))
		return fail_load(l, -EBADMSG, "the backup is damaged before byte %" PRIu64,
		    l->at);
	if (take_padded(l, &l->content, e.pax.size) != 0)
		return l->error;
	sum_add(l->sum, l->content.ptr, l->content.len);
	e.content = slice_of(l->content.ptr, e.pax.size);
	if (!l->has_root)
		memcpy(l->root, l->block, PAX_BLOCK);
	l->has_root = true;
	l->facts.n_entries++;
	l->facts.bytes += e.pax.size;
	*ret = e;
	return 1;
}

/* Whoever wrote it: nothing outside of where it is unpacked is meant. */
static bool
clean_path(struct pax *p)
{
	const char *s = p->path.ptr, *end = s + p->path.len, *slash;
	size_t len;

	if (slice_eq(p->path, slice_str("."))) {
		p->path.len = 0;
		return p->type == PAX_DIR;
	}
	for (; s <= end; s += len + 1) {
		slash = memchr(s, '/', end - s);
		len = slash != NULL ? slash - s : end - s;
		if (len == 0 || len > LIMIT_NAME ||
		    memchr(s, '\0', len) != NULL ||
		    slice_eq(slice_of(s, len), slice_str(".")) ||
		    slice_eq(slice_of(s, len), slice_str("..")))
			return false;
	}
	return true;
}

static bool
comment_as_xattr(struct slice *value, char ret_name[LIMIT_XATTR_NAME + 1])
{
	static const struct {
		const char *prefix, *name;
	} known[] = {{FORMAT_ZNODE, FORMAT_ZNODE_XATTR}, {FORMAT_LINK_LIFETIME, FORMAT_LIFETIME}};

	for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++) {
		const size_t len = strlen(known[i].prefix);

		if (slice_begins(*value, known[i].prefix)) {
			(void)stpcpy(ret_name, known[i].name);
			*value = slice_of((const char *)value->ptr + len, value->len - len);
			return true;
		}
	}
	return false;
}

bool
load_xattr(struct slice *xattrs, char ret_name[LIMIT_XATTR_NAME + 1],
    struct slice *ret_value)
{
	const size_t skip = sizeof(FORMAT_XATTR) - 1;
	struct slice key;

	while (pax_next(xattrs, &key, ret_value)) {
		const char *from = key.ptr, *end = from + key.len;
		size_t len = 0;

		if (slice_eq(key, slice_str("comment")) && comment_as_xattr(ret_value, ret_name))
			return true;
		if (key.len <= skip || memcmp(from, FORMAT_XATTR, skip) != 0)
			continue;
		for (from += skip; from < end && len < LIMIT_XATTR_NAME; len++) {
			bool coded = end - from >= 3 && from[0] == '%';

			ret_name[len] = !coded ? *from : from[2] == 'D' ? '=' : '%';
			from += coded ? 3 : 1;
		}
		ret_name[len] = '\0';
		return true;
	}
	return false;
}
