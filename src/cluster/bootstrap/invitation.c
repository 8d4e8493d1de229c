/*
 * invitation.c: one that was given out before its cluster began.
 */
#include "config.h"

#include "bootstrap/bootstrap.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/hex.h"
#include "base/marks.h"
#include "tree/tree.h"

#define INVITED_NS (3600 * NS_PER_S)

/* Its id and its secret, in hexadecimal digits. */
int
invitation_leave(const char *state_dir, uint64_t id, const uint8_t secret[32])
{
	char line[16 + 1 + 64 + 1];

	snprintf(line, sizeof(line), "%016llx ", (unsigned long long)id);
	hex_print(secret, 32, line + 17);
	return mark_put(state_dir, BOOTSTRAP_INVITATION, line);
}

int
invitation_take(const char *state_dir, struct store *store)
{
	struct tree_invite invite = {.n = LIMIT_HOSTS};
	struct tree_meta meta = {0};
	struct store_txn *txn;
	char line[128] = "";
	uint64_t id;

	(void)mark_get(state_dir, BOOTSTRAP_INVITATION, line, sizeof(line));
	line[16] = '\0';
	if (hex_parse_u64(line, &id) != 0 ||
	    hex_parse(line + 17, invite.secret, sizeof(invite.secret)) != 0)
		return 0;
	txn = store_begin(store, STORE_WRITE);
	(void)tree_meta_get(txn, &meta);
	invite.until_ns = meta.lived_ns + INVITED_NS;
	tree_invite_put(txn, id, &invite);
	return store_commit(txn);
}
