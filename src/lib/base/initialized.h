/*
 * initialized.h: the file "initialized" beside govfs.conf, which names the state directory.
 *
 * It distinguishes a host whose state disk is not mounted yet from a new host.  Only
 * govfs.service asks, so configuration files with other names, such as those of partitions,
 * have no such record.  A conf_path of NULL means the default path.
 */
#ifndef BASE_INITIALIZED_H
#define BASE_INITIALIZED_H

#include <stdbool.h>

#define INITIALIZED_NAME "initialized"

/* Does nothing if the directory is not writable, or the configuration names another state. */
void initialized_set(const char *conf_path, const char *state, bool is_initialized);
/* `state' is spelled as in the configuration. */
bool initialized_get(const char *conf_path, const char *state);

#endif
