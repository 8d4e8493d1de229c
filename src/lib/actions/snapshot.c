/*
 * snapshot.c: see snapshot.h.
 */
#include "config.h"

#include "actions/snapshot.h"

#include <sys/param.h>

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>

#include "base/json.h"
#include "govcommon/connection.h"
#include "govcommon/delegate.h"

static bool failed;

bool
snapshot_has_failed(void)
{
	return failed;
}

/* A change set makes a request or two for each file, so they share one connection.
 * NULL: govfsd did not answer, which is printed once. */
static json_t *
call_daemon(const char *control, json_t *request)
{
	static struct gov_connection connection;
	static char path[PATH_MAX];
	json_t *reply = NULL;
	int err;

	if (*path == '\0') {
		snprintf(path, sizeof(path), "%s", control);
		gov_connection_init(&connection, path);
	}
	assert(strncmp(path, control, sizeof(path) - 1) == 0); /* one command, one daemon */
	err = gov_delegate_request(request);
	if (err == 0 && !failed)
		err = gov_connection_call(&connection, request, &reply);
	json_decref(request);
	if (err != 0) {
		failed = true;
		(void)gov_fail_daemon(control, err);
	}
	return reply;
}

/* Takes the request. */
static json_t *
call_in_revision(const struct tree_snapshot *s, const char *path, json_t *request)
{
	gov_json_set_path(request, path);
	if (s->is_live)
		json_object_set_new(request, "committed", json_true());
	else
		json_set_number(request, "at", s->rev);
	json_object_set_new(request, "follow", json_false());
	return call_daemon(s->place->control, request);
}

/* Takes the reply.  Sets *ret only on success. */
static int
accept_reply(const char *path, json_t *reply, json_t **ret)
{
	char *resolved;
	int err;

	if (reply == NULL)
		return -ENOTCONN;
	err = refusal_info(gov_refusal(reply))->err;
	resolved = gov_json_path(reply, "path");
	if (err == -EXDEV || (err == 0 && strcmp(resolved, path) != 0))
		err = -ELOOP;
	free(resolved);
	if (err == 0)
		*ret = reply;
	else
		json_decref(reply);
	return err;
}

static int
ask_in_revision(const struct tree_snapshot *s, const char *path, json_t *request, json_t **ret)
{
	return accept_reply(path, call_in_revision(s, path, request), ret);
}

static json_t *
facts_request(void)
{
	return json_pack("{s:s, s:b, s:b}", "request", "get", "content", false, "attributes", true);
}

int
snapshot_facts(const struct tree_snapshot *s, const char *path, json_t **ret)
{
	return ask_in_revision(s, path, facts_request(), ret);
}

json_t *
snapshot_version(const struct tree_snapshot *s, const char *path, uint64_t *ret_since)
{
	json_t *reply = call_in_revision(s, path, facts_request()), *facts = NULL;

	*ret_since = (uint64_t)MAX(gov_int(reply, "path_rev"), gov_int(reply, "attr_rev"));
	(void)accept_reply(path, reply, &facts);
	return facts;
}

struct file_meta
snapshot_meta(const json_t *facts)
{
	const char *type = gov_str(facts, "type");
	struct file_meta meta = {(uint32_t)strtoul(gov_str(facts, "mode"), NULL, 8),
	    (uint32_t)gov_int(facts, "uid"), (uint32_t)gov_int(facts, "gid")};

	if (strcmp(type, "file") == 0)
		meta.mode |= S_IFREG;
	else if (strcmp(type, "directory") == 0)
		meta.mode |= S_IFDIR;
	else if (strcmp(type, "link") == 0)
		meta.mode |= S_IFLNK;
	return meta;
}

int
snapshot_stat(const struct tree_snapshot *s, const char *path, struct file_meta *ret)
{
	json_t *facts = NULL;
	int err = snapshot_facts(s, path, &facts);

	if (err == 0)
		*ret = snapshot_meta(facts);
	json_decref(facts);
	return err;
}

int
snapshot_read(const struct tree_snapshot *s, const char *path, struct buf *ret)
{
	json_t *reply = NULL;
	int err = ask_in_revision(s, path, json_pack("{s:s}", "request", "get"), &reply);
	char *target = gov_json_path(reply, "symlink");

	if (err == 0 && *target != '\0')
		buf_raw(ret, target, strlen(target));
	else if (err == 0)
		err = json_get_bytes(reply, "content", ret);
	free(target);
	json_decref(reply);
	return err != 0 ? err : buf_error(ret);
}

/* Takes the request.  Replaces *cursor, which is NULL at the start, the end and after an error. */
static int
list_next_page(const struct tree_snapshot *s, const char *path, json_t *request, json_t **cursor,
    json_t *ret)
{
	json_t *reply = NULL;
	int err;

	json_set_text(request, "request", "list");
	json_object_set_new(request, "attributes", json_true());
	if (*cursor != NULL)
		json_object_set_new(request, "after", *cursor);
	err = ask_in_revision(s, path, request, &reply);
	if (err == 0 && json_array_extend(ret, json_object_get(reply, "entries")) != 0)
		err = -ENOMEM;
	*cursor = err == 0 ? json_incref(json_object_get(reply, "next")) : NULL;
	json_decref(reply);
	return err;
}

int
snapshot_list(const struct tree_snapshot *s, const char *path, json_t *ret)
{
	json_t *cursor = NULL;
	int err;

	do
		err = list_next_page(s, path, json_object(), &cursor, ret);
	while (cursor != NULL);
	return err;
}

int
snapshot_list_tree(const struct tree_snapshot *s, const char *path, unsigned limit, json_t **cursor,
    json_t *ret)
{
	return list_next_page(s, path, json_pack("{s:b, s:b, s:I}", "recursive", true,
	    "sha256", true, "limit", (json_int_t)limit), cursor, ret);
}

static int
read_origin(const void *snapshot, const char *path, uint32_t *ret_mode, struct buf *ret)
{
	struct file_meta meta = {0};
	int err = snapshot_stat(snapshot, path, &meta);

	if (err != 0)
		return err == -ENOTDIR || err == -ELOOP ? -ENOENT : err;
	*ret_mode = meta.mode;
	return S_ISDIR(meta.mode) ? 0 : snapshot_read(snapshot, path, ret);
}

struct items_origin
snapshot_origin(const struct tree_snapshot *s)
{
	return (struct items_origin){read_origin, s};
}
