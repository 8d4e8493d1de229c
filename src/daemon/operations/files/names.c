/*
 * names.c: the "names" request, which translates between the IDs and names of users and groups.
 *
 * It reads /etc/passwd, /etc/group and the accounts.  Name services are not consulted, because a
 * thread that waits for a directory server would keep the daemon from exiting.
 */
#include "config.h"

#include "operations/files/names.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "operations/handlers.h"
#include "tree/credentials.h"

enum { ASKED_BYTES_MAX = 2048 };

/* `asked' is a comma-separated list. */
static bool
is_asked(const char *asked, struct slice word)
{
	while (*asked != '\0') {
		size_t len = strcspn(asked, ",");

		if (slice_eq(slice_of(asked, len), word))
			return true;
		asked += len + (asked[len] == ',');
	}
	return false;
}

static void
add_if_asked(json_t *list, const char *asked, struct slice name, uint32_t id, bool is_account)
{
	char number[16];

	snprintf(number, sizeof(number), "%u", id);
	if (is_asked(asked, name) || is_asked(asked, slice_str(number)))
		json_array_append_new(list, json_pack("{s:o, s:I, s:b}", "name", json_of_text(name),
		    "id", (json_int_t)id, "account", is_account));
}

/* Both files have lines of NAME:PASSWORD:ID:DETAIL. */
struct id_file {
	FILE *file; /* NULL: unreadable */
	char *line;
	size_t capacity;
	const char *name; /* this and the rest are of the current line */
	uint32_t id;
	char *detail; /* a user's primary group, or a group's members; or NULL */
};

/* A symbolic link could lead into our own mount. */
static struct id_file
id_file_open(const char *path)
{
	struct stat st;

	return (struct id_file){
	    .file = lstat(path, &st) == 0 && S_ISREG(st.st_mode) ? fopen(path, "re") : NULL};
}

static bool
id_file_next(struct id_file *f)
{
	while (f->file != NULL && getline(&f->line, &f->capacity, f->file) > 0) {
		char *rest = f->line;
		const char *id;

		f->name = strsep(&rest, ":");
		(void)strsep(&rest, ":");
		id = strsep(&rest, ":");
		f->detail = strsep(&rest, ":\n");
		if (id != NULL && *id >= '0' && *id <= '9') {
			f->id = (uint32_t)strtoul(id, NULL, 10);
			return true;
		}
	}
	return false;
}

static void
id_file_close(struct id_file *f)
{
	free(f->line);
	if (f->file != NULL)
		(void)fclose(f->file);
}

static json_t *
find_in_file(const char *path, const char *asked)
{
	struct id_file f = id_file_open(path);
	json_t *list = json_array();

	while (id_file_next(&f))
		add_if_asked(list, asked, slice_str(f.name), f.id, false);
	id_file_close(&f);
	return list;
}

void
names_each_group(void (*visit)(void *arg, const char *name, uint32_t gid), void *arg)
{
	struct id_file groups = id_file_open("/etc/group");

	while (id_file_next(&groups))
		visit(arg, groups.name, groups.id);
	id_file_close(&groups);
}

void
names_each_membership(void (*visit)(void *arg, uint32_t uid, uint32_t gid), void *arg)
{
	struct id_file users = id_file_open("/etc/passwd"), groups = id_file_open("/etc/group");
	json_t *uids = json_object();

	/* Without the second file, a user's groups would seem to be known when they are not. */
	while (groups.file != NULL && id_file_next(&users)) {
		json_object_set_new_nocheck(uids, users.name, json_integer(users.id));
		if (users.detail != NULL)
			visit(arg, users.id, (uint32_t)strtoul(users.detail, NULL, 10));
	}
	while (id_file_next(&groups)) {
		while (groups.detail != NULL) {
			const json_t *uid = json_object_get(uids, strsep(&groups.detail, ", "));

			if (uid != NULL)
				visit(arg, (uint32_t)json_integer_value(uid), groups.id);
		}
	}
	json_decref(uids);
	id_file_close(&groups);
	id_file_close(&users);
}

int
query_names(struct query *q, struct slice *ret_bytes)
{
	const struct slice users = string_slice(json_object_get(q->request, "users"));
	const struct slice groups = string_slice(json_object_get(q->request, "groups"));
	struct credential_cursor at = {0};
	struct credential c;
	json_t *found;

	if (users.len > ASKED_BYTES_MAX || groups.len > ASKED_BYTES_MAX)
		return ctl_refuse(q->reply, -EINVAL, "\"users\" and \"groups\" can each have at "
		    "most %d bytes", ASKED_BYTES_MAX);
	found = find_in_file("/etc/passwd", users.ptr);
	while (credential_next(q->txn, &at, &c)) {
		if (c.kind == CREDENTIAL_ACCOUNT)
			add_if_asked(found, users.ptr, c.account, c.uid, true);
	}
	json_object_set_new(q->reply, "users", found);
	json_object_set_new(q->reply, "groups", find_in_file("/etc/group", groups.ptr));
	return 0;
}
