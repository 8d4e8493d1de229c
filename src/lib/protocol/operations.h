/*
 * operations.h: the table of control operations (operations.def), for govfsd and its clients.
 */
#ifndef PROTOCOL_OPERATIONS_H
#define PROTOCOL_OPERATIONS_H

#include "protocol/schema.h"

/* operations.def explains these columns. */
enum operation_users { USERS_ANYBODY, USERS_SOCKET, USERS_OPERATOR, USERS_ROOT };
enum operation_effect { EFFECT_READS, EFFECT_WRITES, EFFECT_WRITES_ONCE };
enum operation_scope { SCOPE_WHOLE_TREE, SCOPE_BY_PATH, SCOPE_BY_HANDLER, SCOPE_OWN };
enum operation_check { CHECK_ALWAYS, CHECK_WITH_ID, CHECK_NEVER };

struct operation {
	const char *name;
	enum operation_users users;
	enum operation_effect effect;
	enum operation_scope scope;
	enum operation_check check;
	const struct schema *args;  /* NULL: only the keys of every request */
	const struct schema *reply; /* NULL: only "ok" is described */
};

extern const struct operation operations[]; /* in the order of operations.def */

#define TYPE(name, ...) extern const struct schema schema_##name;
#include "protocol/types.def"
#undef TYPE

const struct operation *operation_find(const char *name); /* NULL: unknown */
/* One of the operation's own arguments, or a key of every request; or NULL. */
const struct schema_field *operation_argument(const struct operation *, const char *key);
bool operation_check(const struct operation *, json_t *request, struct schema_error *);

#endif
