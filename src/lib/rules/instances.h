/*
 * instances.h: where service instances and their disabled flags are in the tree.
 *
 * A service is a directory, and an instance is a file in it.  An instance is disabled while a
 * flag file exists next to it.  The flag is a separate, permanent file, so it outlives the
 * instance, and a consumer's watch on the directory covers both.
 */
#ifndef RULES_INSTANCES_H
#define RULES_INSTANCES_H

#include "base/limits.h"
#include "base/slice.h"

/* Bytes in the path of a service's directory. */
#define LIMIT_SERVICE_PATH 512
/* Services or instances in one reply, and the bytes of content shown for each instance. */
#define LIMIT_SERVICES_PAGE 500
#define LIMIT_INSTANCE_CONTENT 1024
/* Services with metrics of their own. */
#define LIMIT_SERVICE_METRICS 5000
/* Lost instances that a host remembers, and for how long. */
#define LIMIT_LOST_INSTANCES 1024
#define LIMIT_LOST_INSTANCE_S 3600

/* Gateways cannot see names that start with a dot, so this flag is only a suffix. */
#define INSTANCE_FLAG_NACOS "%disabled"
/* The suffix of the file in which the Nacos gateway keeps an operator's update of an instance. */
#define INSTANCE_UPDATE_NACOS "%update"

struct service_root {
	const char *path;
	const char *name_prefix; /* of its services */
	const char *flag_prefix, *flag_suffix; /* NULL: its clients would ignore a flag */
	bool has_nacos_settings; /* an instance's content can say "enabled" or "healthy": false */
	bool needs_lease;	 /* only leased files below the configured paths are instances */
};

enum { N_SERVICE_ROOTS = 4 };
extern const struct service_root service_roots[N_SERVICE_ROOTS];

/* The root at or above a directory; NULL if the directory cannot be a service. */
const struct service_root *service_root_of(const char *dir);
/* Convert between "status/web" and "web".  The root itself is named ".". */
void service_name(const char *dir, char ret[LIMIT_SERVICE_PATH]);
bool service_dir(const char *name, char ret[LIMIT_SERVICE_PATH]);

/* Takes one directory off `services' under [doors].  False at the end of that list. */
bool service_paths_next(const char **list, char ret[LIMIT_SERVICE_PATH]);
/* Is the directory at or below one of them, or in a root that needs no configuration? */
bool service_is_listed(const char *list, const char *dir);

/* False: the flag's name would be too long, or the root has no flags. */
bool instance_flag_name(const struct service_root *, const char *name, char ret[LIMIT_NAME + 1]);
/* The instance that a file disables; empty if the file is not a flag. */
struct slice instance_of_flag(const struct service_root *, const char *file);
/* Hidden files, flags and updates are not instances. */
bool instance_name_valid(const struct service_root *, const char *file);

#endif
