/*
 * keypath.c: converting keys to paths and back.
 */
#include "config.h"

#include "keyspace/keypath.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "command/deal.h"
#include "keyspace/escape.h"

#define BARE "%bare"
#define EMPTY "%empty"

enum { KEPT_NAME_BYTES = 64 }; /* an abbreviated UTF-8 name keeps at least this much */

static bool
append_name(struct key_path *p, struct slice name)
{
	if (name.len == 0 || p->path.len + 1 + name.len > sizeof(p->bytes))
		return false;
	if (p->path.len > 0)
		p->bytes[p->path.len++] = '/';
	p->path.len += slice_copy(p->bytes + p->path.len, name).len;
	return true;
}

/* `sed -i' names its temporary file sedXXXXXX.  Keys get another name, so that file is no key. */
static bool
is_sed_name(struct slice name)
{
	bool matches = name.len == strlen("sedXXXXXX") && slice_begins(name, "sed");

	for (size_t i = 0; matches && i < name.len; i++)
		matches = isalnum(((const uint8_t *)name.ptr)[i]);
	return matches;
}

static struct slice
escape_component(struct slice name, char file[GATE_NAME_BYTES], struct slice *ret_label)
{
	if (name.len == 0)
		return slice_str(EMPTY);
	if (!is_sed_name(name))
		return slice_of(file, gate_escape(name, file, ret_label));
	/* A mark at the end keeps each prefix of the key a prefix of the path. */
	file[slice_copy(file, name).len] = '%';
	return slice_of(file, name.len + 1);
}

/* Returns the component at *offset, and moves *offset past the slash after it. */
static struct slice
next_component(struct slice text, size_t *offset)
{
	const char *start = (const char *)text.ptr + *offset;
	const char *slash = memchr(start, '/', text.len - *offset);
	size_t len = slash != NULL ? (size_t)(slash - start) : text.len - *offset;

	*offset += len + 1;
	return slice_of(start, len);
}

bool
etcd_key_to_path(struct slice key, struct key_path *ret)
{
	size_t offset = slice_begins(key, "/");

	ret->path = slice_of(ret->bytes, 0);
	ret->label = SLICE_EMPTY;
	if (key.len == 0 || key.len > LIMIT_ETCD_KEY)
		return false;
	if (offset == 0)
		(void)append_name(ret, slice_str(BARE));
	while (offset <= key.len) {
		struct slice name = next_component(key, &offset), label = SLICE_EMPTY;
		char file[GATE_NAME_BYTES];

		if (!append_name(ret, escape_component(name, file, &label)))
			return false;
		if (label.len > 0)
			ret->label = key;
	}
	return true;
}

static bool
unescape_path(struct slice path, struct buf *ret)
{
	size_t offset = slice_begins(path, BARE "/") ? sizeof(BARE) : 0;

	for (bool slash = offset == 0; offset < path.len; slash = true) {
		struct slice name = next_component(path, &offset);

		if (slash)
			buf_u8(ret, '/');
		if (name.len > 0 && ((const char *)name.ptr)[name.len - 1] == '%')
			buf_raw(ret, name.ptr, name.len - 1);
		else if (!slice_eq(name, slice_str(EMPTY)) &&
		    !gate_unescape(name, SLICE_EMPTY, ret))
			return false;
	}
	return true;
}

bool
etcd_path_to_key(struct slice path, struct slice label, struct buf *ret)
{
	struct key_path check;

	buf_reset(ret);
	if (!unescape_path(path, ret)) {
		buf_reset(ret);
		buf_raw(ret, label.ptr, label.len);
	}
	/* Otherwise two files, such as a and %bare/%empty/a, could be the same key. */
	return buf_error(ret) == 0 && etcd_key_to_path(buf_slice(ret), &check) &&
	    slice_eq(check.path, path);
}

/* Returns the length of the prefix up to and including its last slash. */
static size_t
directory_length(struct slice prefix)
{
	const char *slash = prefix.len > 0 ? memrchr(prefix.ptr, '/', prefix.len) : NULL;

	return slash != NULL ? (size_t)(slash - (const char *)prefix.ptr) + 1 : 0;
}

bool
etcd_prefix_to_directory(struct slice prefix, struct key_path *ret)
{
	size_t len = directory_length(prefix);

	/* If the path is too long, no key has the prefix, so any directory is correct. */
	if (len > 1)
		return etcd_key_to_path(slice_of(prefix.ptr, len - 1), ret) && len == prefix.len;
	ret->path = slice_copy(ret->bytes, slice_str(len == 0 && prefix.len > 0 ? BARE : ""));
	return prefix.len == 0;
}

void
etcd_prefix_to_path_prefix(struct slice prefix, struct key_path *ret)
{
	size_t start = directory_length(prefix), len = 0;
	const uint8_t *name = (const uint8_t *)prefix.ptr + start;

	(void)etcd_prefix_to_directory(prefix, ret);
	/* Whether other bytes are escaped can depend on the rest of the name. */
	while (start + len < prefix.len && len < KEPT_NAME_BYTES && isalpha(name[0]) &&
	    (isalnum(name[len]) || (name[len] != '\0' && strchr("-_.:", name[len]) != NULL)))
		len++;
	(void)append_name(ret, slice_of(name, len));
}

void
etcd_lease_to_path(int64_t id, struct key_path *ret)
{
	snprintf(ret->bytes, sizeof(ret->bytes), "%s/%016" PRIx64, KEY_LEASES, (uint64_t)id);
	ret->path = slice_str(ret->bytes);
	ret->label = SLICE_EMPTY;
}
