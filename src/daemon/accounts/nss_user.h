/*
 * nss_user.h: looks a person up through NSS, for single sign-on.
 *
 * A directory server can hang, and getpwnam(3) cannot be cancelled.  Each lookup therefore has a
 * thread of its own, for which nothing else waits: neither another request, nor a stop or reload.
 * govfsd caches no result.
 */
#ifndef ACCOUNTS_NSS_USER_H
#define ACCOUNTS_NSS_USER_H

#include <uv.h>

#include "base/limits.h"
#include "base/limits_requests.h"
#include "base/slice.h"

enum { NSS_NAME_MAX = 255, NSS_TIMEOUT_S = 5, NSS_THREADS_MAX = 128 };

enum nss_result {
	NSS_UNAVAILABLE, /* an error, a timeout, or too many lookups */
	NSS_UNKNOWN,
	NSS_SYSTEM_USER,
	NSS_TOO_MANY_GROUPS,
	NSS_FOUND,
	/* Never from a lookup: the person was found, but seems to have an account. */
	NSS_SUSPENDED,
	NSS_OTHER_NAME,
};

/* Only `result' is valid unless that is NSS_FOUND. */
struct nss_user {
	enum nss_result result;
	char name[NSS_NAME_MAX + 1]; /* as NSS spells it, which may differ from the one looked up */
	char primary_name[NSS_NAME_MAX + 1]; /* of the user ID; differs if `name' is an alias */
	uint32_t uid, gid;
	unsigned n_groups;
	uint32_t groups[LIMIT_ALL_GROUPS];
};

struct nss_lookup;
typedef void nss_done_fn(void *arg, const struct nss_user *);

/* Calls `done' once, later, which ends the lookup.  NULL: there is no room for another now. */
struct nss_lookup *nss_lookup_begin(uv_loop_t *, struct slice name, nss_done_fn *done, void *arg);
void nss_lookup_cancel(struct nss_lookup *); /* NULL is fine */

#endif
