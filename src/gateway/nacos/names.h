/*
 * names.h: the paths of configurations, services and instances below /nacos.
 */
#ifndef NACOS_NAMES_H
#define NACOS_NAMES_H

#include "keyspace/escape.h"

#define NACOS_CONFIGS "config"
#define NACOS_SERVICES "naming"
#define NACOS_DEFAULT_GROUP "DEFAULT_GROUP"
#define NACOS_BAD_NAME "the data ID or service name is missing, or a name is longer than 245 bytes"

struct nacos_path {
	char text[6 * GATE_NAME_BYTES]; /* ends with a NUL */
};

/* TOP/NAMESPACE/GROUP, with the defaults for empty names.  False if a name is too long. */
bool nacos_group_path(const char *top, struct slice namespace, struct slice group,
    struct nacos_path *ret);
/* Appends one escaped name.  False if the name is empty or too long. */
bool nacos_path_add(struct nacos_path *, struct slice name);

/* The content type with that name or file suffix, or NULL. */
const char *nacos_type_named(struct slice);
/* The content type of a file, from its LABEL_TYPE or else its suffix. */
const char *nacos_type_of(struct slice path, struct slice label);

#endif
