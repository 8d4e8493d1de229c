/*
 * request.h: what the handlers of the Apollo gateway share.
 */
#ifndef APOLLO_REQUEST_H
#define APOLLO_REQUEST_H

#include "apollo/index.h"
#include "gate/request.h"
#include "httpd/http.h"
#include "keyspace/escape.h"

enum {
	APOLLO_CLUSTERS = 3,	     /* the client's cluster, its data center, and "default" */
	APOLLO_OWNERS = 2,	     /* the application, and APOLLO_PUBLIC */
	APOLLO_MAX_NAMESPACES = 256, /* in one long poll */
};

struct apollo {
	struct gate *gate;
	struct apollo_index index;
	struct apollo_poll *woken; /* see notifications.c */
};

struct apollo_name {
	struct slice text; /* as the client spells it; borrowed */
	struct slice file; /* escaped; points to `bytes' */
	char bytes[GATE_NAME_BYTES];
};

struct apollo_request {
	struct gate_request wait;
	struct apollo *apollo;
	struct http_call *call;
	struct copy_user *user; /* held; NULL unless connections identify their clients */
	struct apollo_name app, clusters[APOLLO_CLUSTERS]; /* a cluster may be empty */
};

/* Functions that return false have sent an error response. */
bool apollo_request_init(struct apollo_request *, struct http_call *, struct slice app,
    struct slice cluster);
bool apollo_check_name(struct http_call *, const char *what, struct slice);
/* A query parameter.  JavaScript clients send "undefined" for a missing one. */
struct slice apollo_param(struct http_call *, const char *name);
void apollo_name_set(struct apollo_name *, struct slice text);
/* See apollo_index_get(). */
void apollo_namespaces(struct apollo_request *, struct slice name,
    struct apollo_namespace *ret[APOLLO_OWNERS]);
void apollo_respond(struct http_call *, unsigned status, json_t * /* takes */);
bool apollo_fail(struct http_call *, unsigned status, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
bool apollo_fail_unavailable(struct http_call *);

/* Call this first in `run'.  False: the request has failed, is waiting, or has been restarted. */
bool apollo_identify(struct apollo_request *);
bool apollo_check_readable(struct apollo_request *, struct slice path, const struct copy_version *);
void apollo_request_fini(struct apollo_request *);

/* access_keys.c: checks that the copy is readable, and that the client may read it. */
bool apollo_admit(struct apollo_request *);

/* configs.c */
enum apollo_format { APOLLO_RELEASE, APOLLO_TEXT, APOLLO_JSON, APOLLO_RAW };
void apollo_fetch(struct http_call *, enum apollo_format, const struct slice app_cluster_name[3]);

/* notifications.c */
void apollo_poll(struct http_call *);
void apollo_wake_polls(struct apollo *, const struct apollo_namespace *, uint64_t rev);
void apollo_answer_polls(struct apollo *);

#endif
