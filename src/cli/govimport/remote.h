/*
 * remote.h: a session with a server of ZooKeeper's protocol, one request after the other.
 *
 * Whatever goes wrong with it is said, and ends the program: an import goes on where it was
 * when it is begun again.
 */
#ifndef GOVIMPORT_REMOTE_H
#define GOVIMPORT_REMOTE_H

#include "keyspace/jute.h"

struct remote {
	const char *url;
	char *root; /* its path there; "": all */
	int fd;
	int32_t xid;
	uint64_t zxid; /* the newest that the server has reported */
	struct buf out, in;
	uint64_t sent_ns, quiet_ns; /* it is to hear of us after so long */
	/* A watch tells of a path below root, which is borrowed. */
	void (*told)(void *arg, struct slice path);
	void *arg;
};

/* Of zookeeper://HOST[:PORT][,HOST...][/PATH]; false: that is none. */
bool remote_open(struct remote *, const char *url);
void remote_login(struct remote *, struct slice credentials);
/* Who that is, in an ACL; they have 32 bytes at most before their colon. */
void remote_digest(struct slice credentials, char ret[64]);
/* Begins a request, of a path below root unless that is NULL; the rest is added to it. */
struct buf *remote_ask(struct remote *, enum zk_op, const char *path);
void remote_put_path(const struct remote *, struct buf *, const char *path);
/* Sends it.  The answer is valid until the next one. */
enum zk_error remote_answer(struct remote *, struct reader *ret);
/* Waits until the server has caught up.  Returns its cluster ID if it is govfs, or else 0. */
uint64_t remote_sync(struct remote *);
void remote_keep(struct remote *); /* a ping, if it is time for one */
void remote_listen(struct remote *); /* takes the event that has come */
void remote_close(struct remote *);

#endif
