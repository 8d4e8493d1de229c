/*
 * instance.h: the file of a service instance, described in registration/nacos_file.h.
 *
 * The functions that return text return NULL, or the reason for a refusal.
 */
#ifndef NACOS_INSTANCE_H
#define NACOS_INSTANCE_H

#include "nacos/message.h"
#include "nacos/names.h"

/* Appends the file name of a client's instance to the path of its service. */
const char *nacos_instance_path(const json_t *instance, struct nacos_path *);
/* The address and the names that clients see.  NULL if that path is not an instance's. */
json_t *nacos_instance_identity(struct slice path);

/* For instances that send HTTP heartbeats. */
uint64_t nacos_instance_ttl_ms(const json_t *settings);
uint64_t nacos_instance_beat_ms(const json_t *settings);

#endif
