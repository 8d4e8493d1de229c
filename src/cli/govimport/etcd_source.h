/*
 * etcd_source.h: a blocking client for the etcd cluster to import.
 *
 * Every failure is printed and ends the program: an import can simply be run again.
 */
#ifndef GOVIMPORT_ETCD_SOURCE_H
#define GOVIMPORT_ETCD_SOURCE_H

#include "govimport/grpc_client.h"

struct etcd_source {
	/* The caller sets the target's files, and these two; each may be NULL. */
	struct grpc_target target;
	const char *user, *password;

	const char *prefix; /* from the URL; "": all keys */
	struct grpc_client *pages, *queries, *watch;
};

struct etcd_kv {
	struct slice key, value;
	int64_t created, modified, version, lease;
	bool is_deleted;
	struct slice encoded; /* for etcd_kv_decode() */
};

/* A response with keys.  It is valid until the next one of its kind. */
struct etcd_batch {
	int64_t revision; /* of the source when it responded */
	int64_t count;	  /* of a page: the keys from its first to the end of the prefix */
	bool has_more;
	bool has_events;   /* private */
	struct slice rest; /* private */
};

struct etcd_page_request {
	struct slice from; /* empty: the start of the prefix */
	int64_t revision;  /* 0: the newest */
	int64_t limit;	   /* 0: none */
	int64_t modified_after;
};

/* False: the URL is not etcd[s]://HOST[:PORT][/PREFIX].  It is borrowed. */
bool etcd_source_open(struct etcd_source *, const char *url);
void etcd_source_close(struct etcd_source *);

struct etcd_batch etcd_source_page(struct etcd_source *, const struct etcd_page_request *);
/* The TTL that a lease was granted with; 0 if it has ended. */
int64_t etcd_source_lease_s(struct etcd_source *, int64_t lease);
/* The keys in a range, which may be outside the prefix; -1 if the source refuses to say. */
int64_t etcd_source_count(struct etcd_source *, struct slice key, struct slice end);
/* Watches the prefix from that revision on. */
void etcd_source_watch(struct etcd_source *, int64_t revision);
/* False if no response arrived within wait_ms. */
bool etcd_source_events(struct etcd_source *, int wait_ms, struct etcd_batch *ret);

bool etcd_batch_next(struct etcd_batch *, struct etcd_kv *ret);
struct etcd_kv etcd_kv_decode(struct slice);

#endif
