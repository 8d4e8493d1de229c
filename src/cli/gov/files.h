/*
 * files.h: file commands that use the control socket, and so work without a mount.
 */
#ifndef GOV_FILES_H
#define GOV_FILES_H

#include "govcommon/connection.h"
#include "govcommon/govcommon.h"

extern const struct cmd cmd_attr, cmd_ls, cmd_mkdir, cmd_rm;

/* A request of that name for a path from the root. */
json_t *path_request(const char *name, const char *rel);
/* The reply to "get", with attributes and without content.  Check it with gov_fail_reply(). */
json_t *file_facts(const struct gov_place *, const char *rel);
/* Calls `each` for every entry on every page of a "list" request.  Returns an error for
 * gov_fail_daemon(), or 0 and the last reply, which may be a refusal. */
int list_entries(struct gov_connection *, json_t *request /* takes */,
    void (*each)(void *arg, json_t *entry), void *arg, json_t **ret_reply);

/* cmd_change.c: sets an extended attribute, or removes it if value is NULL.  An exit status. */
int set_attribute(const struct gov_place *, const char *what, const char *name, const char *value);

/* watch_socket.c: gov watch without a mount.  `print` returns false after the last event. */
typedef bool watch_print_fn(uint32_t inotify_mask, const char *path, uint64_t rev);
int watch_socket(const struct gov_args *, watch_print_fn *print);

#endif
