/*
 * grant_list.c: gov account grants, which finds the grants in the ACLs of /etcd.
 *
 * The "grants" request scans all of /etcd, but gov account revoke needs only one prefix.
 */
#include "config.h"

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "govaccounts/govaccounts.h"
#include "govaccounts/key_access.h"

#define ROW_FORMAT "%-20s %-10s %-10s  %s"

struct listing {
	const struct key_access_edit *edit;
	bool is_filtered; /* by edit->user */
	json_t *rows;
};

static json_t *
prefix_of_directory(const char *dir)
{
	json_t *prefix;
	struct buf key;

	etcd_grant_prefix(slice_str(dir), &key);
	prefix = json_of_text(buf_slice(&key));
	buf_fini(&key);
	return prefix;
}

static void
add_row(struct listing *l, const char *dir, const json_t *account, uint32_t uid, uint32_t bits)
{
	json_array_append_new(l->rows, json_pack("{sO? sI so sb}", "account",
	    json_object_get(account, "account"), "uid", (json_int_t)uid, "prefix",
	    prefix_of_directory(dir), "read_only", bits == GRANT_READ));
}

static void
add_grant(struct listing *l, const char *dir, uint32_t uid, uint32_t bits)
{
	const size_t n_before = json_array_size(l->rows);
	json_t *account;
	size_t i;

	if (l->is_filtered && uid != l->edit->user.uid)
		return;
	json_array_foreach(json_object_get(l->edit->accounts, "accounts"), i, account) {
		if (gov_int(account, "uid") == uid)
			add_row(l, dir, account, uid, bits);
	}
	if (json_array_size(l->rows) == n_before)
		add_row(l, dir, NULL, uid, bits);
}

/* Adds the grants that start at this directory. */
static void
add_grants(struct listing *l, const char *dir, const json_t *facts, const json_t *parent)
{
	uint8_t bytes[LIMIT_KEY_NAME], parent_bytes[LIMIT_KEY_NAME];
	const struct slice acl = key_access_acl(facts, POSIX_ACL_DEFAULT, bytes);
	const struct slice parent_acl = key_access_acl(parent, POSIX_ACL_DEFAULT, parent_bytes);
	struct etcd_grant grant;

	for (size_t i = 0; etcd_grant_next(acl, parent_acl, &i, &grant);)
		add_grant(l, dir, grant.uid, grant.bits);
}

/* Recurses up to LIMIT_DEPTH. */
static int /* NOLINTNEXTLINE(misc-no-recursion) */
find_grants(struct listing *l, const char *dir, const json_t *facts, const json_t *parent)
{
	json_t *entries = json_array();
	int code = key_access_list(l->edit, dir, entries);

	add_grants(l, dir, facts, parent);
	for (size_t i = 0; code == EXIT_OK && i < json_array_size(entries); i++) {
		const json_t *entry = json_array_get(entries, i);
		char *path = gov_json_path(entry, "path");

		if (S_ISDIR(snapshot_meta(entry).mode))
			code = find_grants(l, path, entry, facts);
		free(path);
	}
	json_decref(entries);
	return code;
}

int
grants_below(const struct key_access_edit *e, const struct prefix_walk *w, json_t *ret)
{
	return find_grants(&(struct listing){e, true, ret}, w->path, w->facts, NULL);
}

static void
print_heading(void)
{
	gov_print(ROW_FORMAT, "ACCOUNT", "UID", "ACCESS", "PREFIX");
}

static void
print_grant(const json_t *row)
{
	const char *account = gov_str(row, "account");
	char uid[24];

	(void)snprintf(uid, sizeof(uid), "%lld", gov_int(row, "uid"));
	gov_print(ROW_FORMAT, *account != '\0' ? account : "-", uid,
	    json_is_true(json_object_get(row, "read_only")) ? "read-only" : "read-write",
	    gov_str(row, "prefix"));
}

int
list_grants(const struct gov_args *args, const char *account)
{
	const char *top = spaces[SPACE_ETCD].name;
	struct key_access_edit e = {.prefix = top, .accepts_uid = true};
	struct listing l = {.edit = &e, .is_filtered = account != NULL, .rows = json_array()};
	int code = key_access_open(&e, args, account);
	json_t *facts = NULL;
	const int err = code == EXIT_OK ? snapshot_facts(&e.tree, top, &facts) : -ENOENT;

	if (err == 0)
		code = find_grants(&l, top, facts, NULL);
	else if (err != -ENOENT)
		code = gov_fail("%s: %s", top, strerror(-err));
	if (code == EXIT_OK)
		access_print_rows(l.rows, "prefix", print_heading, print_grant);
	json_decref(facts);
	json_decref(l.rows);
	key_access_close(&e);
	return code;
}

void
warn_of_inherited_grants(const struct gov_args *args, const char *account, uint32_t uid)
{
	struct gov_place place;
	json_t *facts = NULL;

	if (!gov_find(args, NULL, &place))
		return;
	if (snapshot_facts(&(const struct tree_snapshot){.place = &place, .is_live = true},
	    spaces[SPACE_ETCD].name, &facts) == 0 &&
	    key_access_entry(facts, POSIX_ACL_ACCESS, uid) != 0)
		gov_note("warning: uid %u already has access to etcd keys; see 'gov account grants "
		    "%s'", uid, account);
	json_decref(facts);
	gov_place_fini(&place);
}
