/*
 * access_users.c: see access_users.h.
 */
#include "config.h"

#include "operations/accounts/access_users.h"

#include <errno.h>
#include <stdlib.h>
#include <uthash.h>

#include "base/clock.h"
#include "base/reader.h"
#include "operations/accounts/accounts.h"
#include "operations/files/names.h"

struct user_groups {
	uint32_t uid;
	struct buf gids; /* an array of uint32_t */
	bool is_defined; /* by an account, by /etc/passwd or by the request */
	bool is_hidden;	 /* it has an account or token that the caller may not see */
	UT_hash_handle hh;
};

static struct user_groups *
find_user(const struct access_users *users, uint32_t uid)
{
	struct user_groups *u;

	/* NOLINTNEXTLINE(clang-analyzer-core.*): the key is initialized */
	HASH_FIND(hh, users->by_uid, &uid, sizeof(uid), u);
	return u;
}

/* NULL: out of memory. */
static struct user_groups *
ensure_user(struct access_users *users, uint32_t uid)
{
	struct user_groups *u = find_user(users, uid);

	if (u != NULL)
		return u;
	u = calloc(1, sizeof(*u));
	if (u == NULL) {
		users->err = -ENOMEM;
		return NULL;
	}
	u->uid = uid;
	buf_init(&u->gids, SIZE_MAX);
	HASH_ADD(hh, users->by_uid, uid, sizeof(uid), u);
	return u;
}

static struct tree_user
user_with_groups(const struct user_groups *u)
{
	return (struct tree_user){.privileged = u->uid == 0, .uid = u->uid, .gid = ACCESS_NO_ID,
	    .groups = (const void *)u->gids.ptr,
	    .n_groups = (unsigned)(u->gids.len / sizeof(uint32_t))};
}

static void
add_group(struct access_users *users, struct user_groups *u, uint32_t gid)
{
	const struct tree_user user = user_with_groups(u);

	if (!tree_user_in_group(&user, gid))
		buf_raw(&u->gids, &gid, sizeof(gid));
	if (buf_error(&u->gids) != 0)
		users->err = -ENOMEM;
}

static void
add_membership(void *users, uint32_t uid, uint32_t gid)
{
	struct user_groups *u = ensure_user(users, uid);

	if (u == NULL)
		return;
	u->is_defined = true;
	add_group(users, u, gid);
}

static bool
may_see_credentials(const struct query *q, uint32_t uid)
{
	return principal_sees_all(&q->caller) || (q->caller.uid == uid && uid != 0);
}

/* A local user's token keeps the groups that the user had when it was created. */
static bool
carries_groups(const struct query *q, const struct credential *c)
{
	if (c->kind == CREDENTIAL_ACCOUNT)
		return true;
	return c->account.len == 0 && (c->expires_s == 0 || c->expires_s > q->now_ns / NS_PER_S);
}

static void
add_credential(struct access_users *users, const struct query *q, const struct credential *c)
{
	struct user_groups *u = ensure_user(users, c->uid);
	struct reader r;

	if (u == NULL)
		return;
	u->is_defined |= c->kind == CREDENTIAL_ACCOUNT;
	u->is_hidden = !may_see_credentials(q, c->uid);
	if (u->is_hidden)
		return;
	add_group(users, u, c->gid);
	for (reader_init(&r, c->groups); reader_left(&r) > 0;)
		add_group(users, u, reader_u32(&r));
}

int
access_users_load(struct access_users *users, const struct query *q)
{
	const uint32_t uid = (uint32_t)json_integer_value(json_object_get(q->request, "uid"));
	const json_t *given = json_object_get(q->request, "groups");
	struct credential_cursor at = {0};
	struct credential c;

	while (credential_next(q->txn, &at, &c)) {
		if (carries_groups(q, &c))
			add_credential(users, q, &c);
	}
	if (given == NULL)
		names_each_membership(add_membership, users);
	else
		add_membership(users, uid, ACCESS_NO_ID); /* an empty list is an answer too */
	for (size_t i = 0; i < json_array_size(given); i++)
		add_membership(users, uid, (uint32_t)json_integer_value(json_array_get(given, i)));
	return users->err;
}

void
access_users_free(struct access_users *users)
{
	struct user_groups *u = users->by_uid, *next;

	HASH_CLEAR(hh, users->by_uid);
	for (; u != NULL; u = next) {
		next = u->hh.next;
		buf_fini(&u->gids);
		free(u);
	}
}

struct access_subject
access_user(const struct access_users *users, uint32_t uid)
{
	const struct user_groups undefined = {.uid = uid}, *u = find_user(users, uid);

	u = u != NULL ? u : &undefined;
	return (struct access_subject){user_with_groups(u),
	    .has_unknown_groups = uid != 0 && (u->is_hidden || !u->is_defined)};
}

struct access_subject
access_group(uint32_t gid)
{
	return (struct access_subject){.user = {.uid = ACCESS_NO_ID, .gid = gid}};
}

json_t *
access_accounts(const struct query *q, uint32_t uid)
{
	struct credential_cursor at = {0};
	json_t *list = json_array();
	struct credential c;

	while (credential_next(q->txn, &at, &c)) {
		if (c.kind != CREDENTIAL_ACCOUNT || c.uid != uid)
			continue;
		if (principal_sees_all(&q->caller) ||
		    slice_eq(c.account, slice_str(q->caller.account)))
			json_array_append_new(list, account_json(&c));
	}
	return list;
}
