/*
 * access_users.h: the groups of each user ID, as far as the caller of a query may know them.
 *
 * A user ID has the groups of all its accounts and tokens, and those of /etc/passwd and /etc/group.
 * As in names.c, name services are not consulted; a client on a host can supply their answer.
 */
#ifndef OPERATIONS_ACCESS_USERS_H
#define OPERATIONS_ACCESS_USERS_H

#include "operations/handlers.h"
#include "tree/permission.h"

#define ACCESS_NO_ID UINT32_MAX

/* A user, a member of only one group, or a stranger.  The IDs that it lacks are ACCESS_NO_ID. */
struct access_subject {
	struct tree_user user;
	bool has_unknown_groups;
};

struct access_users {
	struct user_groups *by_uid;
	int err; /* sticky */
};

/* Includes the request's "groups" for its "uid".  0 or -ENOMEM; free the table in either case. */
int access_users_load(struct access_users *, const struct query *);
void access_users_free(struct access_users *);
/* The groups are borrowed from the table. */
struct access_subject access_user(const struct access_users *, uint32_t uid);
struct access_subject access_group(uint32_t gid); /* ACCESS_NO_ID: a stranger */
/* The accounts with this user ID that the caller may see. */
json_t *access_accounts(const struct query *, uint32_t uid);

#endif
