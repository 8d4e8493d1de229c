/*
 * names.c: the "names" request, which translates between the IDs and names of users and groups.
 *
 * It reads /etc/passwd, /etc/group and the accounts.  Name services are not consulted, because a
 * thread that waits for a directory server would keep the daemon from exiting.
 */
#include "config.h"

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

/* Both files have lines of NAME:PASSWORD:ID.  A symbolic link could lead into our own mount. */
static json_t *
find_in_file(const char *path, const char *asked)
{
	json_t *list = json_array();
	char *line = NULL;
	size_t capacity = 0;
	struct stat st;
	FILE *file = lstat(path, &st) == 0 && S_ISREG(st.st_mode) ? fopen(path, "re") : NULL;

	if (file == NULL)
		return list;
	while (getline(&line, &capacity, file) > 0) {
		size_t name_len = strcspn(line, ":");
		const char *id = line[name_len] == ':' ? strchr(line + name_len + 1, ':') : NULL;

		if (id != NULL && id[1] >= '0' && id[1] <= '9')
			add_if_asked(list, asked, slice_of(line, name_len),
			    (uint32_t)strtoul(id + 1, NULL, 10), false);
	}
	free(line);
	(void)fclose(file);
	return list;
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
