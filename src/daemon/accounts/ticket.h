/*
 * ticket.h: a login that every host can verify without a commit.
 *
 * A Nacos client logs in at the first gateway that answers, and uses the result at all others.  A
 * host without a quorum cannot replicate a token, and cannot tell whether other hosts have a
 * quorum.  So it issues a ticket, which it signs with its host key.  That key is outside the tree,
 * so a backup does not suffice to forge a ticket.
 */
#ifndef ACCOUNTS_TICKET_H
#define ACCOUNTS_TICKET_H

#include "engine/engine.h"

enum { TICKET_TEXT = 1024, TICKET_PASSWORD = 384, TICKET_VALID_S = 3600 };

struct host_key;

/* Does not check the password.  False: the account has none, or no ticket can hold it. */
bool ticket_issue(struct engine *, const struct host_key *, struct slice account,
    struct slice password, char ret[TICKET_TEXT]);

/* False: not a signed ticket, expired, the password has changed, or the issuer was removed or
 * restricted.  The account's name borrows from the text. */
bool ticket_verify(struct engine *, struct slice text, struct slice *ret_account);

/* password_ticket.c.  Redeeming such a ticket is an ordinary login with its password. */
struct password_ticket {
	struct slice account, password; /* borrow from the text, and from `plain' */
	uint8_t plain[TICKET_PASSWORD + 64];
};
bool password_ticket_issue(struct engine *, struct slice account, struct slice password,
    char ret[TICKET_TEXT]);
/* False: not such a ticket, expired, or the password has changed.  The caller erases the result. */
bool password_ticket_open(struct engine *, struct slice text, struct password_ticket *ret);

#endif
