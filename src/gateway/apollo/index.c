/*
 * index.c: see index.h.
 */
#include "config.h"

#include "base/hash.h"
#include "apollo/index.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>
#include <utlist.h>
#include <xxhash.h>

#include "command/command.h"
#include "gate/gate.h"
#include "keyspace/escape.h"

static bool
has_suffix(struct slice name, const char *suffix)
{
	size_t n = strlen(suffix);

	return name.len > n && strncasecmp((const char *)name.ptr + name.len - n, suffix, n) == 0;
}

struct slice
apollo_strip_properties(struct slice name)
{
	if (has_suffix(name, APOLLO_PROPERTIES))
		name.len -= strlen(APOLLO_PROPERTIES);
	return name;
}

const char *
apollo_content_type(struct slice name)
{
	static const char *const types[][2] = {
	    {".json", "application/json;charset=UTF-8"},
	    {".txt", "text/plain;charset=UTF-8"},
	    {".xml", "application/xml;charset=UTF-8"},
	    {".yaml", "application/yaml;charset=UTF-8"},
	    {".yml", "application/yaml;charset=UTF-8"},
	};

	for (size_t i = 0; i < sizeof(types) / sizeof(*types); i++) {
		if (has_suffix(name, types[i][0]))
			return types[i][1];
	}
	return NULL;
}

static struct apollo_namespace *
find_namespace(struct apollo_index *index, struct slice owner, struct slice file)
{
	char key[2 * GATE_NAME_BYTES];
	size_t len = slice_copy(key, owner).len;
	struct apollo_namespace *ns;

	key[len++] = '/';
	for (size_t i = 0; i < file.len; i++)
		key[len++] = (char)tolower(((const unsigned char *)file.ptr)[i]);
	/* Every application has its own default namespace, so that one is never public. */
	if (slice_eq(slice_of(key, len), slice_str(APOLLO_PUBLIC "/application.properties")))
		return NULL;
	HASH_FIND(hh, index->namespaces, key, (unsigned)len, ns);
	if (ns != NULL)
		return ns;
	ns = gate_allocate(sizeof(*ns) + len);
	ns->owner = slice_of(memcpy(ns + 1, key, len), owner.len);
	HASH_ADD_KEYPTR(hh, index->namespaces, ns->owner.ptr, (unsigned)len, ns);
	return ns;
}

struct apollo_namespace *
apollo_index_get(struct apollo_index *index, struct slice owner, struct slice name)
{
	char whole[LIMIT_NAME + sizeof(APOLLO_PROPERTIES)], file[GATE_NAME_BYTES];
	struct slice label;

	if (name.len > LIMIT_NAME)
		return NULL;
	name = slice_copy(whole, apollo_strip_properties(name));
	if (apollo_content_type(name) == NULL)
		name.len += slice_copy(whole + name.len, slice_str(APOLLO_PROPERTIES)).len;
	return find_namespace(index, owner, slice_of(file, gate_escape(name, file, &label)));
}

struct apollo_namespace *
apollo_index_update(struct apollo_index *index, const struct copy_update *u)
{
	struct slice rest = u->path, owner = path_next(&rest), directory = path_next(&rest);
	struct slice name = path_next(&rest);
	struct apollo_namespace *ns = NULL;
	struct apollo_file *f;

	if (name.len > 0 && rest.len == 0)
		ns = find_namespace(index, owner, name);
	if (ns == NULL)
		return NULL;
	DL_SEARCH_SCALAR(ns->files, f, version, u->old);
	if (f != NULL) {
		DL_DELETE(ns->files, f);
		copy_version_release(f->version);
		json_decref(f->values);
		free(f);
	}
	if (u->now != NULL) {
		f = gate_allocate(sizeof(*f) + u->path.len);
		f->path = slice_copy(f + 1, u->path);
		f->directory = slice_of((const char *)f->path.ptr + owner.len + 1, directory.len);
		f->version = copy_version_hold(u->now);
		DL_APPEND(ns->files, f);
	}
	return ns;
}

void
apollo_index_release(struct apollo_index *index, struct apollo_namespace *ns)
{
	if (ns == NULL || ns->files != NULL || ns->watches != NULL)
		return;
	HASH_DEL(index->namespaces, ns);
	free(ns);
}

static json_t *
wrap_content(struct slice text, struct properties_error *ret_error)
{
	size_t skip = slice_begins(text, "\xef\xbb\xbf") ? 3 : 0;
	json_t *values = NULL;

	if (memchr(text.ptr, '\0', text.len) == NULL)
		values = json_pack("{ss%}", "content", (const char *)text.ptr + skip,
		    text.len - skip);
	if (values == NULL)
		*ret_error = (struct properties_error){.line = 1,
		    .reason = "the file is not UTF-8 text; convert it with iconv"};
	return values;
}

bool
apollo_file_parse(struct apollo_file *f)
{
	const char *key;
	json_t *value;
	size_t len;

	if (f->values != NULL || f->error.reason != NULL)
		return f->values != NULL;
	f->values = apollo_content_type(f->path) != NULL ?
	    wrap_content(f->version->value, &f->error) :
	    properties_parse(f->version->value, &f->error);
	if (f->values == NULL)
		return false;
	json_object_keylen_foreach (f->values, key, len, value) {
		f->hash = XXH3_64bits_withSeed(json_string_value(value), json_string_length(value),
		    XXH3_64bits_withSeed(key, len, f->hash));
	}
	return true;
}
