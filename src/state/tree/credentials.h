/*
 * credentials.h: the replicated accounts, API tokens and logins (LEVEL_ACCOUNTS).
 *
 * They are records, not files, so that 'gov restore' cannot bring back a revoked token and a
 * freeze cannot block a revocation.  Records are grouped by owner: an account or a local user.
 * No record contains a secret, only hashes.
 */
#ifndef TREE_CREDENTIALS_H
#define TREE_CREDENTIALS_H

#include "base/buf.h"
#include "base/limits_accounts.h"
#include "store/store.h"

enum credential_kind { CREDENTIAL_ACCOUNT = 1, CREDENTIAL_TOKEN, CREDENTIAL_LOGIN };

enum {
	CREDENTIAL_READ_ONLY = 1 << 0,
	CREDENTIAL_PRIVILEGED = 1 << 1,
	CREDENTIAL_OPERATOR = 1 << 2, /* may drain hosts and transfer leadership */
	CREDENTIAL_PROXY = 1 << 3,    /* a token that only vouches for accounts */
	CREDENTIAL_SUDO = 1 << 4,     /* has sudo_uid; from LEVEL_PERSON */
	CREDENTIAL_SUSPENDED = 1 << 5, /* an account that nobody may use; from LEVEL_SUSPEND */
	CREDENTIAL_VALIDATES = 1 << 6, /* see struct scope; from LEVEL_VALIDATE_TOKEN */
	CREDENTIAL_NSS = 1 << 7, /* a proxy token for NSS users too; from LEVEL_NSS */
	CREDENTIAL_FLAGS = (1 << 8) - 1,
};

enum { CREDENTIAL_DIGEST = 32, CREDENTIAL_PASSWORD_HASH = 127, CREDENTIAL_ENCODED = 8192 };

/* Slices borrow from the encoded record. */
struct credential {
	enum credential_kind kind;
	uint32_t flags;
	struct slice account; /* empty: the owner is the local user `uid` */
	struct slice name;    /* of an API token; of a login, the client's address */
	struct slice digest;  /* of the token's text; empty for an account */
	/* Of an account: its Argon2 hash, or empty.  A login copies it, and ends if it changes. */
	struct slice password;
	/* The identity.  An account's tokens take it from the account on every use instead. */
	uint32_t uid, gid;
	uint32_t sudo_uid;   /* the user behind sudo when a privileged record was created */
	struct slice groups; /* little-endian u32 */
	struct slice user;   /* name of the local user who created the record */
	struct slice paths;  /* as in struct scope */
	uint64_t created_s, expires_s; /* since the epoch; 0: never expires */
};

/* Letters, digits and . _ - @ +, up to LIMIT_USER bytes. */
bool credential_name_valid(struct slice);
void credential_encode(struct buf *, const struct credential *);
bool credential_decode(struct slice, struct credential *ret); /* false: malformed */
uint64_t credential_owner(struct slice account, uint32_t uid);
/* For compare-and-swap.  Never 0. */
uint64_t credential_checksum(const struct credential *);

bool credential_get(struct store_txn *, uint64_t owner, struct slice digest,
    struct credential *ret);
bool credential_get_account(struct store_txn *, struct slice name, struct credential *ret);

/* Iterates by owner, an account before its tokens.  Records may be deleted meanwhile. */
struct credential_cursor {
	uint64_t only_owner; /* 0: all owners */
	uint64_t owner;	     /* of the last record returned */
	uint8_t digest[CREDENTIAL_DIGEST];
	size_t digest_len;
};
bool credential_next(struct store_txn *, struct credential_cursor *, struct credential *ret);

/* Neither may borrow its arguments from the transaction. */
void credential_put(struct store_txn *, const struct credential *);
void credential_del(struct store_txn *, uint64_t owner, struct slice digest);
/* What a record, and all stored records, count against LIMIT_CREDENTIAL_BYTES. */
uint64_t credential_cost(const struct credential *);
uint64_t credential_total_cost(struct store_txn *);

#endif
