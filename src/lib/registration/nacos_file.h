/*
 * nacos_file.h: reads the file of a Nacos instance, for the gateway and for govfsd's registry.
 *
 * Its name is IP:PORT@CLUSTER.  Its content, the settings, is a JSON object with weight, enabled,
 * healthy and metadata.  As in a client's request, numbers and booleans may be given as text.
 */
#ifndef REGISTRATION_NACOS_FILE_H
#define REGISTRATION_NACOS_FILE_H

#include "base/json.h"

/* JSON values in one request or instance file.  Each takes far more memory than its text. */
#define LIMIT_NACOS_VALUES 200000
/* The file of one instance, with its metadata. */
#define LIMIT_NACOS_INSTANCE (32u << 10)

/* An upper bound on the number of values in JSON text. */
size_t nacos_count_values(struct slice);
/* NULL unless the text is an object with at most LIMIT_NACOS_VALUES values. */
json_t *nacos_parse_object(struct slice);
struct slice nacos_text(const json_t *, const char *key); /* "" unless it is a string */
double nacos_number(const json_t *, const char *key, double absent); /* NAN: invalid */
bool nacos_flag(const json_t *, const char *key, bool absent);
/* Converts "k=v,k=v" to an object.  NULL: malformed. */
json_t *nacos_parse_pairs(struct slice);
/* Splits at the last separator.  False if there is none. */
bool nacos_split_last(struct slice, char separator, struct slice *ret_head, struct slice *ret_tail);

/* These two return NULL, or the reason for a refusal. */
/* Validates the settings in a client's instance or in a file, and adds the defaults. */
const char *nacos_instance_settings(const json_t *instance, json_t **ret);
/* The settings in a file.  If the file is invalid, *ret has the defaults. */
const char *nacos_instance_read(struct slice content, json_t **ret);

struct nacos_name {
	struct slice ip, cluster; /* borrowed */
	int port;
};
bool nacos_name_parse(struct slice, struct nacos_name *ret);

#endif
