/*
 * account_ids.c: see account_ids.h.
 */
#include "config.h"

#include "operations/accounts/account_ids.h"

#include <sys/param.h>
#include <sys/stat.h>

#include <assert.h>

#include "base/json.h"
#include "base/posix_acl.h"
#include "base/reader.h"
#include "command/private_group.h"
#include "operations/files/names.h"
#include "rules/rules.h"
#include "tree/credentials.h"
#include "tree/rules.h"

/* The top of useradd's range, which a host reaches last and a container's ID map still covers. */
enum { SUGGESTED_UID_FIRST = 50001, SUGGESTED_UID_LAST = 59999 };
/* Paths that one search for grants visits, so that a health check stays quick. */
enum { SEARCHED_PATHS_MAX = 200000 };
enum { ID_TEXT = 16 };

static bool
next_account(struct store_txn *txn, struct credential_cursor *at, struct credential *ret)
{
	while (credential_next(txn, at, ret)) {
		if (ret->kind == CREDENTIAL_ACCOUNT)
			return true;
	}
	return false;
}

/* ---- new IDs ---- */

static bool
is_group_of_another(struct store_txn *txn, uint32_t gid, uint32_t uid)
{
	struct credential_cursor at = {0};
	struct credential account;

	while (next_account(txn, &at, &account)) {
		if (account.gid == gid && account.uid != uid)
			return true;
	}
	return false;
}

uint32_t
account_private_group(struct store_txn *txn, uint32_t uid)
{
	const uint32_t n_hashed = PRIVATE_GROUP_END - PRIVATE_GROUP_HASHED;
	uint32_t offset = uid % n_hashed;

	if (uid < PRIVATE_GROUP_HASHED - PRIVATE_GROUP_FIRST)
		return PRIVATE_GROUP_FIRST + uid;
	while (is_group_of_another(txn, PRIVATE_GROUP_HASHED + offset, uid))
		offset = (offset + 1) % n_hashed;
	assert(group_is_private(PRIVATE_GROUP_HASHED + offset));
	return PRIVATE_GROUP_HASHED + offset;
}

/* A gap is not filled, because a removed account may have left files with that ID. */
static void
pass_uid(void *next_uid, uint32_t uid, uint32_t gid)
{
	uint32_t *next = next_uid;

	if (uid <= SUGGESTED_UID_LAST)
		*next = MAX(*next, uid + 1);
}

uint32_t
account_free_uid(struct store_txn *txn)
{
	struct credential_cursor at = {0};
	uint32_t next = SUGGESTED_UID_FIRST;
	struct credential account;

	while (next_account(txn, &at, &account))
		pass_uid(&next, account.uid, account.gid);
	names_each_membership(pass_uid, &next);
	return next <= SUGGESTED_UID_LAST ? next : 0;
}

/* ---- primary groups that nobody chose ---- */

/* Older releases made the user ID the primary group.  The keys of these objects are IDs as text. */
struct collisions {
	const struct query *query;
	json_t *suspects; /* group: the set of user IDs whose accounts have it unasked */
	json_t *uses;	  /* group: how it is in use, as the end of a sentence */
	unsigned n_searched;
};

static const char *
id_text(uint32_t id, char ret[ID_TEXT])
{
	(void)snprintf(ret, ID_TEXT, "%u", id);
	return ret;
}

/* NULL: the group is no suspect. */
static json_t *
suspects_of(const struct collisions *k, uint32_t gid)
{
	char key[ID_TEXT];

	return json_object_get(k->suspects, id_text(gid, key));
}

static bool
was_given_primary_group(const struct credential *account)
{
	struct reader r;

	for (reader_init(&r, account->groups); reader_left(&r) > 0;) {
		if (reader_u32(&r) == account->gid)
			return true;
	}
	return account->uid == 0 || group_is_private(account->gid);
}

static void
add_suspect(struct collisions *k, const struct credential *account)
{
	char key[ID_TEXT];

	if (suspects_of(k, account->gid) == NULL)
		json_object_set_new(k->suspects, id_text(account->gid, key), json_object());
	json_object_set_new(suspects_of(k, account->gid), id_text(account->uid, key), json_true());
}

static void
clear_local_member(void *collisions, uint32_t uid, uint32_t gid)
{
	json_t *users = suspects_of(collisions, gid);
	char key[ID_TEXT];

	if (json_object_del(users, id_text(uid, key)) == 0 && json_object_size(users) == 0)
		json_object_del(((struct collisions *)collisions)->suspects, id_text(gid, key));
}

static bool
lacks_use(const struct collisions *k, uint32_t gid)
{
	char key[ID_TEXT];

	return suspects_of(k, gid) != NULL && json_object_get(k->uses, id_text(gid, key)) == NULL;
}

static void
note_named_group(void *collisions, const char *name, uint32_t gid)
{
	struct collisions *k = collisions;
	json_t *text = json_of_text(slice_str(name));
	char key[ID_TEXT];

	if (lacks_use(k, gid))
		json_object_set_new(k->uses, id_text(gid, key),
		    json_sprintf("is the group %s", json_string_value(text)));
	json_decref(text);
}

static void
note_grant(struct collisions *k, uint32_t gid, uint64_t node)
{
	char key[ID_TEXT], bytes[LIMIT_PATH];
	struct slice path = SLICE_EMPTY;
	json_t *text;

	if (!lacks_use(k, gid))
		return;
	(void)tree_node_path(k->query->txn, node, bytes, sizeof(bytes), &path);
	text = json_of_text(path);
	json_object_set_new(k->uses, id_text(gid, key),
	    json_sprintf("has access to /%s", json_string_value(text)));
	json_decref(text);
}

static void
note_acl_grants(struct collisions *k, uint64_t node, const char *name)
{
	struct slice acl = SLICE_EMPTY;
	struct posix_acl_entry e;

	(void)tree_xattr_get(k->query->txn, node, slice_str(name), &acl);
	for (size_t i = 0; posix_acl_entry(acl, i, &e); i++) {
		if (e.tag == ACL_GROUP && e.bits != 0)
			note_grant(k, e.id, node);
	}
}

static bool
is_search_over(const struct collisions *k)
{
	return json_object_size(k->uses) == json_object_size(k->suspects) ||
	    k->n_searched >= SEARCHED_PATHS_MAX || k->query->is_abandoned;
}

static void /* NOLINTNEXTLINE(misc-no-recursion): up to LIMIT_DEPTH */
search_grants(struct collisions *k, uint64_t node)
{
	struct store_txn *txn = k->query->txn;
	struct slice name = SLICE_EMPTY, rule;
	struct tree_name entry;
	char owner[ID_TEXT];
	struct attr a;
	uint32_t gid;

	k->n_searched++;
	if (!tree_node_get(txn, node, &a) || S_ISLNK(a.mode))
		return;
	/* The account's own files have its group too. */
	if ((a.mode >> 3 & ~a.mode & S_IRWXO) != 0 &&
	    json_object_get(suspects_of(k, a.gid), id_text(a.uid, owner)) == NULL)
		note_grant(k, a.gid, node);
	note_acl_grants(k, node, POSIX_ACL_ACCESS);
	if (!S_ISDIR(a.mode))
		return;
	note_acl_grants(k, node, POSIX_ACL_DEFAULT);
	if (tree_rule(txn, node, RULE_APPROVE, &rule) && rule_approver_group(rule, &gid))
		note_grant(k, gid, node);
	while (!is_search_over(k) && tree_name_next(txn, node, name, &name, &entry))
		search_grants(k, entry.ino);
}

static json_t *
notice_of(const struct credential *account, const char *use)
{
	const int len = (int)account->account.len;
	const char *name = account->account.ptr;

	return json_pack("{s:s, s:o, s:o}", "code", "account-group",
	    "text", json_sprintf("the account %.*s has the primary group %u, which %s", len, name,
		account->gid, use),
	    "remedy", json_sprintf("to take the account out of that group, run 'gov account set "
		"%.*s --gid private'; if it belongs there, add %u to its --groups", len, name,
		account->gid));
}

json_t *
account_group_notices(const struct query *q)
{
	struct collisions k = {q, json_object(), json_object()};
	struct credential_cursor at = {0};
	json_t *notices = json_array();
	struct credential account;
	char key[ID_TEXT];

	while (next_account(q->txn, &at, &account)) {
		if (!was_given_primary_group(&account))
			add_suspect(&k, &account);
	}
	names_each_membership(clear_local_member, &k);
	names_each_group(note_named_group, &k);
	if (!is_search_over(&k))
		search_grants(&k, TREE_ROOT);
	for (at = (struct credential_cursor){0}; next_account(q->txn, &at, &account);) {
		const json_t *use = json_object_get(k.uses, id_text(account.gid, key));
		const json_t *users = suspects_of(&k, account.gid);

		if (use != NULL && !was_given_primary_group(&account) &&
		    json_object_get(users, id_text(account.uid, key)) != NULL)
			json_array_append_new(notices, notice_of(&account, json_string_value(use)));
	}
	json_decref(k.suspects);
	json_decref(k.uses);
	return notices;
}
