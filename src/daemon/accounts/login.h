/*
 * login.h: exchanges a password, or a local user's identity, for a token that expires.
 *
 * Passwords are checked one at a time off the loop thread, and failures are rate-limited.  The
 * login is replicated, so that every host accepts it.  If that is impossible, for example without
 * a quorum, it is valid on this host alone: an operator needs the console most during an outage.
 */
#ifndef ACCOUNTS_LOGIN_H
#define ACCOUNTS_LOGIN_H

#include <uv.h>

#include "accounts/tokens.h"
#include "base/password.h"

/* Borrowed for the call of login_begin(). */
struct login_request {
	uv_loop_t *loop;
	struct engine *engine;
	struct slice account, password;
	struct slice source; /* the client's address without the port, for the log and limits */
	/* For gateways, whose clients log in often and never log out: all clients of an account
	 * get the same token, so that a repeated login costs neither Argon2 nor a commit. */
	bool shared;
	struct slice new_password; /* not empty: replaces the password, and returns no token */
	bool only_hashes; /* of the keys above, uses only new_password, and returns its hash */
	const struct credential *local_user; /* not NULL: log in with this verified identity */
};

/* Embedded by the caller. */
struct login {
	void (*done)(struct login *);
	/* The result: REFUSAL_NONE, REFUSAL_login_failed, REFUSAL_too_many_logins, ... */
	enum refusal refusal;
	char token[TOKEN_TEXT];
	char hash[PASSWORD_HASH_TEXT]; /* with only_hashes */
	uint64_t expires_in_s;
	bool this_host_only;
	struct login_attempt *attempt; /* private; NULL: not in progress */
};

/* True: done() is called later.  False: the result is ready, and done() is not called. */
bool login_begin(struct login *, const struct login_request *);
/* Harmless if not in progress.  Cancel every login before stopping the engine. */
void login_cancel(struct login *);

#endif
