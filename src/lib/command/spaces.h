/*
 * spaces.h: the directories that gateways serve, and the limits of their transactions.
 *
 * The state machine depends on this table: changing a released row needs a new feature level.
 */
#ifndef COMMAND_SPACES_H
#define COMMAND_SPACES_H

#include "base/buf.h"

/* Items of one deal from LEVEL_FLAT on; before that, LIMIT_BATCHED. */
#define LIMIT_DEAL_ITEMS 65535
/* Keys that the DEAL_CLEAR items of one deal remove, from LEVEL_KEY_LIMITS on and before.  Every
 * host applies them without a break, so the time must stay far below session_ttl_ms. */
#define LIMIT_DEAL_CLEARED 32768
#define LIMIT_DEAL_CLEARED_FLAT 16384
/* Bytes of LABEL_NAME from LEVEL_FLAT on; before that, LIMIT_XATTR_VALUE. */
#define LIMIT_KEY_NAME 16384
/* Size of a journal.  Above it, the oldest revisions are compacted.  From LEVEL_KEY_LIMITS on,
 * the tree's quota divided by LIMIT_JOURNAL_SHARE applies if that is more. */
#define LIMIT_JOURNAL_BYTES (UINT64_C(256) << 20)
#define LIMIT_JOURNAL_SHARE 4

enum space_id { SPACE_ZK, SPACE_ETCD, SPACE_NACOS, SPACE_APOLLO, N_SPACES };

struct space {
	const char *name;	/* of its directory in the tree's root */
	const char *program;	/* the author of its changes in history */
	const char *title;	/* of the protocol, for messages */
	const char *unrecorded; /* a subdirectory that is created with gov.keep=off, or NULL */
	enum space_id id;
	uint32_t mode;	   /* of its directory when the gateway creates it */
	bool is_flat;	   /* only files are keys */
	bool has_journal;  /* previous values are kept until they are compacted */
	bool is_read_only; /* the gateway may only open it */
};

extern const struct space spaces[N_SPACES];

/* The space named by the first component of a path from the tree's root, or NULL. */
const struct space *space_of_path(struct slice path);
/* Such a path without the name of the space. */
struct slice space_key_path(const struct space *, struct slice path);
/* Does a token's scope include that path, which starts at the space? */
struct scope;
bool space_scope_covers(const struct space *, const struct scope *, struct slice path);

#endif
