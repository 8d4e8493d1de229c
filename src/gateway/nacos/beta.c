/*
 * beta.c: beta releases.  GROUP/%beta/ADDRESS/DATA_ID overrides GROUP/DATA_ID for one client.
 *
 * They are below the group's directory, so that its permissions and rules cover them.
 */
#include "config.h"

#include "nacos/nacos_internal.h"

#include <stdio.h>

#include "base/split.h"
#include "gate/fetches.h"

#define BETAS "/%beta"

/* Returns the file name of the configuration. */
static struct slice
find_directory(const char *config, struct nacos_path *ret)
{
	const char *name = strrchr(config, '/');

	(void)snprintf(ret->text, sizeof(ret->text), "%.*s%s", (int)(name - config), config, BETAS);
	return slice_str(name + 1);
}

static void
append_file(struct nacos_path *path, struct slice file)
{
	size_t len = strlen(path->text);

	(void)snprintf(path->text + len, sizeof(path->text) - len, "/%.*s", (int)file.len,
	    (const char *)file.ptr);
}

static bool
make_beta_path(const char *config, struct slice address, struct nacos_path *ret)
{
	struct slice name = find_directory(config, ret);

	if (!nacos_path_add(ret, address))
		return false;
	append_file(ret, name);
	return true;
}

struct copy_key *
nacos_find_beta(const struct nacos_call *c, const char *config)
{
	struct nacos_path path;

	if (!make_beta_path(config, gate_client_address(&c->http->conn->base, c->client_ip), &path))
		return NULL;
	return nacos_find_file(c->nacos, path.text);
}

static void
remove_others(struct nacos *n, const char *config, const json_t *kept)
{
	struct nacos_path betas;
	struct slice name = find_directory(config, &betas);
	const struct copy_key *top = copy_find(n->gate->copy, slice_str(betas.text));

	for (const struct copy_key *dir = top ? top->children : NULL; dir; dir = dir->next) {
		struct nacos_path path = betas;

		append_file(&path, dir->name);
		append_file(&path, name);
		if (json_object_get(kept, path.text) == NULL &&
		    nacos_find_file(n, path.text) != NULL)
			deal_add(&n->items, &(const struct deal_item){.what = DEAL_REMOVE,
			    .path = slice_str(path.text)});
	}
}

static struct slice
trim_blanks(struct slice text)
{
	const char *start = text.ptr, *end = start + text.len;

	while (start < end && *start == ' ')
		start++;
	while (start < end && end[-1] == ' ')
		end--;
	return slice_of(start, (size_t)(end - start));
}

bool
nacos_add_betas(struct nacos_call *c, const char *config, struct slice addresses,
    struct deal_item item)
{
	struct nacos_path path;
	bool is_valid = true;
	json_t *kept;

	if (!nacos_sync(c) || !nacos_check_readable(c, config))
		return false;
	kept = json_object();
	while (addresses.len > 0 && buf_error(&c->nacos->items) == 0) {
		is_valid = make_beta_path(config, trim_blanks(slice_split(&addresses, ',')), &path);
		if (!is_valid)
			break;
		item.path = slice_str(path.text);
		if (json_object_get(kept, path.text) == NULL)
			deal_add(&c->nacos->items, &item);
		(void)json_object_set_new_nocheck(kept, path.text, json_true());
	}
	remove_others(c->nacos, config, kept);
	json_decref(kept);
	return is_valid ||
	    nacos_fail(c, NACOS_INVALID, "betaIps must be addresses, separated by commas");
}

bool
nacos_regular_path(struct slice path, struct nacos_path *ret)
{
	const char *start = path.ptr, *mark = memmem(start, path.len, BETAS "/", sizeof(BETAS));
	struct slice directory, name;

	if (mark == NULL || !nacos_split_last(path, '/', &directory, &name))
		return false;
	(void)snprintf(ret->text, sizeof(ret->text), "%.*s", (int)(mark - start), start);
	append_file(ret, name);
	return true;
}
