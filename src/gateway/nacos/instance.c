/*
 * instance.c: see instance.h.
 */
#include "config.h"

#include "nacos/instance.h"

#include <sys/param.h>

#include <stdio.h>

#include "base/split.h"

enum { DEFAULT_TTL_MS = 15000, DEFAULT_BEAT_MS = 5000, MIN_TIME_MS = 1000 };

const char *
nacos_instance_path(const json_t *instance, struct nacos_path *path)
{
	const char *ip = nacos_text(instance, "ip").ptr;
	const char *cluster = nacos_text(instance, "clusterName").ptr;
	double port = nacos_number(instance, "port", -1);
	char name[3 * LIMIT_NACOS_TEXT];

	if (*cluster == '\0') /* its name in a heartbeat */
		cluster = nacos_text(instance, "cluster").ptr;
	if (nacos_invalid_field(instance) != NULL || *ip == '\0' ||
	    !(port >= 0 && port <= UINT16_MAX) || port > (int)port)
		return "an instance needs an ip, and a port from 0 to 65535";
	if (strpbrk(cluster, "@,") != NULL)
		return "a cluster name must not contain '@' or ','";
	(void)snprintf(name, sizeof(name), "%s:%d@%s", ip, (int)port,
	    *cluster != '\0' ? cluster : "DEFAULT");
	return nacos_path_add(path, slice_str(name)) ? NULL : NACOS_BAD_NAME;
}

static json_t *
pack_identity(struct slice name, struct slice service)
{
	struct nacos_name n;

	if (!nacos_name_parse(name, &n))
		return NULL;
	return json_pack("{ss% si ss% ss% so}", "ip", n.ip.ptr, n.ip.len, "port", n.port,
	    "clusterName", n.cluster.ptr, n.cluster.len, "serviceName", service.ptr, service.len,
	    "instanceId", json_sprintf("%.*s#%d#%.*s#%.*s", (int)n.ip.len, (const char *)n.ip.ptr,
		n.port, (int)n.cluster.len, (const char *)n.cluster.ptr, (int)service.len,
		(const char *)service.ptr));
}

json_t *
nacos_instance_identity(struct slice path)
{
	json_t *identity = NULL;
	struct buf service, name;
	bool has_group;

	buf_init(&service, LIMIT_PATH);
	buf_init(&name, LIMIT_PATH);
	(void)slice_split(&path, '/'); /* NACOS_SERVICES */
	(void)slice_split(&path, '/'); /* the namespace */
	has_group = gate_unescape(slice_split(&path, '/'), SLICE_EMPTY, &service);
	buf_raw(&service, "@@", 2);
	if (has_group && gate_unescape(slice_split(&path, '/'), SLICE_EMPTY, &service) &&
	    gate_unescape(path, SLICE_EMPTY, &name))
		identity = pack_identity(buf_slice(&name), buf_slice(&service));
	buf_fini(&service);
	buf_fini(&name);
	return identity;
}

static uint64_t
metadata_ms(const json_t *settings, const char *key, uint64_t absent)
{
	double ms = nacos_number(json_object_get(settings, "metadata"), key, 0);

	return ms > 0 ? (uint64_t)MIN(MAX(ms, MIN_TIME_MS), (double)LIMIT_TTL_MAX_MS) : absent;
}

uint64_t
nacos_instance_ttl_ms(const json_t *settings)
{
	return metadata_ms(settings, "preserved.heart.beat.timeout", DEFAULT_TTL_MS);
}

uint64_t
nacos_instance_beat_ms(const json_t *settings)
{
	uint64_t wanted = metadata_ms(settings, "preserved.heart.beat.interval", DEFAULT_BEAT_MS);

	return MIN(wanted, nacos_instance_ttl_ms(settings) / 3);
}
