/*
 * handlers.h: declares every handler in protocol/operations.def, and what several subjects share.
 */
#ifndef OPERATIONS_HANDLERS_H
#define OPERATIONS_HANDLERS_H

#include "ctl/ctl_internal.h"

#define RUN(fn) answer_fn fn;
#define QUERY(fn) query_fn fn;
#define OPERATION(name, users, effect, scope, handler, ...) handler
#define ROUTE(...)
#include "protocol/operations.def"
#undef OPERATION
#undef QUERY
#undef RUN

/* files/why.c: walks to the last name of path, which need not exist.  0: *ret_dir and *ret_name
 * are set, *ret_node is 0 if absent.  The name points into path. */
int walk_to_name(const struct principal *, struct store_txn *, const char *path, uint64_t *ret_dir,
    struct slice *ret_name, uint64_t *ret_node);

/* cluster/ */
void backup_load(struct ctl *);
void status_keys(struct ctl *, const struct status *, json_t *reply);
/* The file of that name in nodes/HOST, as a key; its lines are shown as words. */
void set_told(json_t *, struct store_txn *, const char *host, const char *file);
void set_allowed_paths(json_t *, struct slice places); /* as the list "allow" */
void set_host_state(json_t *, struct store_txn *, const struct status *, uint64_t id,
    const char *host);
json_t *observers(struct ctl *, const struct status *); /* a list in the format of members */

/* monitor/watching.c: majority_remedy(), as a key, unless this host needs a repair first. */
void set_remedy(const struct ctl *, json_t *, const struct engine_status *);

/* streams/ */
void event_streams_open(struct ctl *);
void event_streams_close(struct ctl *);
void feeds_open(struct ctl *);
void feeds_close(struct ctl *);

#endif
